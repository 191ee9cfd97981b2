package rules

import "redhen/raftnode/fsm/circlestate"

// findTrafficHolds returns a detector for the boxes whose monthly traffic cap has the given effect.
func findTrafficHolds(hold circlestate.TrafficHold) func(*ruleContext) []finding {
	return func(s *ruleContext) (list []finding) {
		for _, b := range s.Circle.Boxes {
			if c := b.TrafficCap; c.Hold == hold {
				_, until := c.Period(s.Now)
				list = append(list, s.boxFinding(b.ID, "cap", s.Translator.FormatBytes(c.MonthlyBytes), "until", s.Translator.FormatDate(until)))
			}
		}
		return list
	}
}
