package status

import (
	"slices"
	"time"
)

// CodeDeparted means that this box has split from its circle or was declared stolen.
const CodeDeparted FaultCode = "box-out"

// Departure is what a box knows after it has split from its circle or was declared stolen.
type Departure struct {
	Since          time.Time
	DeclaredStolen bool
}

// HasDeparted reports whether the reporting box has split from its circle or was declared stolen.
// Such a box replicates nothing to other houses.
func (r Report) HasDeparted() bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Code == CodeDeparted })
}

func findDeparture(s *ruleContext) []finding {
	if s.Departure == nil {
		return nil
	}
	f := finding{since: s.Departure.Since, messageArgs: map[string]string{"circle": s.Circle.Name, "since": s.Translator.FormatRelativeTime(s.Departure.Since, s.Now)}}
	if s.Departure.DeclaredStolen {
		f.messageVariant = "stolen"
	}
	return []finding{f}
}

// withDepartureRule adds, at the front of rules, the fault rule for a box that has split from its
// circle or was declared stolen. Such a box knows nothing about the circle, so the function also
// wraps the other rules to report nothing on that box, except for the rules about its own hardware
// and disk.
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
