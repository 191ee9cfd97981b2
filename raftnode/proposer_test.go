package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// TestWrite_SequenceNumbersArePerSpace checks that a box numbers the writes of each space
// separately. Resolving the first write of one space must not resolve the first write of another.
func TestWrite_SequenceNumbersArePerSpace(t *testing.T) {
	withCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 3)
		files := createSpace(t, ctx, c, 3)
		a, b := c.Box("a"), c.Box("b")
		solo, err := a.CreateSpaceWithCopies(ctx, "solo", 1)
		if err != nil {
			t.Fatal(err)
		}
		waitForVoterCount(t, ctx, c, solo, 1)
		c.Network.Partition([]ident.BoxID{a.BoxKey.BoxID()})
		time.Sleep(10 * time.Second) // lets a notice the partition
		for i := range 5 {
			if copies := mustPut(t, ctx, a, files, fmt.Sprint("f", i), []byte("files")); copies != 1 {
				t.Fatalf("kept in %d houses", copies)
			}
		}
		for i := range 5 {
			time.Sleep(time.Second)
			mustPut(t, ctx, a, solo, fmt.Sprint("s", i), []byte("solo"))
		}
		c.Network.Heal()
		for i := range 5 {
			mustGet(t, ctx, b, files, fmt.Sprint("f", i), []byte("files"))
			mustGet(t, ctx, b, solo, fmt.Sprint("s", i), []byte("solo"))
		}
	})
}

// TestCommand_ReportsPartitionOnlyIfPeersAreNeeded checks that a box that can commit on its own
// never reports a partition, however slow it is. One of two boxes that cannot reach the other must
// report it.
func TestCommand_ReportsPartitionOnlyIfPeersAreNeeded(t *testing.T) {
	for _, names := range [][]string{{"a"}, {"a", "b"}} {
		withCircle(t, names, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
			waitForVoterCount(t, ctx, c, ident.CircleShard, len(names))
			a := c.Box("a")
			resume := a.Node.StallApply(ident.CircleShard)
			defer resume()
			c.Network.Partition([]ident.BoxID{a.BoxKey.BoxID()})
			soon, end := context.WithTimeout(ctx, 10*time.Second)
			defer end()
			_, err := a.CreateSpaceWithCopies(soon, "solo", 1)
			alone := len(names) == 1
			if errors.Is(err, raftnode.ErrCommitTimeout) != alone || errors.Is(err, raftnode.ErrPartitioned) == alone {
				t.Errorf("circle of %v: %v", names, err)
			}
		})
	}
}

// TestCommand_IsVisibleAtASlowBoxWhenItReturns stalls a follower, as a busy SD card does.
func TestCommand_IsVisibleAtASlowBoxWhenItReturns(t *testing.T) {
	withCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 3)
		slow := c.Box("a")
		if slow == waitForLeader(t, ctx, c, ident.CircleShard) {
			slow = c.Box("b")
		}
		time.AfterFunc(3*time.Second, slow.Node.StallApply(ident.CircleShard))
		id, err := slow.CreateSpaceWithCopies(ctx, "notes", 1)
		if err != nil {
			t.Fatal(err)
		}
		circlestate.Inspect(slow.Node, func(v circlestate.View) {
			if _, exists := v.Space(id); !exists {
				t.Error("the box does not show the space that it has just created")
			}
		})
	})
}

// A caller that gave up on a committed command would tell the user that the change has failed.
func TestCommand_SucceedsIfTheContextEndsAfterTheCommit(t *testing.T) {
	withCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 3)
		slow := c.Box("a")
		if slow == waitForLeader(t, ctx, c, ident.CircleShard) {
			slow = c.Box("b")
		}
		resume := slow.Node.StallApply(ident.CircleShard)
		defer resume()
		impatient, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		out, err := slow.Node.ProposeCommand(impatient, circlestate.Command{LogEvent: &circlestate.Event{Type: "test"}})
		if impatient.Err() == nil {
			t.Fatal("the command did not wait for the local replica")
		}
		if err != nil || out.Code != circlestate.Done {
			t.Errorf("got %q, %v", out.Code, err)
		}
	})
}
