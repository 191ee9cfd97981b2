package raftnode_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/raftnodetest"
)

// withVoterAndLearner runs a test in two houses, with a space that a alone decides about: b has a copy since a short while, and no vote.
func withVoterAndLearner(t *testing.T, test func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID)) {
	withCircleConfig(t, raftnodetest.Config{SecondVoterDelay: time.Minute}, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 2)
		a, b := c.Box("a"), c.Box("b")
		setRefusedAccounts(t, ctx, b, a.Account)
		time.Sleep(time.Second) // a has heard of it
		space := createSpace(t, ctx, c, 1)
		mustPut(t, ctx, a, space, "old", patternBytes(100_000))
		b.Crash() // how long it is in touch is counted from its start
		if err := b.Start(); err != nil {
			t.Fatal(err)
		}
		waitUntil(t, ctx, "b is there", func() bool { return !b.Node.Partitioned() && shardStatusAt(t, ctx, b, ident.CircleShard).Leader != "" })
		setRefusedAccounts(t, ctx, b)
		waitUntil(t, ctx, "b has a copy", func() bool {
			own := shardStatusAt(t, ctx, b, space) // what the leader knows of its chunks may be some entries old
			ok, err := c.AllReplicasComplete(ctx, space)
			return err == nil && ok && own.Applied == shardStatusAt(t, ctx, a, space).Applied && !own.MissingChunks
		})
		if ok, err := c.HasVoters(ctx, space, "a"); err != nil || !ok {
			t.Fatalf("b votes already, %v", err)
		}
		test(t, ctx, c, space)
	})
}

// divergeFromSoleVoter cuts a off, which goes on alone and writes twenty files, until b has given it up and decides, too.
func divergeFromSoleVoter(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) (a, b *raftnodetest.Box) {
	t.Helper()
	a, b = c.Box("a"), c.Box("b")
	c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()})
	for i := range 20 {
		mustPut(t, ctx, a, space, fmt.Sprintf("a%d", i), patternBytes(1+i*5_000))
	}
	time.Sleep(10 * time.Second) // the state is on the disk
	if err := b.TakeOver(ctx, a.Key.BoxID()); err != nil {
		t.Fatal(err)
	}
	waitUntil(t, ctx, "b decides", func() bool { return shardStatusAt(t, ctx, b, space).IsLeader })
	return a, b
}

// The only house that votes burns: the one that was about to follow goes on with what it has.
func TestTakeover_LearnerContinuesAlone(t *testing.T) {
	withVoterAndLearner(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		if err := a.Destroy(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if err := b.TakeOver(ctx, a.Key.BoxID()); err != nil {
			t.Fatal(err)
		}
		waitUntil(t, ctx, "b decides", func() bool { return shardStatusAt(t, ctx, b, space).IsLeader })
		mustGet(t, ctx, b, space, "old", patternBytes(100_000))
		mustPut(t, ctx, b, space, "new", []byte("goes on"))
	})
}

// It was only cut off, and went on deciding alone. When it comes home, all of that is there beside
// what was written meanwhile.
func TestRejoin_MergesSoleVoterWrites(t *testing.T) {
	withVoterAndLearner(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := divergeFromSoleVoter(t, ctx, c, space)
		mustPut(t, ctx, b, space, "b", []byte("at b"))
		mustPut(t, ctx, a, space, "last", []byte("at a"))
		c.Mesh.Heal()
		if err := c.Rejoin(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		mustPut(t, ctx, a, space, "meanwhile", []byte("at a"))
		waitForVoterCount(t, ctx, c, space, 2)
		waitUntil(t, ctx, "all is home", func() bool {
			settled, err := c.AllWritesResolved(ctx, space)
			return settled && err == nil && len(branchFilesAt(t, a)) == 0
		})
		for _, at := range []*raftnodetest.Box{a, b} {
			for i := range 20 {
				mustGet(t, ctx, at, space, fmt.Sprintf("a%d", i), patternBytes(1+i*5_000))
			}
			for name, text := range map[string]string{"b": "at b", "last": "at a", "meanwhile": "at a"} {
				mustGet(t, ctx, at, space, name, []byte(text))
			}
		}
	})
}

// Its disk is full when it comes home: the box goes on, and the rest follows when there is room.
func TestRejoin_ToleratesFullDisk(t *testing.T) {
	withVoterAndLearner(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()})
		mustPut(t, ctx, a, space, "alone", []byte("at a"))
		time.Sleep(10 * time.Second)
		if err := b.TakeOver(ctx, a.Key.BoxID()); err != nil {
			t.Fatal(err)
		}
		waitUntil(t, ctx, "b decides", func() bool { return shardStatusAt(t, ctx, b, space).IsLeader })
		c.Mesh.Heal()
		if err := c.Rejoin(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		a.Disk.SetFull(true)
		time.Sleep(30 * time.Second)
		if err := a.ExitError(); err != nil {
			t.Fatalf("the box ended: %v", err)
		}
		mustGet(t, ctx, a, space, "alone", []byte("at a"))
		a.Disk.SetFull(false)
		waitUntil(t, ctx, "all is home", func() bool {
			settled, err := c.AllWritesResolved(ctx, space)
			return settled && err == nil && len(branchFilesAt(t, a)) == 0 && listedNamesAt(t, ctx, b, space)["alone"]
		})
	})
}

// Besides, it loses its log, before it is let in again or right after. What its state has comes home all the same.
func TestRejoin_SoleVoterWritesSurviveLogLoss(t *testing.T) {
	for _, when := range []string{"before", "after"} {
		t.Run(when, func(t *testing.T) {
			withVoterAndLearner(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
				a, b := divergeFromSoleVoter(t, ctx, c, space)
				for i := range 60 { // more than a
					mustPut(t, ctx, b, space, fmt.Sprintf("b%d", i), []byte("at b"))
				}
				if when == "before" {
					restartWithoutLog(t, a)
				}
				c.Mesh.Heal()
				if err := c.Rejoin(ctx, "a"); err != nil {
					t.Fatal(err)
				}
				if when == "after" {
					restartWithoutLog(t, a)
				}
				waitForVoterCount(t, ctx, c, space, 2)
				waitUntil(t, ctx, "all is home", func() bool {
					settled, err := c.AllWritesResolved(ctx, space)
					return settled && err == nil && len(branchFilesAt(t, a)) == 0
				})
				for _, at := range []*raftnodetest.Box{a, b} {
					for i := range 20 {
						mustGet(t, ctx, at, space, fmt.Sprintf("a%d", i), patternBytes(1+i*5_000))
					}
					for i := range 60 {
						mustGet(t, ctx, at, space, fmt.Sprintf("b%d", i), []byte("at b"))
					}
				}
				if n := len(c.Logs.Find("a", "old era put aside")); n != 1 {
					t.Errorf("%d states were put aside, want 1", n)
				}
			})
		})
	}
}

// Besides, its state is damaged. What it decided alone stands in its log, and comes home from there.
func TestRejoin_SoleVoterWritesSurviveStateCorruption(t *testing.T) {
	withVoterAndLearner(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := divergeFromSoleVoter(t, ctx, c, space)
		for i := range 60 { // more than a
			mustPut(t, ctx, b, space, fmt.Sprintf("b%d", i), []byte("at b"))
		}
		a.Crash()
		corruptStateFile(t, a, space)
		if err := a.Start(); err != nil {
			t.Fatal(err)
		}
		c.Mesh.Heal()
		if err := c.Rejoin(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		waitForVoterCount(t, ctx, c, space, 2)
		waitUntil(t, ctx, "all is home", func() bool {
			settled, err := c.AllWritesResolved(ctx, space)
			return settled && err == nil
		})
		for _, at := range []*raftnodetest.Box{a, b} {
			for i := range 20 {
				mustGet(t, ctx, at, space, fmt.Sprintf("a%d", i), patternBytes(1+i*5_000))
			}
		}
	})
}
