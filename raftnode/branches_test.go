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

// inTwoBranches runs a test in a circle of two houses that gave each other up: each has
// a file of the other's name, and one of its own.
func inTwoBranches(t *testing.T, test func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID)) {
	t.Helper()
	inTwoBranchesAfter(t, func(*testing.T, context.Context, *raftnodetest.Circle) {}, test)
}

// inTwoBranchesAfter has something happen while the two are together.
func inTwoBranchesAfter(t *testing.T, before func(t *testing.T, ctx context.Context, c *raftnodetest.Circle),
	test func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID)) {
	t.Helper()
	inCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitVoters(t, ctx, c, ident.CircleShard, 2)
		a, b := c.Box("a"), c.Box("b")
		space := newSpace(t, ctx, c, 2)
		mustPut(t, ctx, a, space, "both", []byte("before"))
		before(t, ctx, c)
		c.Mesh.Partition([]ident.BoxID{a.Key.BoxID()})
		time.Sleep(10 * time.Second)
		for i, one := range []*raftnodetest.Box{a, b} {
			other := []*raftnodetest.Box{b, a}[i]
			if err := one.TakeOver(ctx, other.Key.BoxID()); err != nil {
				t.Fatal(err)
			}
			until(t, ctx, one.Name+" decides alone", func() bool { return shardAt(t, ctx, one, space).Leads })
			mustPut(t, ctx, one, space, "both", []byte("of "+one.Name))
			mustPut(t, ctx, one, space, "only-"+one.Name, pattern(100_000+i))
		}
		c.Mesh.Heal()
		test(t, ctx, c, space)
	})
}

// branchesAt are the branches that wait at a box.
func branchesAt(t *testing.T, b *raftnodetest.Box) []string {
	t.Helper()
	left, err := filepath.Glob(filepath.Join(b.Dir(), "shards", "*.branch"))
	if err != nil {
		t.Fatal(err)
	}
	return left
}

// together waits until all is decided and everywhere, and checks the two branches' files.
func together(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
	t.Helper()
	waitVoters(t, ctx, c, ident.CircleShard, 2)
	waitVoters(t, ctx, c, space, 2)
	until(t, ctx, "all is home", func() bool {
		settled, err := c.Settled(ctx, space)
		whole, err2 := c.Complete(ctx, space)
		same, err3 := c.Same(space)
		return settled && whole && same && errors.Join(err, err2, err3) == nil && len(branchesAt(t, c.Box("a")))+len(branchesAt(t, c.Box("b"))) == 0
	})
	for _, b := range c.Up() {
		mustGet(t, ctx, b, space, "only-a", pattern(100_000))
		mustGet(t, ctx, b, space, "only-b", pattern(100_001))
		mustGet(t, ctx, b, space, "both", []byte("of b"))
		mustGet(t, ctx, b, space, "both (kept at a house, 1 Jan)", []byte("of a"))
		if list, err := b.Node.Space(space).List(ctx, "", "", 100); err != nil || len(list) != 4 {
			t.Errorf("%s: %d files, %v", b.Name, len(list), err)
		}
	}
}

// The power goes while a box gives way, after any of its steps: it goes on with it when
// it starts again.
func TestGivingWayOutlivesAPowerCut(t *testing.T) {
	each := 1
	if !testtier.Long {
		each = 3
	}
	for steps, all := 0, 1; steps <= all; steps += each {
		t.Run(fmt.Sprint(steps), func(t *testing.T) {
			inTwoBranches(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
				a, cut := c.Box("a"), errors.New("the power is cut")
				a.Before = func(cfg raftnode.Config) (err error) {
					a.Before = nil
					if all, err = raftnode.InterruptMerge(cfg, steps); err != nil {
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
				mustGet(t, ctx, a, space, "only-a", pattern(100_000))
				together(t, ctx, c, space)
			})
		})
	}
}

// Until it is home, a branch's chunks are needed.
func TestABranchKeepsItsChunks(t *testing.T) {
	inTwoBranches(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a := c.Box("a")
		// What is only among the older versions comes home with the rest; take a file of
		// chunks that the journal does not name, for it was removed.
		mustPut(t, ctx, a, space, "gone", pattern(300_000))
		if _, _, err := a.Remove(ctx, space, "gone"); err != nil {
			t.Fatal(err)
		}
		before, err := a.Node.Needed(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.MergeInto(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		after, err := a.Node.NeededButByJournals(ctx)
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
		together(t, ctx, c, space)
	})
}

// What a branch decided about people and spaces comes home, too.
func TestRecordsOfABranchComeHome(t *testing.T) {
	inTwoBranches(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		made, err := a.NewSpace(ctx, "made-at-a")
		if err != nil {
			t.Fatal(err)
		}
		until(t, ctx, "the new space is there", func() bool { return shardAt(t, ctx, a, made).Leads })
		mustPut(t, ctx, a, made, "f", []byte("alone"))
		if err := c.MergeInto(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		together(t, ctx, c, space)
		waitVoters(t, ctx, c, made, 2)
		mustGet(t, ctx, b, made, "f", []byte("alone"))
		if err := b.Node.Directory(func(v circlestate.View) error {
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
func TestNobodyGivesWayToStrangers(t *testing.T) {
	inTwoBranches(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		if err := a.Node.MergeInto(ctx, 77, []ident.BoxID{b.Key.BoxID()}); err == nil {
			t.Error("given way without a place")
		}
		time.Sleep(time.Second)
		if a.Ended() != nil || !shardAt(t, ctx, a, space).Leads {
			t.Error("it went on all the same")
		}
		if err := c.MergeInto(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		together(t, ctx, c, space)
	})
}

// Of the box that gives way a state is damaged, known since long or found at that very start. The box starts, and what it
// decided alone comes home from its log.
func TestADamagedStateGivesWay(t *testing.T) {
	for _, when := range []string{"before", "meanwhile"} {
		t.Run(when, func(t *testing.T) {
			inTwoBranches(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
				a := c.Box("a")
				a.Before = func(raftnode.Config) error {
					a.Before = nil
					damageState(t, a, space)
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
				if aside := a.Node.Damaged(); when == "before" && len(aside) > 0 {
					t.Errorf("kept aside: %+v, although the state was restored", aside)
				} else if when != "before" && (len(aside) != 1 || aside[0].Space != space) {
					t.Errorf("kept aside: %+v, want the state of the space", aside)
				}
				together(t, ctx, c, space)
			})
		})
	}
}

// damageState damages the state file of a replica of a box that is down.
func damageState(t *testing.T, b *raftnodetest.Box, shard ident.ShardID) {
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
func TestADamagedBranchIsToldOf(t *testing.T) {
	inTwoBranches(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a := c.Box("a")
		time.Sleep(3 * time.Second) // the other side has its space in the new era, to compare with
		if err := c.MergeInto(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		a.Crash()
		for _, path := range branchesAt(t, a) {
			if err := os.WriteFile(path, []byte("nonsense"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for range 2 { // it is not forgotten
			if err := a.Start(); err != nil {
				t.Fatal(err)
			}
			if aside := a.Node.Damaged(); len(aside) != 2 {
				t.Errorf("kept aside: %+v, want the circle's records and the space's", aside)
			}
			until(t, ctx, "it is told", func() bool { return shardAt(t, ctx, a, space).Damaged != "" })
			if err := a.Node.Sweep(ctx); !errors.Is(err, raftnode.ErrJournalDamaged) {
				t.Errorf("garbage is looked for: %v", err)
			}
			a.Crash()
		}
		if err := a.Start(); err != nil {
			t.Fatal(err)
		}
		if err := a.Node.GiveUpDamaged(); err != nil {
			t.Fatal(err)
		}
		if left, err := filepath.Glob(filepath.Join(a.Dir(), "shards", "*.damaged-*")); len(left)+len(a.Node.Damaged()) > 0 || err != nil {
			t.Errorf("left: %v, %v", left, err)
		}
		together(t, ctx, c, space) // all of it was in the journal by then
	})
}

// Rule: a state that is damaged beyond what the box can restore is not made good with that of the other side, which a
// placement may still name: what only this side had would be gone without a word.
func TestADamagedStateIsNotFetchedFromTheOtherSide(t *testing.T) {
	inCircle(t, []string{"b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		b, space := c.Box("b"), newSpace(t, ctx, c, 1)
		a, err := c.Add(ctx, "a", "a house") // later: its log does not have the beginning
		third, err2 := c.Add(ctx, "c", "c house")
		allWell(t, err, err2)
		waitVoters(t, ctx, c, ident.CircleShard, 3)
		waitVoters(t, ctx, c, space, 3)
		c.Mesh.Partition([]ident.BoxID{b.Key.BoxID()})
		time.Sleep(10 * time.Second)
		allWell(t, b.TakeOver(ctx, a.Key.BoxID(), third.Key.BoxID()))
		until(t, ctx, "b decides alone", func() bool { return shardAt(t, ctx, b, space).Leads })
		mustPut(t, ctx, b, space, "only-b", []byte("1"))
		_, _, err = c.Place(ctx, "a") // so that b answers it
		allWell(t, err, c.Gone(ctx, "b", ""))
		third.Crash()
		a.Stop()
		damageState(t, a, space)
		seconds, err := filepath.Glob(filepath.Join(a.Dir(), "shards", space.String()+"-*"+statedir.DotSecond))
		for _, path := range seconds {
			allWell(t, os.Remove(path))
		}
		allWell(t, err)
		c.Mesh.Heal()
		allWell(t, a.Start())
		time.Sleep(time.Second)
		if said := c.Said.Of("a", "state fetched again"); len(said) > 0 || len(c.Said.Of("a", "shard stops")) == 0 {
			t.Errorf("fetched: %v; want it to wait", said)
		}
	})
}
