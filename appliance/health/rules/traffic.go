package rules

import "redhen/raftnode/fsm/circlestate"

// findTrafficHolds returns a detector for the boxes whose monthly traffic cap has the given effect.
func findTrafficHolds(hold circlestate.TrafficHold) func(*ruleContext) []finding {
	return func(s *ruleContext) (list []finding) {
		for _, b := range s.Circle.Boxes {
			if c := b.TrafficCap; c.Hold == hold {
				until := s.Now.AddDate(0, 0, c.ResetDay-s.Now.Day())
				if c.ResetDay <= s.Now.Day() {
					until = until.AddDate(0, 1, 0)
				}
				list = append(list, s.boxFinding(b.ID, "cap", s.Translator.FormatBytes(c.MonthlyBytes), "until", s.Translator.FormatDate(until)))
			}
		}
		return list
	}
}
