package web

import "redhen/appliance/health/status"

// isOutOfCircle reports whether this box has split from its circle, or has been declared stolen.
func (s *Server) isOutOfCircle() bool {
	return s.splitPages != nil && s.cfg.CircleSplits.Exclusion() != nil
}

// splitCards returns the cards that the current user's home page shows about a split of the circle
// into two circles.
func (q *request) splitCards() (list []actionCard) {
	if q.splitPages == nil {
		return nil
	}
	for _, c := range q.splitPages.ActionCards(q.Request) {
		list = append(list, actionCard{Key: c.Key, Head: c.Head, Text: c.Text, Path: c.Path, Button: c.Button, replacedFaultCode: status.CodeDeparted})
	}
	return list
}

// canChooseSplitSide reports whether the circle has split in two and the user can choose which of
// the two parts to belong to.
func (q *request) canChooseSplitSide() bool {
	if q.splitPages == nil {
		return false
	}
	s, ok := q.cfg.CircleSplits.SplitForUser(q.User.Account)
	return ok && len(s.OtherSideBoxes) > 0
}
