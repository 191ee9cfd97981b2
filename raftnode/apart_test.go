package raftnode_test

import (
	"context"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/raftnodetest"
)

// A file is answered as kept in two houses, and the one that said so burns before the other has heard that it
// was decided. It is to be read there all the same, before anybody gives the burnt house up and after.
func TestWhatWasKeptIsReadWhereOneHouseIsLeft(t *testing.T) {
	inCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitVoters(t, ctx, c, ident.CircleShard, 2)
		space := newSpace(t, ctx, c, 2)
		c.Mesh.SetLinks(transport.Link{Latency: 50 * time.Millisecond})
		leader := leaderOf(t, ctx, c, space)
		for _, other := range c.All() {
			if other == leader {
				continue
			}
			time.AfterFunc(75*time.Millisecond, func() { // its word is on the way back
				c.Mesh.Cut(leader.Key.BoxID(), other.Key.BoxID())
			})
			if kept := mustPut(t, ctx, leader, space, "last", []byte("kept in two houses")); kept != 2 {
				t.Fatalf("kept in %d houses", kept)
			}
			if err := leader.Burn(); err != nil {
				t.Fatal(err)
			}
			until(t, ctx, "the other is apart", func() bool { return shardAt(t, ctx, other, space).Apart })
			mustGet(t, ctx, other, space, "last", []byte("kept in two houses"))
			if err := other.TakeOver(ctx, leader.Key.BoxID()); err != nil {
				t.Fatal(err)
			}
			until(t, ctx, "the other decides", func() bool { return shardAt(t, ctx, other, space).Leads })
			mustGet(t, ctx, other, space, "last", []byte("kept in two houses"))
		}
	})
}

// A file that a house has seen is there at once when its box starts again without any other in reach: of what it
// applied last only its log knows.
func TestWhatWasSeenIsThereAfterAPowerCut(t *testing.T) {
	inCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitVoters(t, ctx, c, ident.CircleShard, 2)
		space := newSpace(t, ctx, c, 2)
		a, b := c.Box("a"), c.Box("b")
		mustPut(t, ctx, a, space, "last", []byte("seen at b"))
		until(t, ctx, "it is seen", func() bool { return shownAt(t, ctx, b, space)["last"] })
		c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()})
		b.CutPower()
		if err := b.Start(); err != nil {
			t.Fatal(err)
		}
		for range 100 {
			if !shownAt(t, ctx, b, space)["last"] {
				t.Fatal("it is gone")
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
}
