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

// writeUntilDiskFull submits writes, without compacting, until a write has to wait for free space.
// It returns the number of writes submitted and the channel that receives their results.
func writeUntilDiskFull(t *testing.T, l *Log, size int) (n uint64, results chan error) {
	t.Helper()
	results = make(chan error, 1000)
	for n = 1; n < 1000; n++ {
		l.Submit(Write{Shard: 1, Entries: makeEntries(n, 1, 1, size), HardState: makeHardState(1, 1, 0), OnDone: func(err error) { results <- err }})
		synctest.Wait()
		if l.IsDiskFull() {
			return n, results
		}
		must(t, <-results)
	}
	t.Fatal("the disk was never full")
	return 0, nil
}

// TestLog_WaitsForFreeSpace checks that a log without space for a new segment changes nothing,
// reports the full disk and leaves the write pending. The log must continue by itself once there is
// space, and no acknowledged write may be missing after a restart.
func TestLog_WaitsForFreeSpace(t *testing.T) {
	for _, size := range []int{300, 10 * pageSize} { // the second size is larger than a segment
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

// TestLog_StopsAndReopensWhileDiskIsFull checks that the log can be reopened after the box is
// stopped, or loses power, while a write waits for free space.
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

// TestLog_SkipsSegmentCreationWithoutFreeSpace checks that the log does not try to create a segment
// while the disk is known to be too full. An attempt would briefly take the remaining space from
// other users of the disk.
func TestLog_SkipsSegmentCreationWithoutFreeSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := vfstest.New(1)
		cfg := testConfig(d)
		var free atomic.Int64 // a negative value means that the free space is unknown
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
		free.Store(-1) // with unknown free space, the log tries to create the segment
		time.Sleep(2 * diskFullRetryInterval)
		must(t, <-results)
		cancel()
		must(t, <-ended)
	})
}
