package placement

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"redhen/provision/ident"
)

// boxesInHouses returns one box for each letter of houses. The letter names the house of the box.
func boxesInHouses(houses string) (boxes []Box) {
	for i, h := range houses {
		boxes = append(boxes, Box{ID: ident.BoxID(fmt.Sprint("box", i)), HouseID: ident.HouseID(h), IsActive: true, DiskCapacity: 1 << 40})
	}
	return boxes
}

func (c *simCircle) addSpaces(n int, bytes int64) {
	for i := range n {
		s := Space{ID: ident.ShardID(10 + i), OwnerAccountID: ident.AccountID(fmt.Sprint("P", i))}
		s.Replicas = PlaceNewSpace(c.boxes, c.spaces, s)
		s.NextReplicaID, s.ReplicaSizeBytes = nextReplicaIDAfter(s.Replicas), bytes
		c.spaces = append(c.spaces, s)
		c.planUntilStable()
	}
}

func (c *simCircle) planUntilStable() {
	for changes := Plan(c.boxes, c.spaces); len(changes) > 0; changes = Plan(c.boxes, c.spaces) {
		c.applyChanges(changes)
	}
}

// checkSpread checks that each space is in three houses. If even is true, it also checks that every
// box is in use and that the loads of the houses are within a factor of 1.5.
func (c *simCircle) checkSpread(t *testing.T, even bool) {
	t.Helper()
	boxes, perHouse, perBox := c.activeBoxes(), map[ident.HouseID]int{}, map[ident.BoxID]int{}
	for _, s := range c.spaces {
		houses := map[ident.HouseID]bool{}
		for _, r := range s.Replicas {
			houses[boxes[r.Box].HouseID] = true
			perHouse[boxes[r.Box].HouseID]++
			perBox[r.Box]++
		}
		if len(houses) != DefaultCopies || len(s.Replicas) != DefaultCopies {
			t.Fatalf("space %d is at %s", s.ID, formatReplicas(s.Replicas))
		}
	}
	counts := slices.Collect(maps.Values(perHouse))
	if even && (len(perBox) != len(boxes) || 2*slices.Max(counts) > 3*slices.Min(counts)) {
		t.Errorf("houses hold %v, boxes %v", perHouse, perBox)
	}
}

func TestPlaceNewSpace_SpreadsEvenly(t *testing.T) {
	c := &simCircle{boxes: boxesInHouses("ABCDEAB")}
	c.addSpaces(30, 0)
	c.checkSpread(t, true)
}

func TestRebalance_FillsAddedBoxes(t *testing.T) {
	for _, bytes := range []int64{0, 5 << 30} {
		all := boxesInHouses("ABCDEAB")
		c := &simCircle{boxes: all[:3]}
		c.addSpaces(30, bytes)
		c.boxes = all
		moves := 0
		for move, ok := Rebalance(c.boxes, c.spaces); ok; move, ok = Rebalance(c.boxes, c.spaces) {
			if c.applyChanges([]Change{move}); len(Plan(c.boxes, c.spaces)) > 0 {
				t.Fatalf("the plan undoes the move of space %d", move.Shard)
			}
			if c.checkSpread(t, false); moves > 90 {
				t.Fatal("more moves than copies")
			}
			moves++
		}
		c.checkSpread(t, true)
	}
}

func TestRebalance_RespectsRefusalsAndLimits(t *testing.T) {
	all := boxesInHouses("ABCD")
	for name, limit := range map[string]func(*Box){
		"refusal":    func(b *Box) { b.RefusedAccounts = []ident.AccountID{"P0", "P1", "P2", "P3"} },
		"given room": func(b *Box) { b.OthersQuota = 1 << 30 },
		"small disk": func(b *Box) { b.DiskCapacity = 1 << 30 },
	} {
		c := &simCircle{boxes: all[:3]}
		c.addSpaces(4, 1<<30)
		c.boxes = slices.Clone(all)
		if _, ok := Rebalance(c.boxes, c.spaces); !ok {
			t.Fatal("an empty house gets nothing")
		}
		limit(&c.boxes[3])
		if move, ok := Rebalance(c.boxes, c.spaces); ok {
			t.Errorf("%s: moves to %s", name, formatReplicas(move.Replicas))
		}
	}
}
