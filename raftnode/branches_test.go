package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/provision/testtier"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
)

// withSplitBrain runs a test in a circle of two houses that gave each other up: each has
// a file of the other's name, and one of its own.
func withSplitBrain(t *testing.T, test func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID)) {
	t.Helper()
	withSplitBrainAfter(t, func(*testing.T, context.Context, *raftnodetest.Circle) {}, test)
}

// withSplitBrainAfter has something happen while the two are together.
func withSplitBrainAfter(t *testing.T, before func(t *testing.T, ctx context.Context, c *raftnodetest.Circle),
	test func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID)) {
	t.Helper()
	withCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 2)
		a, b := c.Box("a"), c.Box("b")
		space := createSpace(t, ctx, c, 2)
		mustPut(t, ctx, a, space, "both", []byte("before"))
		before(t, ctx, c)
		c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()})
		time.Sleep(10 * time.Second)
		for i, one := range []*raftnodetest.Box{a, b} {
			other := []*raftnodetest.Box{b, a}[i]
			if err := one.TakeOver(ctx, other.Key.BoxID()); err != nil {
				t.Fatal(err)
			}
			waitUntil(t, ctx, one.Name+" decides alone", func() bool { return shardStatusAt(t, ctx, one, space).IsLeader })
			mustPut(t, ctx, one, space, "both", []byte("of "+one.Name))
			mustPut(t, ctx, one, space, "only-"+one.Name, patternBytes(100_000+i))
		}
		c.Mesh.Heal()
		test(t, ctx, c, space)
	})
}

// branchFilesAt are the branches that wait at a box.
func branchFilesAt(t *testing.T, b *raftnodetest.Box) []string {
	t.Helper()
	left, err := filepath.Glob(filepath.Join(b.Dir(), "shards", "*.branch"))
	if err != nil {
		t.Fatal(err)
	}
	return left
}

// waitForMergedBranches waits until all is decided and everywhere, and checks the two branches' files.
func waitForMergedBranches(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
	t.Helper()
	waitForVoterCount(t, ctx, c, ident.CircleShard, 2)
	waitForVoterCount(t, ctx, c, space, 2)
	waitUntil(t, ctx, "all is home", func() bool {
		settled, err := c.AllWritesResolved(ctx, space)
		isComplete, err2 := c.AllReplicasComplete(ctx, space)
		same, err3 := c.StatesEqual(space)
		return settled && isComplete && same && errors.Join(err, err2, err3) == nil && len(branchFilesAt(t, c.Box("a")))+len(branchFilesAt(t, c.Box("b"))) == 0
	})
	for _, b := range c.RunningBoxes() {
		mustGet(t, ctx, b, space, "only-a", patternBytes(100_000))
		mustGet(t, ctx, b, space, "only-b", patternBytes(100_001))
		mustGet(t, ctx, b, space, "both", []byte("of b"))
		mustGet(t, ctx, b, space, "both (kept at a house, 1 Jan)", []byte("of a"))
		if list, err := b.Node.Space(space).List(ctx, "", "", 100); err != nil || len(list) != 4 {
			t.Errorf("%s: %d files, %v", b.Name, len(list), err)
		}
	}
}

// The power goes while a box gives way, after any of its steps: it goes on with it when
// it starts again.
func TestMerge_ResumesAfterPowerCut(t *testing.T) {
	stride := 1
	if !testtier.Long {
		stride = 3
	}
	for steps, totalSteps := 0, 1; steps <= totalSteps; steps += stride {
		t.Run(fmt.Sprint(steps), func(t *testing.T) {
			withSplitBrain(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
				a, cut := c.Box("a"), errors.New("the power is cut")
				a.BeforeOpen = func(cfg raftnode.Config) (err error) {
					a.BeforeOpen = nil
					if totalSteps, err = raftnode.InterruptMerge(cfg, steps); err != nil {
						t.Error(err)
					}
					return cut
				}
				if err := c.MergeInto(ctx, "a"); !errors.Is(err, cut) {
					t.Fatal(err)
				}
				if err := a.Start(); err != nil {
					t.Fatal(err)
				}
				// All that it accepted is to be read there, before anything else has come.
				mustGet(t, ctx, a, space, "only-a", patternBytes(100_000))
				waitForMergedBranches(t, ctx, c, space)
			})
		})
	}
}

// Until it is home, a branch's chunks are needed.
func TestBranch_ProtectsItsChunksFromGC(t *testing.T) {
	withSplitBrain(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a := c.Box("a")
		// What is only among the older versions comes home with the rest; take a file of
		// chunks that the journal does not name, for it was removed.
		mustPut(t, ctx, a, space, "gone", patternBytes(300_000))
		if _, _, err := a.Remove(ctx, space, "gone"); err != nil {
			t.Fatal(err)
		}
		before, err := a.Node.NeededChunks(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.MergeInto(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		after, err := a.Node.NeededChunksExceptJournals(ctx)
		if err != nil {
			t.Fatal(err)
		}
		var lost []chunk.Hash
		for h := range before {
			if !after[h] {
				lost = append(lost, h)
			}
		}
		if len(lost) > 0 {
			t.Errorf("%d of %d chunks may be removed", len(lost), len(before))
		}
		waitForMergedBranches(t, ctx, c, space)
	})
}

// What a branch decided about people and spaces comes home, too.
func TestMerge_CarriesOverCircleState(t *testing.T) {
	withSplitBrain(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		made, err := a.CreateSpace(ctx, "made-at-a")
		if err != nil {
			t.Fatal(err)
		}
		waitUntil(t, ctx, "the new space is there", func() bool { return shardStatusAt(t, ctx, a, made).IsLeader })
		mustPut(t, ctx, a, made, "f", []byte("alone"))
		if err := c.MergeInto(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		waitForMergedBranches(t, ctx, c, space)
		waitForVoterCount(t, ctx, c, made, 2)
		mustGet(t, ctx, b, made, "f", []byte("alone"))
		if err := b.Node.ViewCircleState(func(v circlestate.View) error {
			if s, ok := v.SpaceByName("made-at-a"); !ok || s.ID != made {
				t.Errorf("%+v", s)
			}
			return nil
		}); err != nil {
			t.Error(err)
		}
	})
}

// Nothing is given up before those who go on count this box.
func TestMerge_RefusedWithoutPlacement(t *testing.T) {
	withSplitBrain(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		if err := a.Node.MergeInto(ctx, 77, []ident.BoxID{b.Key.BoxID()}); err == nil {
			t.Error("given way without a place")
		}
		time.Sleep(time.Second)
		if a.ExitError() != nil || !shardStatusAt(t, ctx, a, space).IsLeader {
			t.Error("it went on all the same")
		}
		if err := c.MergeInto(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		waitForMergedBranches(t, ctx, c, space)
	})
}

// Of the box that gives way a state is damaged, known since long or found at that very start. The box starts, and what it
// decided alone comes home from its log.
func TestMerge_SucceedsWithCorruptState(t *testing.T) {
	for _, when := range []string{"before", "meanwhile"} {
		t.Run(when, func(t *testing.T) {
			withSplitBrain(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
				a := c.Box("a")
				a.BeforeOpen = func(raftnode.Config) error {
					a.BeforeOpen = nil
					corruptStateFile(t, a, space)
					return nil
				}
				if when == "before" {
					a.Crash()
					if err := a.Start(); err != nil {
						t.Fatal(err)
					}
				}
				if err := c.MergeInto(ctx, "a"); err != nil {
					t.Fatal(err)
				}
				if quarantined := a.Node.QuarantinedJournals(); when == "before" && len(quarantined) > 0 {
					t.Errorf("kept aside: %+v, although the state was restored", quarantined)
				} else if when != "before" && (len(quarantined) != 1 || quarantined[0].Space != space) {
					t.Errorf("kept aside: %+v, want the state of the space", quarantined)
				}
				waitForMergedBranches(t, ctx, c, space)
			})
		})
	}
}

// corruptStateFile damages the state file of a replica of a box that is down.
func corruptStateFile(t *testing.T, b *raftnodetest.Box, shard ident.ShardID) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(b.Dir(), "shards", shard.String()+"-*.db"))
	if err != nil || len(files) != 1 {
		t.Fatalf("state files: %v, %v", files, err)
	}
	if err := os.WriteFile(files[0], []byte("nonsense"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// What a damaged branch had may be known to nobody: a person is told, and no garbage goes before he gives it up.
func TestBranch_CorruptionIsReportedAndBlocksGC(t *testing.T) {
	withSplitBrain(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a := c.Box("a")
		time.Sleep(3 * time.Second) // the other side has its space in the new era, to compare with
		if err := c.MergeInto(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		a.Crash()
		for _, path := range branchFilesAt(t, a) {
			if err := os.WriteFile(path, []byte("nonsense"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for range 2 { // it is not forgotten
			if err := a.Start(); err != nil {
				t.Fatal(err)
			}
			if quarantined := a.Node.QuarantinedJournals(); len(quarantined) != 2 {
				t.Errorf("kept aside: %+v, want the circle's records and the space's", quarantined)
			}
			waitUntil(t, ctx, "it is told", func() bool { return shardStatusAt(t, ctx, a, space).QuarantinedFile != "" })
			if err := a.Node.CollectGarbage(ctx); !errors.Is(err, raftnode.ErrJournalCorrupt) {
				t.Errorf("garbage is looked for: %v", err)
			}
			a.Crash()
		}
		if err := a.Start(); err != nil {
			t.Fatal(err)
		}
		if err := a.Node.DiscardQuarantinedJournals(); err != nil {
			t.Fatal(err)
		}
		if left, err := filepath.Glob(filepath.Join(a.Dir(), "shards", "*.damaged-*")); len(left)+len(a.Node.QuarantinedJournals()) > 0 || err != nil {
			t.Errorf("left: %v, %v", left, err)
		}
		waitForMergedBranches(t, ctx, c, space) // all of it was in the journal by then
	})
}

// Rule: a state that is damaged beyond what the box can restore is not made good with that of the other side, which a
// placement may still name: what only this side had would be gone without a word.
func TestBranch_CorruptStateIsNotFetchedFromOtherSide(t *testing.T) {
	withCircle(t, []string{"b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		b, space := c.Box("b"), createSpace(t, ctx, c, 1)
		a, err := c.AddBox(ctx, "a", "a house") // later: its log does not have the beginning
		third, err2 := c.AddBox(ctx, "c", "c house")
		requireNoErrors(t, err, err2)
		waitForVoterCount(t, ctx, c, ident.CircleShard, 3)
		waitForVoterCount(t, ctx, c, space, 3)
		c.Mesh.Partition([]ident.BoxID{b.Key.BoxID()})
		time.Sleep(10 * time.Second)
		requireNoErrors(t, b.TakeOver(ctx, a.Key.BoxID(), third.Key.BoxID()))
		waitUntil(t, ctx, "b decides alone", func() bool { return shardStatusAt(t, ctx, b, space).IsLeader })
		mustPut(t, ctx, b, space, "only-b", []byte("1"))
		_, _, err = c.Readmit(ctx, "a") // so that b answers it
		requireNoErrors(t, err, c.DeclareLost(ctx, "b", ""))
		third.Crash()
		a.Stop()
		corruptStateFile(t, a, space)
		backups, err := filepath.Glob(filepath.Join(a.Dir(), "shards", space.String()+"-*"+statedir.SuffixStateBackup))
		for _, path := range backups {
			requireNoErrors(t, os.Remove(path))
		}
		requireNoErrors(t, err)
		c.Mesh.Heal()
		requireNoErrors(t, a.Start())
		time.Sleep(time.Second)
		if logLines := c.Logs.Find("a", "state fetched again"); len(logLines) > 0 || len(c.Logs.Find("a", "shard stops")) == 0 {
			t.Errorf("fetched: %v; want it to wait", logLines)
		}
	})
}
