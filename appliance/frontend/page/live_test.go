package page

import "testing"

// Rule: who left without a word keeps nobody's place: of too many streams the oldest ends.
func TestTheOldestStreamGivesWay(t *testing.T) {
	var s streams
	first, leaveFirst := s.enter()
	for range MaxLive - 1 {
		s.enter()
	}
	select {
	case <-first:
		t.Fatal("ended while there was room")
	default:
	}
	_, leave := s.enter()
	select {
	case <-first:
	default:
		t.Fatal("the oldest stays, and the new one has no place")
	}
	leaveFirst()
	leave()
	if n := len(s.open); n != MaxLive-1 {
		t.Errorf("%d are open, want %d", n, MaxLive-1)
	}
}
