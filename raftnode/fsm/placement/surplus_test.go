package placement

import (
	"fmt"
	"slices"
	"testing"

	"redhen/provision/ident"
)

func TestReleaseSurplus_TakesOnlyThirdCopiesOfOthers(t *testing.T) {
	for _, tt := range []struct{ name, boxes, current, complete, want string }{
		{"a third copy", "a@1 b@2 c@3", "1a* 2b* 3c*", "b c", "2b* 3c*"},
		{"a fourth copy passes its vote on", "a@1 b@2 c@3 d@4", "1a* 2b* 3c* 4d", "b c d", "2b* 3c* 4d*"},
		{"a second box in the house", "a@1 b@1 c@2", "1a* 2b 3c*", "b c", "2b* 3c*"},
		{"the keeper's own", "a@1!keeps=P b@2 c@3", "1a* 2b* 3c*", "a b c", ""},
		{"a last copy", "a@1 b@2 c@3", "1a*", "a", ""},
		{"a second copy", "a@1 b@2 c@3", "1a* 2b*", "a b", ""},
		{"both other copies are in one house", "a@1 b@2 c@2", "1a* 2b* 3c", "a b c", ""},
		{"another copy is incomplete", "a@1 b@2 c@3", "1a* 2b* 3c*", "a b", ""},
		{"another copy is refused", "a@1 b@2 c@3!refuses=P", "1a* 2b* 3c*", "a b c", ""},
		{"another box is leaving", "a@1 b@2 c@3!leaves", "1a* 2b* 3c*", "a b c", ""},
		{"another box has burned", "a@1 b@2 c@3!gone", "1a* 2b* 3c*", "a b c", ""},
		{"another complete copy is not placed", "a@1 b@2 c@3", "1a* 2b*", "a b c", ""},
	} {
		s := Space{ID: testSpaceID, OwnerAccountID: "P", DesiredReplicaCount: 4, ReplicaSizeBytes: 10, Replicas: parseReplicas(t, tt.current), BoxesWithCompleteCopy: parseBoxIDs(tt.complete)}
		got := ""
		for _, c := range ReleaseSurplus(parseBoxes(t, tt.boxes), []Space{s}, "a", 1) {
			got += formatReplicas(c.Replicas)
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestReleaseSurplus_CountsCopiesThatKeepUpWithWrites(t *testing.T) {
	s := Space{ID: testSpaceID, OwnerAccountID: "P", ReplicaSizeBytes: 10, Replicas: parseReplicas(t, "1a* 2b* 3c*"), CaughtUpBoxes: parseBoxIDs("b c")}
	boxes := parseBoxes(t, "a@1 b@2 c@3")
	if len(ReleaseSurplus(boxes, []Space{s}, "a", 1)) != 1 {
		t.Error("the third copy stays")
	}
	if boxes[2].IsSilent = true; len(ReleaseSurplus(boxes, []Space{s}, "a", 1)) != 0 {
		t.Error("a silent box counts as a copy")
	}
}

func TestReleaseSurplus_ReleasesAsLittleAsPossible(t *testing.T) {
	space := func(id ident.ShardID, size int64, replicas string) Space {
		return Space{ID: id, OwnerAccountID: "P", ReplicaSizeBytes: size, Replicas: parseReplicas(t, replicas), BoxesWithCompleteCopy: parseBoxIDs("a b c d")}
	}
	spaces := []Space{space(11, 10, "1a* 2b* 3c*"), space(12, 100, "1a* 2b* 3c*"), space(13, 0, "1a* 2b* 3c*"), space(14, 30, "1a* 2b* 3c* 4d")}
	for bytes, want := range map[int64]string{0: "[]", 5: "[14]", 35: "[11 14]", 50: "[12]", 120: "[12 14]", 999: "[11 12 14]"} {
		var got []int
		for _, c := range ReleaseSurplus(parseBoxes(t, "a@1 b@2 c@3 d@4"), spaces, "a", bytes) {
			got = append(got, int(c.Shard))
		}
		if slices.Sort(got); fmt.Sprint(got) != want {
			t.Errorf("for %d bytes: released %v, want %s", bytes, got, want)
		}
	}
}

func TestPlan_PlacesKeepersSpaceDespiteOtherCopies(t *testing.T) {
	for _, tt := range []struct {
		name           string
		others         string
		size, reserved int64
		want           bool
	}{
		{"a third copy will give way", "1a* 2b* 3c*", 800, 100, true},
		{"a second copy stays", "1a* 2b*", 800, 100, false},
		{"a second copy cannot use the keeper's share", "1a* 2b*", 5000, 500, true},
	} {
		boxes := withDisks(parseBoxes(t, "a@1!keeps=P b@2 c@3"), 1000)
		boxes[0].KeeperReservedBytes = tt.reserved
		others := Space{ID: testSpaceID + 1, OwnerAccountID: "Q", ReplicaSizeBytes: tt.size, Replicas: parseReplicas(t, tt.others)}
		own := Space{Replicas: PlaceNewSpace(boxes, []Space{others}, Space{ID: testSpaceID, OwnerAccountID: "P", ReplicaSizeBytes: 400})}
		if _, got := own.replicaOnBox("a"); got != tt.want {
			t.Errorf("%s: placed at %s", tt.name, formatReplicas(own.Replicas))
		}
	}
}

func TestNewHouseLoad(t *testing.T) {
	for _, tt := range []struct {
		boxes, replicas string
		want            int64
	}{
		{"a@1", "1a*", 1200},
		{"a@1 b@1 c@2", "1a* 2b 3c*", 1200},
		{"a@1 b@2 c@3", "1a* 2b* 3c*", 900},
		{"a@1 b@2 c@3!given=9", "1a* 2b* 3c*", 1200},
		{"a@1 b@2 c@3 d@4 e@5", "1a* 2b* 3c*", 600},
	} {
		if got := NewHouseLoad(parseBoxes(t, tt.boxes), []Space{{ID: testSpaceID, ReplicaSizeBytes: 1200, Replicas: parseReplicas(t, tt.replicas)}}); got != tt.want {
			t.Errorf("%s: %d bytes, want %d", tt.boxes, got, tt.want)
		}
	}
}

// releaseSurplus lets each box that has less than a sixteenth free release copies as a real box
// does. It checks that two other houses have each released space, and returns the changes.
func (c *simCircle) releaseSurplus(t *testing.T) (all []Change) {
	for _, box := range c.boxes {
		b := newPlanner(c.boxes, c.spaces).boxes[box.ID]
		free := b.DiskCapacity - b.placedBytes
		if free >= b.DiskCapacity/16 || b.placedBytes == b.nonKeeperBytes {
			continue
		}
		changes := ReleaseSurplus(c.boxes, c.spaces, b.ID, b.DiskCapacity/12-free)
		for _, ch := range changes {
			s := c.spaces[slices.IndexFunc(c.spaces, func(s Space) bool { return s.ID == ch.Shard })]
			if s.Replicas = ch.Replicas; c.completeHouses(s) < 2 || s.isOwnersBox(b) || ValidateReplicas(ch.Replicas, ch.NextReplicaID) != nil {
				t.Fatalf("%s released %+v", b.ID, s)
			}
		}
		c.applyChanges(changes)
		all = append(all, changes...)
	}
	return all
}

// TestReleaseSurplus_KeepsInvariants lets spaces grow on unequal disks. The planner and the boxes
// must come to rest together after each step.
func TestReleaseSurplus_KeepsInvariants(t *testing.T) {
	released := 0
	for seed := range uint64(30) {
		c := newSimCircle(seed)
		for range 2 + seed%5 {
			c.addBox()
		}
		for i := range c.boxes {
			b := &c.boxes[i]
			b.DiskCapacity = 50_000 + c.rng.Int64N(200_000)
			b.KeeperReservedBytes = b.DiskCapacity / 10
		}
		for step := range 40 {
			s := &c.spaces[1+c.rng.IntN(len(c.spaces)-1)]
			if s.ReplicaSizeBytes += c.rng.Int64N(30_000); step%8 == 7 {
				s.ReplicaSizeBytes /= 4
			}
			for round := 0; ; round++ {
				plan := Plan(c.boxes, c.spaces)
				c.applyChanges(plan)
				changes := c.releaseSurplus(t)
				if released += len(changes); len(plan)+len(changes) == 0 {
					break
				} else if round == 10 {
					t.Fatalf("seed %d, step %d: still planning %v and releasing %v", seed, step, plan, changes)
				}
			}
		}
	}
	if released < 100 {
		t.Errorf("only %d copies were released", released)
	}
}
