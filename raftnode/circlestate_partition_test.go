package raftnode_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// withEarlySplitBrain runs a test in two houses that a alone decides for, while b has a copy of the circle's records and no
// vote. The line is cut, b's keeper gives a up, and both go on: each makes a space with a file. Then the line is back.
func withEarlySplitBrain(t *testing.T, test func(t *testing.T, ctx context.Context, c *raftnodetest.Circle)) {
	withCircleConfig(t, raftnodetest.Config{SecondVoterDelay: 5 * time.Minute}, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		a, b := c.Box("a"), c.Box("b")
		waitUntil(t, ctx, "b has the records", func() bool {
			same, err := c.StatesEqual(ident.CircleShard)
			return same && err == nil && hasSpaceNamed(t, b, "")
		})
		if ok, err := c.HasVoters(ctx, ident.CircleShard, "a"); err != nil || !ok {
			t.Fatalf("b votes already, %v", err)
		}
		c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()})
		time.Sleep(10 * time.Second)
		if err := b.TakeOver(ctx, a.Key.BoxID()); err != nil {
			t.Fatal(err)
		}
		for range 20 { // a decides about more than b
			setRefusedAccounts(t, ctx, a)
		}
		for _, one := range []*raftnodetest.Box{a, b} {
			space, err := one.CreateSpace(ctx, "made-at-"+one.Name)
			if err != nil {
				t.Fatal(err)
			}
			waitUntil(t, ctx, one.Name+" decides alone", func() bool { return shardStatusAt(t, ctx, one, space).IsLeader })
			mustPut(t, ctx, one, space, "f", []byte("of "+one.Name))
		}
		c.Mesh.Heal()
		test(t, ctx, c)
	})
}

// hasSpaceNamed reports whether a box's records of the circle are there, and have a space of that name, if one is given.
func hasSpaceNamed(t *testing.T, b *raftnodetest.Box, name string) (known bool) {
	t.Helper()
	err := b.Node.ViewCircleState(func(v circlestate.View) error {
		_, known = v.SpaceByName(name)
		known = known || name == ""
		return v.Err()
	})
	return err == nil && known
}

// waitForMergedCircleState waits until both boxes know of all that either decided, and checks that their records are equal.
func waitForMergedCircleState(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
	t.Helper()
	waitUntil(t, ctx, "all records are home", func() bool {
		same, err := c.StatesEqual(ident.CircleShard)
		for _, b := range c.AllBoxes() {
			same = same && hasSpaceNamed(t, b, "made-at-a") && hasSpaceNamed(t, b, "made-at-b") && len(branchFilesAt(t, b)) == 0
		}
		return same && err == nil
	})
	for _, name := range []string{"a", "b"} {
		for _, at := range c.AllBoxes() {
			mustGet(t, ctx, at, raftnodetest.SpaceID("made-at-"+name), "f", []byte("of "+name))
		}
	}
}

// Whoever could decide all the time goes on for both: the other one, which had to be told to, comes home to it.
func TestRejoin_RefusedForSoleVoter(t *testing.T) {
	withEarlySplitBrain(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		if err := c.Rejoin(ctx, "a"); !errors.Is(err, raftnode.ErrSoleVoter) {
			t.Errorf("a was moved: %v", err)
		}
		if err := c.MergeInto(ctx, "b"); err != nil {
			t.Fatal(err)
		}
		waitForMergedCircleState(t, ctx, c)
	})
}

// Unless it lost its log: then it comes home to the other one, with all that its records have.
func TestRejoin_AllowedForSoleVoterWithoutLog(t *testing.T) {
	withEarlySplitBrain(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		time.Sleep(10 * time.Second) // its state is on the disk
		a, b := c.Box("a"), c.Box("b")
		restartWithoutLog(t, a)
		if !a.Node.Partitioned() || a.Node.HasQuorumWithout(b.Key.BoxID()) {
			t.Error("a looks for nobody, or others come home to it")
		}
		if err := c.Rejoin(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		waitForMergedCircleState(t, ctx, c)
	})
}
