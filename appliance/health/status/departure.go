package status

import (
	"slices"
	"time"
)

// CodeDeparted says that this box has parted from its circle, or was called stolen.
const CodeDeparted FaultCode = "box-out"

// Departure is what such a box knows.
type Departure struct {
	Since  time.Time
	Stolen bool
}

// HasDeparted reports whether the report is that of such a box: nothing goes from it to other houses.
func (r Report) HasDeparted() bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Code == CodeDeparted })
}

func findDeparture(s *ruleContext) []finding {
	if s.Departure == nil {
		return nil
	}
	f := finding{since: s.Departure.Since, args: map[string]string{"circle": s.Circle.Name, "since": s.Translator.FormatRelativeTime(s.Departure.Since, s.Now)}}
	if s.Departure.Stolen {
		f.variant = "stolen"
	}
	return []finding{f}
}

// withDepartureRule adds the row of a box that is out. Such a box knows nothing of the circle any more, and tells of itself alone.
func withDepartureRule(rules []faultRule) []faultRule {
	local := slices.Concat(hardwareCriticalRules(), hardwareWarningRules(), hardwareInfoRules(), []faultRule{{code: CodeDiskFull}})
	for i, r := range rules {
		if slices.ContainsFunc(local, func(o faultRule) bool { return o.code == r.code }) {
			continue
		}
		rules[i].find = func(s *ruleContext) []finding {
			if s.Departure != nil {
				return nil
			}
			return r.find(s)
		}
	}
	return slices.Insert(rules, 0, faultRule{code: CodeDeparted, severity: SeverityCritical, find: findDeparture})
}
