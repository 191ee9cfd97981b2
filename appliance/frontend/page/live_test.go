package page

import "testing"

// Rule: who left without a word keeps nobody's place: of too many streams the oldest ends.
func TestStreamSet_EvictsOldestStream(t *testing.T) {
	var s streamSet
	first, removeFirst := s.add()
	for range MaxLiveStreams - 1 {
		s.add()
	}
	select {
	case <-first:
		t.Fatal("ended while there was room")
	default:
	}
	_, remove := s.add()
	select {
	case <-first:
	default:
		t.Fatal("the oldest stays, and the new one has no place")
	}
	removeFirst()
	remove()
	if n := len(s.open); n != MaxLiveStreams-1 {
		t.Errorf("%d are open, want %d", n, MaxLiveStreams-1)
	}
}
