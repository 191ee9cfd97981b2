package placement

import "testing"

func TestCapacityFit_WaitingWritesKeepNoCopyFromABox(t *testing.T) {
	boxes := parseBoxes(t, "a@1 b@2 c@3")
	boxes[1].DiskCapacity, boxes[2].DiskCapacity = 64, 64
	parked := Space{ID: testSpaceID, OwnerAccountID: "P", ReplicaSizeBytes: 5, WaitingBytes: 100, Replicas: parseReplicas(t, "1a* 2b*")}
	other := Space{ID: testSpaceID + 1, OwnerAccountID: "Q", ReplicaSizeBytes: 5, Replicas: parseReplicas(t, "1a*")}
	p := newPlanner(boxes, []Space{parked, other})
	for _, tt := range []struct {
		box   Box
		space Space
		want  capacityFit
	}{{boxes[1], parked, holdsOverLimit}, {boxes[1], other, fitsEasily}, {boxes[2], parked, fitsWithoutWaiting}} {
		if got := p.boxes[tt.box.ID].capacityFitFor(tt.space); got != tt.want {
			t.Errorf("space %v at %s: fit %d, want %d", tt.space.ID, tt.box.ID, got, tt.want)
		}
	}
}
