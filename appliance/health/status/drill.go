package status

import (
	"time"

	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// DrillResult is the result of the circle's most recent fire drill, a test in which one house
// simulates an outage while the others check that users can still work.
type DrillResult struct {
	Time      time.Time `json:"time"`
	House     string    `json:"house"` // the house that simulated its failure
	StartedBy string    `json:"by"`    // the keeper who started the simulated outage
	Passed    bool      `json:"good"`
	// Description presents the other fields as translated text.
	Description string `json:"words"`
}

const eventDrill = "fire-drill" // attributes: house, by, good, boxes, kept, sig; written by package drill

// lastDrill returns the result of the most recent fire drill (a simulated outage of one house) in
// the event log, or nil if there is none. The log must be ordered newest first.
func lastDrill(eventLog []circlestate.Event) *DrillResult {
	e := newestEvent(eventLog, "", eventDrill)
	if e == nil {
		return nil
	}
	return &DrillResult{Time: timeFromMillis(e.Time), House: e.Attrs["house"], StartedBy: e.Attrs["by"], Passed: e.Attrs["good"] == "yes"}
}

// withDescription returns a copy of d with Description filled in.
func (d DrillResult) withDescription(tr *i18n.Translator, now time.Time) *DrillResult {
	key := "drill.was.bad"
	if d.Passed {
		key = "drill.was"
	}
	d.Description = tr.Translate(key, "house", d.House, "when", tr.FormatRelativeTime(d.Time, now), "by", d.StartedBy)
	return &d
}

func findFailedDrill(s *ruleContext) []finding {
	d := s.report.LastDrill
	if d == nil || d.Passed {
		return nil
	}
	f := newFinding("house", d.House, "when", s.Translator.FormatRelativeTime(d.Time, s.Now), "by", d.StartedBy)
	f.since = d.Time
	return []finding{f}
}
