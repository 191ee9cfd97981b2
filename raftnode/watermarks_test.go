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
	"redhen/provision/testtier"
	"redhen/provision/wire"
	"redhen/raftnode/raftnodetest"
)

func requireNoErrors(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// hasWatermarkField reports whether the heartbeat in a frame has a field that format level 1 does
// not know.
func hasWatermarkField(frame []byte) bool {
	var f map[uint64]any
	_ = wire.Unmarshal(frame, &f) // a frame that does not decode has no heartbeat
	beat, _ := f[3].(map[any]any)
	for key := range beat {
		if key.(uint64) > 5 {
			return true
		}
	}
	return false
}

func TestHeartbeat_ReportsSizesOnlyOnChangeAtLevel2(t *testing.T) {
	withCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		var reports atomic.Int64
		var dropReports atomic.Bool
		c.Network.SetFrameFilter(func(_, _ ident.BoxID, frame []byte) bool {
			return !hasWatermarkField(frame) || reports.Add(1) > 0 && !dropReports.Load()
		})
		a, b := c.Box("a"), c.Box("b")
		a.SetFreeSpace(1 << 30)
		space, err := a.CreateSpaceWithCopies(ctx, "files", 1) // b has no replica and relies on a's reports
		requireNoErrors(t, err)
		waitForVoterCount(t, ctx, c, space, 1)
		requireNoErrors(t, a.AnnounceSupportedFormatLevel(ctx, 2), b.AnnounceSupportedFormatLevel(ctx, 2)) // c is at level 1, so a and b may still be downgraded
		mustPut(t, ctx, a, space, "small", patternBytes(10))
		time.Sleep(70 * time.Second)
		if _, err := os.Stat(filepath.Join(a.Dir(), "shards", "counts")); reports.Load() != 0 || !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("at level 1: %d told, file: %v", reports.Load(), err)
		}
		checkUsageConverges := func(when string, want int64) {
			t.Helper()
			time.Sleep(15 * time.Second)
			if got := b.Node.UserQuotas()[a.KeeperAccountID].UsedBytes; got != want {
				t.Errorf("%s: %d bytes are known of, want %d", when, got, want)
			}
			reports.Store(0)
			a.SetFreeSpace(1<<30 - want) // other programs use the disk too
			if time.Sleep(10 * time.Second); reports.Load() != 0 {
				t.Errorf("%s: %d idle beats have grown", when, reports.Load())
			}
		}
		requireNoErrors(t, c.RaiseFormatLevel(ctx, 2))
		checkUsageConverges("at level 2", 10)
		dropReports.Store(true)
		mustPut(t, ctx, a, space, "small", patternBytes(1<<20)) // the older version still counts
		time.Sleep(3 * time.Second)
		dropReports.Store(false)
		checkUsageConverges("after lost beats", 10+1<<20)
		b.Crash()
		requireNoErrors(t, b.Start())
		checkUsageConverges("after a restart", 10+1<<20)
	})
}

func TestWatermark_DetectsDiskRollback(t *testing.T) {
	testtier.LongOnly(t)
	for _, age := range []string{"lacks files", "lacks the level", "lacks the space"} {
		t.Run(age, func(t *testing.T) {
			withCircle(t, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
				a, b, friend := c.Box("a"), c.Box("b"), c.Box("c")
				waitForVoterCount(t, ctx, c, ident.CircleShard, 3)
				var restoreDisk func() error
				copyIf := func(when string) {
					if time.Sleep(5 * time.Second); when == age {
						b.Stop()
						back, err := b.SnapshotDisk()
						requireNoErrors(t, err, b.Start())
						restoreDisk = back
					}
				}
				copyIf("lacks the space")
				space := createSpace(t, ctx, c, 3)
				copyIf("lacks the level")
				requireNoErrors(t, c.RaiseFormatLevel(ctx, 2))
				copyIf("lacks files")
				mustPut(t, ctx, a, space, "new", patternBytes(10))
				time.Sleep(70 * time.Second)
				had := shardStatusAt(t, ctx, b, space).AppliedIndex
				for _, box := range c.AllBoxes() {
					box.CutPower()
				}
				requireNoErrors(t, restoreDisk(), b.Start(), friend.Start())
				time.Sleep(30 * time.Second)
				got := b.Node.DiskRollbacks()
				if len(got) == 0 {
					t.Fatal("not noticed")
				}
				if f := got[len(got)-1]; f.Shard != space || f.LastKnownCommit.Index != had || f.LogEndAtStart.Index >= had || f.ReportedBy != friend.BoxKey.BoxID() {
					t.Errorf("got %+v, want the space up to %d", got, had)
				}
				b.Stop()
				requireNoErrors(t, b.Start(), a.Start())
				checkNoRollbackReported(t, c, "it has caught up")
			})
		})
	}
}

// checkNoRollbackReported checks for ten seconds that no running box reports a rollback of its
// disk.
func checkNoRollbackReported(t *testing.T, c *raftnodetest.Circle, when string) {
	t.Helper()
	for range 10 {
		time.Sleep(time.Second)
		for _, b := range c.RunningBoxes() {
			if got := b.Node.DiskRollbacks(); got != nil {
				t.Fatalf("%s: %s forgot %+v", when, b.Name, got)
			}
		}
	}
}

func TestWatermark_NoFalseRollbackReports(t *testing.T) {
	cfg := raftnodetest.Config{RetainedLogEntries: 2, CompactionThreshold: 4}
	withCircleConfig(t, cfg, []string{"a", "b", "c"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		a, b, space := c.Box("a"), c.Box("b"), createSpace(t, ctx, c, 3)
		requireNoErrors(t, c.RaiseFormatLevel(ctx, 2))
		a.Stop() // a's cached snapshot would prevent log compaction
		requireNoErrors(t, a.Start())
		c.Logs.Reset()
		n := 0
		write := func(files int) {
			for range files {
				n++
				mustPut(t, ctx, a, space, fmt.Sprint(n), patternBytes(n))
				time.Sleep(700 * time.Millisecond)
			}
		}
		for i, down := range []func(){b.Stop, b.Crash, b.CutPower, b.CutPower} {
			write(4)
			down()
			write(4 * i) // enough entries that b needs a snapshot
			requireNoErrors(t, b.Start())
			checkNoRollbackReported(t, c, fmt.Sprint("start ", i))
		}
		if len(c.Logs.Find("", "sending snapshot")) == 0 {
			t.Error("no snapshot was sent")
		}
		b.CutPower()
		c.Box("c").CutPower()
		time.Sleep(10 * time.Second)
		requireNoErrors(t, c.TakeOver(ctx, "a"))
		write(4)
		requireNoErrors(t, b.Start())
		time.Sleep(10 * time.Second)
		requireNoErrors(t, c.Rejoin(ctx, "b"))
		checkNoRollbackReported(t, c, "home in a new era")
		for _, box := range c.RunningBoxes() {
			box.CutPower()
			requireNoErrors(t, box.Start())
			checkNoRollbackReported(t, c, "a start in the new era")
		}
	})
}

func TestWatermark_MergeIsNotReportedAsRollback(t *testing.T) {
	upgrade := func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		requireNoErrors(t, c.RaiseFormatLevel(ctx, 2))
		time.Sleep(5 * time.Second)
	}
	withSplitBrainAfter(t, upgrade, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, _ ident.ShardID) {
		requireNoErrors(t, c.MergeBoxAfterTakeover(ctx, "a"))
		checkNoRollbackReported(t, c, "home")
	})
}
