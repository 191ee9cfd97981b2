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

// inFirstMinutes runs a test in two houses that a alone decides for, while b has a copy of the circle's records and no
// vote. The line is cut, b's keeper gives a up, and both go on: each makes a space with a file. Then the line is back.
func inFirstMinutes(t *testing.T, test func(t *testing.T, ctx context.Context, c *raftnodetest.Circle)) {
	inCircleOf(t, raftnodetest.Config{PromoteAfter: 5 * time.Minute}, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		a, b := c.Box("a"), c.Box("b")
		until(t, ctx, "b has the records", func() bool {
			same, err := c.Same(ident.CircleShard)
			return same && err == nil && knowsSpace(t, b, "")
		})
		if ok, err := c.Voters(ctx, ident.CircleShard, "a"); err != nil || !ok {
			t.Fatalf("b votes already, %v", err)
		}
		c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()})
		time.Sleep(10 * time.Second)
		if err := b.TakeOver(ctx, a.Key.BoxID()); err != nil {
			t.Fatal(err)
		}
		for range 20 { // a decides about more than b
			refuse(t, ctx, a)
		}
		for _, one := range []*raftnodetest.Box{a, b} {
			space, err := one.NewSpace(ctx, "made-at-"+one.Name)
			if err != nil {
				t.Fatal(err)
			}
			until(t, ctx, one.Name+" decides alone", func() bool { return shardAt(t, ctx, one, space).Leads })
			mustPut(t, ctx, one, space, "f", []byte("of "+one.Name))
		}
		c.Mesh.Heal()
		test(t, ctx, c)
	})
}

// knowsSpace reports whether a box's records of the circle are there, and have a space of that name, if one is given.
func knowsSpace(t *testing.T, b *raftnodetest.Box, name string) (known bool) {
	t.Helper()
	err := b.Node.Directory(func(v circlestate.View) error {
		_, known = v.SpaceByName(name)
		known = known || name == ""
		return v.Err()
	})
	return err == nil && known
}

// sameRecords waits until both boxes know of all that either decided, and checks that their records are equal.
func sameRecords(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
	t.Helper()
	until(t, ctx, "all records are home", func() bool {
		same, err := c.Same(ident.CircleShard)
		for _, b := range c.All() {
			same = same && knowsSpace(t, b, "made-at-a") && knowsSpace(t, b, "made-at-b") && len(branchesAt(t, b)) == 0
		}
		return same && err == nil
	})
	for _, name := range []string{"a", "b"} {
		for _, at := range c.All() {
			mustGet(t, ctx, at, raftnodetest.SpaceID("made-at-"+name), "f", []byte("of "+name))
		}
	}
}

// Whoever could decide all the time goes on for both: the other one, which had to be told to, comes home to it.
func TestWhoDecidedAloneIsNotMoved(t *testing.T) {
	inFirstMinutes(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		if err := c.Home(ctx, "a"); !errors.Is(err, raftnode.ErrDecides) {
			t.Errorf("a was moved: %v", err)
		}
		if err := c.MergeInto(ctx, "b"); err != nil {
			t.Fatal(err)
		}
		sameRecords(t, ctx, c)
	})
}

// Unless it lost its log: then it comes home to the other one, with all that its records have.
func TestWhoDecidedAloneAndLostItsLogComesHome(t *testing.T) {
	inFirstMinutes(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		time.Sleep(10 * time.Second) // its state is on the disk
		a, b := c.Box("a"), c.Box("b")
		losesLog(t, a)
		if !a.Node.Apart() || a.Node.TogetherWithout(b.Key.BoxID()) {
			t.Error("a looks for nobody, or others come home to it")
		}
		if err := c.Home(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		sameRecords(t, ctx, c)
	})
}
