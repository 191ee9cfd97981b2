package placement

import (
	"slices"
	"strings"
	"testing"

	"redhen/provision/ident"
)

// withDisks gives the boxes the given capacities, of which a tenth is reserved. The remaining boxes
// get large disks.
func withDisks(boxes []Box, capacities ...int64) []Box {
	for i := range boxes {
		if boxes[i].DiskCapacity = 1_000_000; i < len(capacities) {
			boxes[i].DiskCapacity = capacities[i]
		}
		boxes[i].KeeperReservedBytes = boxes[i].DiskCapacity / 10
	}
	return boxes
}

func TestPlan_SecondBoxTakesOver(t *testing.T) {
	const stays = ""
	for _, tt := range []struct {
		name, boxes             string // box a has a disk of 1000 bytes
		copies                  int
		size                    int64
		current, complete, want string
	}{
		{"the first box has room", "a@1!keeps=P b@2 c@3 n@1!keeps=P", 3, 900, "1a* 2b* 3c*", "a b c", stays},
		{"the first box is nearly full", "a@1!keeps=P b@2 c@3 n@1!keeps=P", 3, 950, "1a* 2b* 3c*", "a b c", "1a 2b* 3c* 8n*"},
		{"the second box is still copying", "a@1!keeps=P b@2 c@3 n@1!keeps=P", 3, 950, "1a 2b* 3c* 4n*", "a b c", stays},
		{"the second box is complete", "a@1!keeps=P b@2 c@3 n@1!keeps=P", 3, 950, "1a 2b* 3c* 4n*", "b c n", "2b* 3c* 4n*"},
		{"the second box has another keeper", "a@1!keeps=P b@2 c@3 n@1", 3, 950, "1a* 2b* 3c*", "a b c", "1a 2b* 3c* 8n*"},
		{"a friend's second box", "a@1 b@2!keeps=P c@3 n@1", 3, 950, "1a* 2b* 3c*", "a b c", "1a 2b* 3c* 8n*"},
		{"the owner's box in another house", "a@1!keeps=P b@2 c@3 n@4!keeps=P", 3, 950, "1a* 2b* 3c*", "a b c", "1a 2b* 3c* 8n*"},
		{"a stranger's box does not replace the owner's", "a@1!keeps=P b@2 c@3 n@4", 3, 950, "1a* 2b* 3c*", "a b c", stays},
		{"a learner stays until it is replaced", "a@1 b@2 c@3 d@4 n@1", 4, 950, "1a 2b* 3c* 4d*", "a b c d", "1a 2b* 3c* 4d* 9n"},
		{"two houses: the larger box votes", "a@1!keeps=P b@2 n@1!keeps=P", 3, 100, "1a* 2b* 3n", "", "1a 2b* 3n*"},
		{"two houses: the vote moves first", "a@1!keeps=P b@2 n@1!keeps=P", 3, 950, "1a* 2b* 3n", "", "1a 2b* 3n*"},
		{"two houses: then the copy goes", "a@1!keeps=P b@2 n@1!keeps=P", 3, 950, "1a 2b* 3n*", "b n", "2b* 3n*"},
		{"two houses: it does not return", "a@1!keeps=P b@2 n@1!keeps=P", 3, 900, "2b* 3n*", "b n", stays},
		{"two houses: a second copy stays", "a@1!keeps=P b@2 n@1!keeps=P", 3, 950, "1a 2b* 3n*", "a n", stays},
		{"one house: only the vote moves", "a@1!keeps=P n@1!keeps=P", 3, 950, "1a* 2n", "a n", "1a 2n*"},
		{"a new space", "a@1!keeps=P b@2 c@3 n@1!keeps=P", 3, 900, "", "", "1n* 2b* 3c*"},
	} {
		current := parseReplicas(t, tt.current)
		s := Space{ID: testSpaceID, OwnerAccountID: "P", DesiredReplicaCount: tt.copies, ReplicaSizeBytes: tt.size, Replicas: current, NextReplicaID: nextReplicaIDAfter(current), BoxesWithCompleteCopy: parseBoxIDs(tt.complete)}
		boxes, got := withDisks(parseBoxes(t, tt.boxes), 1000), stays
		for _, c := range Plan(boxes, []Space{s}) {
			got = formatReplicas(c.Replicas)
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
		s.BoxesWithCompleteCopy = nil
		if want := strings.Contains(tt.current+" "+tt.want, "1a ") && len(boxes) > 2 && tt.size > 100; AwaitsSuccessor(boxes, []Space{s}) != want {
			t.Errorf("%s: AwaitsSuccessor is not %v", tt.name, want)
		}
	}
}

// completeHouses returns the number of houses in which a placed replica of s is complete.
func (c *simCircle) completeHouses(s Space) int {
	houses, boxes := map[ident.HouseID]bool{}, c.activeBoxes()
	for _, r := range s.Replicas {
		if slices.Contains(s.BoxesWithCompleteCopy, r.Box) {
			houses[boxes[r.Box].HouseID] = true
		}
	}
	return len(houses)
}

// TestPlan_SecondBoxNeverLowersCompleteHouses adds a large box to a house whose box is full. The
// new copies become complete one at a time.
func TestPlan_SecondBoxNeverLowersCompleteHouses(t *testing.T) {
	for houses := 2; houses <= 5; houses++ {
		c := &simCircle{boxes: withDisks(boxesInHouses("ABCDE"[:houses]))}
		c.boxes[0].KeeperAccountID = "P"
		for i := range 8 {
			c.spaces = append(c.spaces, Space{ID: ident.ShardID(10 + i), OwnerAccountID: "P", DesiredReplicaCount: houses, ReplicaSizeBytes: 100})
		}
		c.planUntilStable()
		c.boxes[0].DiskCapacity = 600
		c.boxes = append(c.boxes, Box{ID: "second", HouseID: "A", KeeperAccountID: "P", IsActive: true, DiskCapacity: 10_000})
		for round := range 2 * len(c.spaces) {
			for _, ch := range Plan(c.boxes, c.spaces) {
				s := &c.spaces[ch.Shard-10]
				if s.Replicas, s.NextReplicaID = ch.Replicas, ch.NextReplicaID; c.completeHouses(*s) != houses {
					t.Fatalf("%d houses: only %d are complete with %s", houses, c.completeHouses(*s), formatReplicas(s.Replicas))
				}
			}
			s := &c.spaces[round/2]
			s.BoxesWithCompleteCopy = append(s.BoxesWithCompleteCopy, "second")
		}
		p := newPlanner(c.boxes, c.spaces)
		if first, second := p.boxes["box0"].replicaCount, p.boxes["second"].replicaCount; first != 5 || second != 3 {
			t.Errorf("%d houses: the first box holds %d spaces and the second %d, want 5 and 3", houses, first, second)
		}
	}
}
