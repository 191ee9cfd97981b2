package raftlog

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"redhen/raftnode/storage/vfs"
	"redhen/raftnode/storage/vfs/vfstest"
)

// writeUntilDiskFull submits writes that are never compacted until one waits for room, and
// returns how many there are, with a channel that gets the answers.
func writeUntilDiskFull(t *testing.T, l *Log, size int) (n uint64, results chan error) {
	t.Helper()
	results = make(chan error, 1000)
	for n = 1; n < 1000; n++ {
		l.Submit(Write{Shard: 1, Entries: makeEntries(n, 1, 1, size), HardState: makeHardState(1, 1, 0), Done: func(err error) { results <- err }})
		synctest.Wait()
		if l.IsDiskFull() {
			return n, results
		}
		must(t, <-results)
	}
	t.Fatal("the disk was never full")
	return 0, nil
}

// TestLog_WaitsForFreeSpace guards that a log without room for a segment touches nothing, says
// so, answers nobody, and goes on by itself; and that a crash meanwhile loses nothing
// that was answered.
func TestLog_WaitsForFreeSpace(t *testing.T) {
	for _, size := range []int{300, 10 * pageSize} { // one larger than a segment, too
		synctest.Test(t, func(t *testing.T) {
			d := vfstest.New(1)
			cfg := testConfig(d)
			l := mustOpen(t, cfg)
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- l.Run(ctx) }()
			d.SetCapacity(d.UsedBytes() + 30*pageSize)
			n, results := writeUntilDiskFull(t, l, size)
			time.Sleep(time.Minute)
			if len(results) > 0 || len(ended) > 0 {
				t.Fatalf("%d answers, %d ends while there was no room", len(results), len(ended))
			}
			if last, _ := l.ShardStorage(1).LastIndex(); last != n-1 {
				t.Errorf("last index %d, want %d", last, n-1)
			}
			if first, err := l.ShardStorage(1).Entries(1, 2, 1<<20); err != nil || len(first) != 1 {
				t.Errorf("reading while full: %v", err)
			}
			d.SetCapacity(0)
			time.Sleep(2 * diskFullRetryInterval)
			must(t, <-results)
			if l.IsDiskFull() {
				t.Error("full with room")
			}
			cancel()
			must(t, <-ended)
			d.Restart()
			l = mustOpen(t, cfg)
			if last, _ := l.ShardStorage(1).LastIndex(); last != n {
				t.Errorf("last index %d after a restart, want %d", last, n)
			}
			must(t, l.Close())
		})
	}
}

// TestLog_StopsAndReopensWhileDiskIsFull guards that a box can be stopped, and loses its power,
// while its log waits.
func TestLog_StopsAndReopensWhileDiskIsFull(t *testing.T) {
	for _, crash := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			d := vfstest.New(1)
			cfg := testConfig(d)
			l := mustOpen(t, cfg)
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- l.Run(ctx) }()
			d.SetCapacity(d.UsedBytes() + 30*pageSize)
			n, results := writeUntilDiskFull(t, l, 300)
			if crash {
				d.CutPower()
			}
			cancel()
			err := <-ended
			if writeErr := <-results; !errors.Is(writeErr, ErrStopped) || !crash && (!vfs.IsDiskFull(err) || !vfs.IsDiskFull(writeErr)) {
				t.Errorf("the end: %v; the write that waited: %v", err, writeErr)
			}
			d.SetCapacity(0)
			d.Restart()
			l = mustOpen(t, cfg)
			if last, _ := l.ShardStorage(1).LastIndex(); last != n-1 {
				t.Errorf("last index %d after a restart, want %d", last, n-1)
			}
			must(t, l.Close())
		})
	}
}

// TestLog_SkipsSegmentCreationWithoutFreeSpace guards that where there is known to be no room, none is taken
// from others for a moment.
func TestLog_SkipsSegmentCreationWithoutFreeSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := vfstest.New(1)
		cfg := testConfig(d)
		var free atomic.Int64 // negative: not known
		free.Store(1 << 20)
		cfg.FreeSpace = func() (int64, error) {
			if free.Load() < 0 {
				return 0, fmt.Errorf("not known: %w", syscall.EIO)
			}
			return free.Load(), nil
		}
		l := mustOpen(t, cfg)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- l.Run(ctx) }()
		free.Store(cfg.SegmentBytes - 1)
		_, results := writeUntilDiskFull(t, l, 300)
		before := d.OperationCount()
		time.Sleep(time.Minute)
		if d.OperationCount() != before {
			t.Errorf("%d operations on a full disk", d.OperationCount()-before)
		}
		free.Store(-1) // then trying tells
		time.Sleep(2 * diskFullRetryInterval)
		must(t, <-results)
		cancel()
		must(t, <-ended)
	})
}
