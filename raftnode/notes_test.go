package raftnode_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/provision/testtier"
	"redhen/raftnode"
	"redhen/raftnode/raftnodetest"
)

// overwrite gives files beside the states another content, and leaves them no spare.
func overwrite(t *testing.T, b *raftnodetest.Box, pattern string, content []byte) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(b.Dir(), statedir.Shards, pattern))
	for _, f := range files {
		if err := atomicfile.Replace(f, content); err != nil {
			t.Fatal(err)
		}
	}
}

func startAgain(t *testing.T, b *raftnodetest.Box) {
	t.Helper()
	if err := b.Start(); err != nil {
		t.Fatal(err)
	}
}

// stride is the distance between the steps after which the power goes.
func stride() int {
	if !testtier.Long {
		return 4
	}
	return 1
}

// The power cut in a takeover takes its note along: it is finished if the state has it, and else can be asked for again.
func TestATakeoverOutlivesItsNote(t *testing.T) {
	for steps, all := 0, 1; steps < all; steps += stride() {
		t.Run(fmt.Sprint(steps), func(t *testing.T) {
			inCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
				waitVoters(t, ctx, c, ident.CircleShard, 2)
				a, lost := c.Box("a"), c.Box("b").Key.BoxID()
				space := newSpace(t, ctx, c, 2)
				mustPut(t, ctx, a, space, "x", pattern(100))
				c.Box("b").Crash()
				time.Sleep(10 * time.Second)
				var err error
				if all, err = a.Node.InterruptTakeover(ctx, []ident.BoxID{lost}, a.SignTakeover(lost), steps); err != nil {
					t.Fatal(err)
				}
				a.Crash()
				overwrite(t, a, "*"+statedir.DotEra, nil)
				startAgain(t, a)
				if time.Sleep(10 * time.Second); era(t, a, ident.CircleShard) == 0 {
					if err := a.TakeOver(ctx, lost); err != nil {
						t.Fatal(err)
					}
				}
				waitVoters(t, ctx, c, ident.CircleShard, 1)
				waitVoters(t, ctx, c, space, 1)
				mustGet(t, ctx, a, space, "x", pattern(100))
			})
		})
	}
}

// The power cut while a box gives way takes the note along, or what it had fetched: it starts, and gives way again.
func TestGivingWayOutlivesItsNote(t *testing.T) {
	for steps, all := 0, 1; steps < all; steps += stride() {
		t.Run(fmt.Sprint(steps), func(t *testing.T) {
			inTwoBranches(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
				a := c.Box("a")
				a.Before = func(cfg raftnode.Config) (err error) {
					a.Before = nil
					all, err = raftnode.InterruptMerge(cfg, steps)
					overwrite(t, a, []string{statedir.Way, "*" + statedir.DotTheirs}[steps%2], []byte("nonsense"))
					return err
				}
				if err := c.MergeInto(ctx, "a"); err != nil {
					t.Fatal(err)
				}
				if time.Sleep(10 * time.Second); len(shardAt(t, ctx, a, ident.CircleShard).Members) < 2 {
					if err := c.MergeInto(ctx, "a"); err != nil {
						t.Fatal(err)
					}
				}
				together(t, ctx, c, space)
			})
		})
	}
}

func TestAnOldNoteOfTheWayPutsNothingAside(t *testing.T) {
	inTwoBranches(t, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a := c.Box("a")
		path := filepath.Join(a.Dir(), statedir.Shards, statedir.Way)
		var note []byte
		a.Before = func(raftnode.Config) (err error) {
			a.Before = nil
			note, err = os.ReadFile(path)
			return err
		}
		if err := c.MergeInto(ctx, "a"); err != nil {
			t.Fatal(err)
		}
		together(t, ctx, c, space)
		a.Stop()
		if err := errors.Join(atomicfile.Keep(path, note), a.Start()); err != nil {
			t.Fatal(err)
		}
		if aside := branchesAt(t, a); len(aside) > 0 {
			t.Errorf("put aside: %q", aside)
		}
	})
}

func TestTheUsedNumberIsThatOfTheState(t *testing.T) {
	inCircle(t, []string{"a"}, func(t *testing.T, _ context.Context, c *raftnodetest.Circle) {
		a, name := c.Box("a"), ident.CircleShard.String()+statedir.DotUsed
		for _, wrong := range [][]byte{nil, {0, 0, 0, 0, 0, 0, 0, 0}, {0, 16, 0, 0, 0, 0, 0, 1}} {
			a.Stop()
			overwrite(t, a, name, wrong)
			startAgain(t, a)
			if got, err := os.ReadFile(filepath.Join(a.Dir(), statedir.Shards, name)); !bytes.Equal(got, []byte{7: 1}) {
				t.Errorf("%x became %x, %v; want 1", wrong, got, err)
			}
		}
	})
}
