package raftnode_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/raftnodetest"
)

// inLearning runs a test in two houses, with a space that a alone decides about: b has a copy since a short while, and no vote.
func inLearning(t *testing.T, test func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID)) {
	inCircleOf(t, raftnodetest.Config{PromoteAfter: time.Minute}, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitVoters(t, ctx, c, ident.CircleShard, 2)
		a, b := c.Box("a"), c.Box("b")
		refuse(t, ctx, b, a.Account)
		time.Sleep(time.Second) // a has heard of it
		space := newSpace(t, ctx, c, 1)
		mustPut(t, ctx, a, space, "old", pattern(100_000))
		b.Crash() // how long it is in touch is counted from its start
		if err := b.Start(); err != nil {
			t.Fatal(err)
		}
		until(t, ctx, "b is there", func() bool { return !b.Node.Apart() && shardAt(t, ctx, b, ident.CircleShard).Leader != "" })
		refuse(t, ctx, b)
		until(t, ctx, "b has a copy", func() bool {
			own := shardAt(t, ctx, b, space) // what the leader knows of its chunks may be some entries old
			ok, err := c.Complete(ctx, space)
			return err == nil && ok && own.Applied == shardAt(t, ctx, a, space).Applied && !own.Owes
		})
		if ok, err := c.Voters(ctx, space, "a"); err != nil || !ok {
			t.Fatalf("b votes already, %v", err)
		}
		test(t, ctx, c, space)
	})
}

// partAlone cuts a off, which goes on alone and writes twenty files, until b has given it up and decides, too.
func partAlone(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) (a, b *raftnodetest.Box) {
	t.Helper()
	a, b = c.Box("a"), c.Box("b")
	c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()})
	for i := range 20 {
		mustPut(t, ctx, a, space, fmt.Sprintf("a%d", i), pattern(1+i*5_000))
	}
	time.Sleep(10 * time.Second) // the state is on the disk
	if err := b.TakeOver(ctx, a.Key.BoxID()); err != nil {
		t.Fatal(err)
	}
	until(t, ctx, "b decides", func() bool { return shardAt(t, ctx, b, space).Leads })
	return a, b
}

// The only house that votes burns: the one that was about to follow goes on with what it has.
func TestACopyWithoutAVoteGoesOn(t *testing.T) {
	inLearning(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		if err := a.Burn(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if err := b.TakeOver(ctx, a.Key.BoxID()); err != nil {
			t.Fatal(err)
		}
		until(t, ctx, "b decides", func() bool { return shardAt(t, ctx, b, space).Leads })
		mustGet(t, ctx, b, space, "old", pattern(100_000))
		mustPut(t, ctx, b, space, "new", []byte("goes on"))
	})
}

// It was only cut off, and went on deciding alone. When it comes home, all of that is there beside
// what was written meanwhile.
func TestWhatAVoterDecidedAloneComesHome(t *testing.T) {
	inLearning(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := partAlone(t, ctx, c, space)
		mustPut(t, ctx, b, space, "b", []byte("at b"))
		mustPut(t, ctx, a, space, "last", []byte("at a"))
		c.Mesh.Heal()
		if err := c.Home(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		mustPut(t, ctx, a, space, "meanwhile", []byte("at a"))
		waitVoters(t, ctx, c, space, 2)
		until(t, ctx, "all is home", func() bool {
			settled, err := c.Settled(ctx, space)
			return settled && err == nil && len(branchesAt(t, a)) == 0
		})
		for _, at := range []*raftnodetest.Box{a, b} {
			for i := range 20 {
				mustGet(t, ctx, at, space, fmt.Sprintf("a%d", i), pattern(1+i*5_000))
			}
			for name, text := range map[string]string{"b": "at b", "last": "at a", "meanwhile": "at a"} {
				mustGet(t, ctx, at, space, name, []byte(text))
			}
		}
	})
}

// Its disk is full when it comes home: the box goes on, and the rest follows when there is room.
func TestAFullDiskEndsNoBoxThatComesHome(t *testing.T) {
	inLearning(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()})
		mustPut(t, ctx, a, space, "alone", []byte("at a"))
		time.Sleep(10 * time.Second)
		if err := b.TakeOver(ctx, a.Key.BoxID()); err != nil {
			t.Fatal(err)
		}
		until(t, ctx, "b decides", func() bool { return shardAt(t, ctx, b, space).Leads })
		c.Mesh.Heal()
		if err := c.Home(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		a.Disk.SetFull(true)
		time.Sleep(30 * time.Second)
		if err := a.Ended(); err != nil {
			t.Fatalf("the box ended: %v", err)
		}
		mustGet(t, ctx, a, space, "alone", []byte("at a"))
		a.Disk.SetFull(false)
		until(t, ctx, "all is home", func() bool {
			settled, err := c.Settled(ctx, space)
			return settled && err == nil && len(branchesAt(t, a)) == 0 && shownAt(t, ctx, b, space)["alone"]
		})
	})
}

// Besides, it loses its log, before it is let in again or right after. What its state has comes home all the same.
func TestWhatAVoterDecidedAloneOutlivesItsLog(t *testing.T) {
	for _, when := range []string{"before", "after"} {
		t.Run(when, func(t *testing.T) {
			inLearning(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
				a, b := partAlone(t, ctx, c, space)
				for i := range 60 { // more than a
					mustPut(t, ctx, b, space, fmt.Sprintf("b%d", i), []byte("at b"))
				}
				if when == "before" {
					losesLog(t, a)
				}
				c.Mesh.Heal()
				if err := c.Home(ctx, "a"); err != nil {
					t.Fatal(err)
				}
				if when == "after" {
					losesLog(t, a)
				}
				waitVoters(t, ctx, c, space, 2)
				until(t, ctx, "all is home", func() bool {
					settled, err := c.Settled(ctx, space)
					return settled && err == nil && len(branchesAt(t, a)) == 0
				})
				for _, at := range []*raftnodetest.Box{a, b} {
					for i := range 20 {
						mustGet(t, ctx, at, space, fmt.Sprintf("a%d", i), pattern(1+i*5_000))
					}
					for i := range 60 {
						mustGet(t, ctx, at, space, fmt.Sprintf("b%d", i), []byte("at b"))
					}
				}
				if n := len(c.Said.Of("a", "old era put aside")); n != 1 {
					t.Errorf("%d states were put aside, want 1", n)
				}
			})
		})
	}
}

// Besides, its state is damaged. What it decided alone stands in its log, and comes home from there.
func TestWhatAVoterDecidedAloneOutlivesItsState(t *testing.T) {
	inLearning(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := partAlone(t, ctx, c, space)
		for i := range 60 { // more than a
			mustPut(t, ctx, b, space, fmt.Sprintf("b%d", i), []byte("at b"))
		}
		a.Crash()
		damageState(t, a, space)
		if err := a.Start(); err != nil {
			t.Fatal(err)
		}
		c.Mesh.Heal()
		if err := c.Home(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		waitVoters(t, ctx, c, space, 2)
		until(t, ctx, "all is home", func() bool {
			settled, err := c.Settled(ctx, space)
			return settled && err == nil
		})
		for _, at := range []*raftnodetest.Box{a, b} {
			for i := range 20 {
				mustGet(t, ctx, at, space, fmt.Sprintf("a%d", i), pattern(1+i*5_000))
			}
		}
	})
}
