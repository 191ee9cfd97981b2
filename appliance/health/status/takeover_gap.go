package status

import (
	"slices"
	"strconv"
	"time"

	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// eventTakeoverGap is the code of the event that is logged after a takeover, in which some houses
// declare the others lost and continue without them. Its attribute "since" is the time after which
// writes made at the lost houses may be missing.
const eventTakeoverGap = "takeover-gap"

// upToDateUntil returns the last time at which this house is known to have had all data of the
// other houses. It returns the zero time if that is unknown.
func (r Report) upToDateUntil() (until time.Time) {
	for _, k := range r.replication {
		i := slices.IndexFunc(k.HouseReplicas, func(h HouseReplica) bool { return h.IsLocal })
		others := latestRemoteComplete(k.HouseReplicas)
		if i < 0 || others.IsZero() {
			continue
		}
		for _, t := range []time.Time{k.HouseReplicas[i].LastCompleteAt, others} {
			if !t.IsZero() && (until.IsZero() || t.Before(until)) {
				until = t
			}
		}
	}
	return until
}

// DescribeTakeoverGap returns a warning for a user who is about to continue the circle without the
// offline houses. It gives the time after which writes made at those houses may be missing.
func (r Report) DescribeTakeoverGap(tr *i18n.Translator) string {
	until := r.upToDateUntil()
	if until.IsZero() {
		return tr.Translate("brief.gap.unknown")
	}
	return tr.Translate("brief.gap", "since", tr.FormatRelativeTime(until, r.Time))
}

// takeoverGapEvent returns the event to log after a recent takeover, in which some houses declared
// the others lost and continued without them. The event gives the time after which writes made at
// the lost houses may be missing. It returns false if there is nothing to record or the log already
// has the event.
func takeoverGapEvent(r Report, eventLog []circlestate.Event) (circlestate.Event, bool) {
	last, until := newestEvent(eventLog, "", eventTakeover, eventTakeoverGap), r.upToDateUntil()
	if last == nil || last.Type == eventTakeoverGap || until.IsZero() || until.UnixMilli() > last.Time || r.Time.Sub(timeFromMillis(last.Time)) > takeoverWindow {
		return circlestate.Event{}, false
	}
	return newEvent(eventTakeoverGap, strconv.FormatInt(last.Time, 10), "since", strconv.FormatInt(until.UnixMilli(), 10)), true
}
