package raftnode_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

// TestStolenLeader_IsReplaced has the other keepers declare the running leader stolen, all in the
// same instant. Their boxes must elect a new leader, even if the shard was idle and had stopped its
// Raft ticks.
func TestStolenLeader_IsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		c := raftnodetest.New(t, raftnodetest.Config{Seed: 1, Logger: testLogger()})
		defer c.Close()
		for _, name := range []string{"a", "b", "c"} {
			if _, err := c.AddBox(ctx, name, name+" house"); err != nil {
				t.Fatal(err)
			}
		}
		waitForVoterCount(t, ctx, c, ident.CircleShard, 3)
		c.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 5 * time.Millisecond})
		waitUntilOK(t, ctx, "a leads", func() (bool, error) { return c.IsLeader(ctx, ident.CircleShard, "a") })
		if err := c.DeclareStolen(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		waitUntilOK(t, ctx, "the theft counts", func() (bool, error) { return c.Box("b").RosterEntry(c.Box("a")).Status == roster.StatusStolen, nil })
		began := time.Now()
		if err := c.Box("b").CommitCommand(ctx, circlestate.Command{LogEvent: &circlestate.Event{Type: "after-the-theft"}}); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took > 2*time.Second { // Raft's own timers need 4 s or more
			t.Errorf("the next decision took %v", took)
		}
	})
}
