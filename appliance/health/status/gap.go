package status

import (
	"slices"
	"strconv"
	"time"

	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// whatGap is the event that says from when writes may be missing after a takeover. It has "since".
const whatGap = "takeover-gap"

// upToDateUntil returns the last time at which this house is known to have had everything that the
// other houses had. It is zero if that is not known.
func (r Report) upToDateUntil() (until time.Time) {
	for _, k := range r.kept {
		i := slices.IndexFunc(k.Houses, func(h Keeping) bool { return h.Here })
		others := newestOf(k.Houses)
		if i < 0 || others.IsZero() {
			continue
		}
		for _, t := range []time.Time{k.Houses[i].Had, others} {
			if !t.IsZero() && (until.IsZero() || t.Before(until)) {
				until = t
			}
		}
	}
	return until
}

// Gap says from when writes may be missing if this house goes on without the offline ones.
func (r Report) Gap(w *i18n.Words) string {
	until := r.upToDateUntil()
	if until.IsZero() {
		return w.Say("brief.gap.unknown")
	}
	return w.Say("brief.gap", "since", w.When(until, r.Time))
}

// gapEvent returns the event that follows a recent takeover, unless the log has it already.
func gapEvent(r Report, rows []circlestate.Entry) (circlestate.Entry, bool) {
	last, until := newest(rows, "", whatTaken, whatGap), r.upToDateUntil()
	if last == nil || last.What == whatGap || until.IsZero() || until.UnixMilli() > last.Time || r.Time.Sub(milli(last.Time)) > takeoverFor {
		return circlestate.Entry{}, false
	}
	return entry(whatGap, strconv.FormatInt(last.Time, 10), "since", strconv.FormatInt(until.UnixMilli(), 10)), true
}
