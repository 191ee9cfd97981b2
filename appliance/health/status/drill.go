package status

import (
	"time"

	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// DrillResult is the last fire drill of the circle.
type DrillResult struct {
	Time      time.Time `json:"time"`
	House     string    `json:"house"` // that played dead
	StartedBy string    `json:"by"`    // the keeper who began it
	Passed    bool      `json:"good"`
	// Description says the same.
	Description string `json:"words"`
}

const eventDrill = "fire-drill" // house, by, good, boxes, kept, sig; written by package drill

// lastDrill finds the last drill among the rows of the diary, the newest first.
func lastDrill(eventLog []circlestate.Event) *DrillResult {
	e := newestEvent(eventLog, "", eventDrill)
	if e == nil {
		return nil
	}
	return &DrillResult{Time: timeFromMillis(e.Time), House: e.Attrs["house"], StartedBy: e.Attrs["by"], Passed: e.Attrs["good"] == "yes"}
}

// withDescription puts it into words.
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
