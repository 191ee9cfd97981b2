package raftnode_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/raftnodetest"
)

// losesLog pulls the plug of boxes, takes their raft logs away, and starts them again.
func losesLog(t *testing.T, boxes ...*raftnodetest.Box) {
	t.Helper()
	for _, b := range boxes {
		b.Crash()
	}
	for _, b := range boxes {
		if err := b.LoseLog(); err != nil {
			t.Fatal(err)
		}
		if err := b.Start(); err != nil {
			t.Fatal(err)
		}
	}
}

func waitHealed(t *testing.T, ctx context.Context, shard ident.ShardID, boxes ...*raftnodetest.Box) {
	t.Helper()
	for _, b := range boxes {
		until(t, ctx, "the replica of "+b.Name+" is healed", func() bool {
			sh := shardAt(t, ctx, b, shard)
			return sh.Failed == "" && sh.Leader != ""
		})
	}
}

// Of two houses one loses its log. Nobody decides without it, and no person does anything: the other
// house knows what it promised.
func TestTheOtherOfTwoHousesVouchesForALostLog(t *testing.T) {
	for _, loser := range []string{"a", "b"} {
		t.Run(loser, func(t *testing.T) {
			inCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
				waitVoters(t, ctx, c, ident.CircleShard, 2)
				space := newSpace(t, ctx, c, 2)
				time.Sleep(10 * time.Second) // the states are on the disk
				before := map[ident.ShardID]ident.ReplicaID{}
				lost := c.Box(loser)
				for i := range 20 { // the last ones are in the logs alone
					if kept := mustPut(t, ctx, c.All()[i%2], space, fmt.Sprintf("f%d", i), pattern(i*3_000+1)); kept != 2 {
						t.Fatalf("kept in %d houses", kept)
					}
				}
				for _, shard := range []ident.ShardID{ident.CircleShard, space} {
					before[shard] = replicaAt(t, ctx, lost, shard)
				}
				losesLog(t, lost)
				for shard, id := range before {
					waitHealed(t, ctx, shard, c.All()...)
					if got := replicaAt(t, ctx, lost, shard); got != id {
						t.Errorf("replica %d became %d: nobody could decide that", id, got)
					}
				}
				for _, b := range c.All() {
					if kept := mustPut(t, ctx, b, space, "after-"+b.Name, []byte("whole again")); kept != 2 {
						t.Errorf("kept in %d houses", kept)
					}
				}
				until(t, ctx, "complete", func() bool { ok, err := c.Complete(ctx, space); return ok && err == nil })
				wait(t, ctx, "the same", func() (bool, error) { return c.Same(space) }) // one may lag for a moment
				c.Mesh.Partition([]ident.BoxID{lost.Key.BoxID()})                       // it has all by itself
				for i := range 20 {
					mustGet(t, ctx, lost, space, fmt.Sprintf("f%d", i), pattern(i*3_000+1))
				}
			})
		})
	}
}

// A house that has just joined does not vote yet when the only voter loses its log.
func TestALearnerVouchesForTheOnlyVoter(t *testing.T) {
	inCircleOf(t, raftnodetest.Config{PromoteAfter: time.Hour}, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		a, b := c.Box("a"), c.Box("b")
		space := newSpace(t, ctx, c, 1)
		until(t, ctx, "b has a copy", func() bool {
			ok, err := c.Complete(ctx, space)
			return ok && err == nil && replicaAt(t, ctx, b, space) != 0
		})
		time.Sleep(10 * time.Second)
		for i := range 10 {
			mustPut(t, ctx, a, space, fmt.Sprintf("f%d", i), pattern(i*3_000+1))
		}
		time.Sleep(time.Second)
		losesLog(t, a)
		waitHealed(t, ctx, ident.CircleShard, a, b)
		waitHealed(t, ctx, space, a, b)
		for i := range 10 {
			mustGet(t, ctx, a, space, fmt.Sprintf("f%d", i), pattern(i*3_000+1))
		}
		mustPut(t, ctx, b, space, "after", []byte("goes on"))
		mustGet(t, ctx, a, space, "after", []byte("goes on"))
		if len(c.Said.Of("b", "vouches for a replica whose log is lost")) == 0 || len(c.Said.Of("", "states have parted")) > 0 {
			t.Error("a went on without asking b") // a branch would bring the files home all the same
		}
	})
}

// The power failed in all houses, and took all logs: they go on with the states that they have.
func TestAllHousesLoseTheirLogs(t *testing.T) {
	for _, names := range [][]string{{"a", "b"}, {"a", "b", "c"}} {
		t.Run(fmt.Sprint(len(names)), func(t *testing.T) { allLoseTheirLogs(t, names) })
	}
}

func allLoseTheirLogs(t *testing.T, names []string) {
	inCircle(t, names, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitVoters(t, ctx, c, ident.CircleShard, len(names))
		space := newSpace(t, ctx, c, len(names))
		for i := range 10 {
			mustPut(t, ctx, c.All()[i%2], space, fmt.Sprintf("f%d", i), pattern(i*3_000+1))
		}
		time.Sleep(10 * time.Second) // the states are on the disk
		losesLog(t, c.All()...)
		waitHealed(t, ctx, ident.CircleShard, c.All()...)
		waitHealed(t, ctx, space, c.All()...)
		for i := range 10 {
			mustGet(t, ctx, c.All()[1-i%2], space, fmt.Sprintf("f%d", i), pattern(i*3_000+1))
		}
		if kept := mustPut(t, ctx, c.Box("b"), space, "after", []byte("goes on")); kept < 2 {
			t.Errorf("kept in %d houses", kept)
		}
	})
}

// A box that hears nobody does not vouch for a replica of which it never heard: that may be of another era.
func TestNobodyVouchesForAStranger(t *testing.T) {
	inCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitVoters(t, ctx, c, ident.CircleShard, 2)
		a, b := c.Box("a"), c.Box("b")
		space := newSpace(t, ctx, c, 2)
		id := replicaAt(t, ctx, a, space)
		c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()})
		time.Sleep(10 * time.Second)
		if b.Node.Vouches(ctx, space, a.Key.BoxID(), id+100) {
			t.Error("b vouches for a replica that it does not know")
		}
		if !b.Node.Vouches(ctx, space, a.Key.BoxID(), id) {
			t.Error("b does not vouch for the other one of two")
		}
	})
}

// A house whose log is lost is given up, and comes home at once: the other one has just begun to go on without its vote,
// and cannot without its word. It is not gone before that is decided.
func TestAVoteIsNotGoneBeforeItIsDecided(t *testing.T) {
	inCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitVoters(t, ctx, c, ident.CircleShard, 2)
		space := newSpace(t, ctx, c, 2)
		a, b := c.Box("a"), c.Box("b")
		until(t, ctx, "b leads", func() bool {
			mustPut(t, ctx, b, space, "f", []byte("1"))
			return shardAt(t, ctx, b, space).Leads
		})
		a.Crash()
		if err := a.LoseLog(); err != nil {
			t.Fatal(err)
		}
		c.Said.Forget()
		until(t, ctx, "b goes on without a", func() bool { return b.TakeOver(ctx, a.Key.BoxID()) == nil })
		until(t, ctx, "the vote of a is to go, or b went on alone already", func() bool {
			return slices.ContainsFunc(append(c.Said.Of("b", "conf change proposed"), c.Said.Of("b", "era begins")...),
				func(l raftnodetest.Line) bool { return strings.Contains(l.Attrs, space.String()) })
		})
		if err := a.Start(); err != nil {
			t.Fatal(err)
		}
		until(t, ctx, "a is home", func() bool { return c.Home(ctx, "a") == nil })
		waitVoters(t, ctx, c, space, 2)
		mustPut(t, ctx, a, space, "f", []byte("2"))
	})
}
