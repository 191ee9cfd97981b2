package web

import "redhen/appliance/health/status"

// isOut reports whether this box has parted from its circle, or was called stolen.
func (s *Server) isOut() bool { return s.parting != nil && s.cfg.Partings.Out() != nil }

// partingDeeds are what partings ask of whoever looks.
func (q *request) partingDeeds() (list []deed) {
	if q.parting == nil {
		return nil
	}
	for _, c := range q.parting.Calls(q.Request) {
		list = append(list, deed{Key: c.Key, Head: c.Head, Text: c.Text, Path: c.Path, Button: c.Button, says: status.CodeOut})
	}
	return list
}

// hasSides reports whether the person can choose a side of a parting.
func (q *request) hasSides() bool {
	if q.parting == nil {
		return false
	}
	s, ok := q.cfg.Partings.Sides(q.Who.Account)
	return ok && len(s.There) > 0
}
