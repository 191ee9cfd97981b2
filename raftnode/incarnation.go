package raftnode

import "math/rand/v2"

// What a box knows to be decided (catalog.Write.Floor) was decided in one era of a space. In another it may not
// be so: whoever decided it went on alone, perhaps, and comes home later. So a box numbers its writes anew in
// each era, and an incarnation tells of which one it is. A leader takes no floor from another era.

// newIncarnation draws an incarnation for writes of an era.
func newIncarnation(era uint64) uint64 { return 1<<63 | rand.Uint64N(1<<55)<<8 | era&0xff }

// ofEra reports whether an incarnation was drawn in an era.
func ofEra(inc, era uint64) bool { return inc&0xff == era&0xff }

// eraNow returns the era in which the state here is, without one that of which the circle knows.
func (s *Space) eraNow() uint64 {
	if rep := s.n.replica(s.id); rep != nil && appliedIndex(rep.state) > 0 {
		return rep.members.Load().Era
	}
	return s.n.placedEra(s.id)
}

// accepts reports whether writes that are accepted now have this incarnation.
func (s *Space) accepts(inc uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.inc == inc
}
