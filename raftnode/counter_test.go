package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/raftnodetest"
)

func allWell(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// hasTally reports whether the beat in a frame has a field that level 1 does not know.
func hasTally(frame []byte) bool {
	var f map[uint64]any
	_ = wire.Unmarshal(frame, &f) // then it has no beat
	beat, _ := f[3].(map[any]any)
	for key := range beat {
		if key.(uint64) > 5 {
			return true
		}
	}
	return false
}

func TestSizesAreToldAtLevelTwoAndOnlyWhenTheyAreNews(t *testing.T) {
	inCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		var told atomic.Int64
		var lose atomic.Bool
		c.Mesh.SetFilter(func(_, _ ident.BoxID, frame []byte) bool {
			return !hasTally(frame) || told.Add(1) > 0 && !lose.Load()
		})
		a, b := c.Box("a"), c.Box("b")
		a.SetRoom(1 << 30)
		space, err := a.NewSpaceOf(ctx, "files", 1) // b knows of it what it is told
		allWell(t, err)
		waitVoters(t, ctx, c, space, 1)
		allWell(t, a.Reads(ctx, 2), b.Reads(ctx, 2)) // they may still go back
		mustPut(t, ctx, a, space, "small", pattern(10))
		time.Sleep(70 * time.Second)
		if _, err := os.Stat(filepath.Join(a.Dir(), "shards", "counts")); told.Load() != 0 || !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("at level 1: %d told, file: %v", told.Load(), err)
		}
		settles := func(when string, want int64) {
			t.Helper()
			time.Sleep(15 * time.Second)
			if got := b.Node.Allowances()[a.Account].Takes; got != want {
				t.Errorf("%s: %d bytes are known of, want %d", when, got, want)
			}
			told.Store(0)
			a.SetRoom(1<<30 - want) // other programs use the disk, too
			if time.Sleep(10 * time.Second); told.Load() != 0 {
				t.Errorf("%s: %d idle beats have grown", when, told.Load())
			}
		}
		allWell(t, c.Rise(ctx, 2))
		settles("at level 2", 10)
		lose.Store(true)
		mustPut(t, ctx, a, space, "small", pattern(1<<20)) // the older version counts
		time.Sleep(3 * time.Second)
		lose.Store(false)
		settles("after lost beats", 10+1<<20)
		b.Crash()
		allWell(t, b.Start())
		settles("after a restart", 10+1<<20)
	})
}

func TestAnOldCopyOfACardIsNoticed(t *testing.T) {
	for _, age := range []string{"lacks files", "lacks the level", "lacks the space"} {
		t.Run(age, func(t *testing.T) {
			inCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
				a, b, friend := c.Box("a"), c.Box("b"), c.Box("c")
				waitVoters(t, ctx, c, ident.CircleShard, 3)
				var putBack func() error
				copyIf := func(when string) {
					if time.Sleep(5 * time.Second); when == age {
						b.Stop()
						back, err := b.CopyCard()
						allWell(t, err, b.Start())
						putBack = back
					}
				}
				copyIf("lacks the space")
				space := newSpace(t, ctx, c, 3)
				copyIf("lacks the level")
				allWell(t, c.Rise(ctx, 2))
				copyIf("lacks files")
				mustPut(t, ctx, a, space, "new", pattern(10))
				time.Sleep(70 * time.Second)
				had := shardAt(t, ctx, b, space).Applied
				for _, box := range c.All() {
					box.CutPower()
				}
				allWell(t, putBack(), b.Start(), friend.Start())
				time.Sleep(30 * time.Second)
				got := b.Node.Forgot()
				if len(got) == 0 {
					t.Fatal("not noticed")
				}
				if f := got[len(got)-1]; f.Shard != space || f.Had.Index != had || f.Found.Index >= had || f.By != friend.Key.BoxID() {
					t.Errorf("got %+v, want the space up to %d", got, had)
				}
				b.Stop()
				allWell(t, b.Start(), a.Start())
				nobodyForgot(t, c, "it has caught up")
			})
		})
	}
}

func nobodyForgot(t *testing.T, c *raftnodetest.Circle, when string) {
	t.Helper()
	for range 10 {
		time.Sleep(time.Second)
		for _, b := range c.Up() {
			if got := b.Node.Forgot(); got != nil {
				t.Fatalf("%s: %s forgot %+v", when, b.Name, got)
			}
		}
	}
}

func TestAnHonestDiskIsNotSaidToForget(t *testing.T) {
	cfg := raftnodetest.Config{KeepEntries: 2, CutEntries: 4}
	inCircleOf(t, cfg, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		a, b, space := c.Box("a"), c.Box("b"), newSpace(t, ctx, c, 3)
		allWell(t, c.Rise(ctx, 2))
		a.Stop() // the snapshot that it holds would keep its log from being cut
		allWell(t, a.Start())
		c.Said.Forget()
		n := 0
		write := func(files int) {
			for range files {
				n++
				mustPut(t, ctx, a, space, fmt.Sprint(n), pattern(n))
				time.Sleep(700 * time.Millisecond)
			}
		}
		for i, down := range []func(){b.Stop, b.Crash, b.CutPower, b.CutPower} {
			write(4)
			down()
			write(4 * i) // so many come as a snapshot
			allWell(t, b.Start())
			nobodyForgot(t, c, fmt.Sprint("start ", i))
		}
		if len(c.Said.Of("", "sending snapshot")) == 0 {
			t.Error("no snapshot was sent")
		}
		b.CutPower()
		c.Box("c").CutPower()
		time.Sleep(10 * time.Second)
		allWell(t, c.TakeOver(ctx, "a"))
		write(4)
		allWell(t, b.Start())
		time.Sleep(10 * time.Second)
		allWell(t, c.Home(ctx, "b"))
		nobodyForgot(t, c, "home in a new era")
		for _, box := range c.Up() {
			box.CutPower()
			allWell(t, box.Start())
			nobodyForgot(t, c, "a start in the new era")
		}
	})
}

func TestABranchThatGivesWayHasNotForgotten(t *testing.T) {
	rise := func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		allWell(t, c.Rise(ctx, 2))
		time.Sleep(5 * time.Second)
	}
	inTwoBranchesAfter(t, rise, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, _ ident.ShardID) {
		allWell(t, c.MergeInto(ctx, "a"))
		nobodyForgot(t, c, "home")
	})
}
