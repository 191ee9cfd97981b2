package raftlog

import (
	"context"
	"errors"
	"slices"
	"sync"
	"syscall"
	"testing"

	"redhen/provision/ident"
	"redhen/raftnode/storage/vfs"
	"redhen/raftnode/storage/vfs/vfstest"
)

// TestRun_StopsPermanentlyAfterIOError checks that the log never retries a failed write or sync.
// The log stops using the disk, reports the cause to every writer, and works again only after a new
// Open.
func TestRun_StopsPermanentlyAfterIOError(t *testing.T) {
	for n, failure := range []error{syscall.EIO, syscall.ENOSPC} {
		d := vfstest.New(1)
		cfg := testConfig(d)
		l := mustOpen(t, cfg)
		ended := make(chan error, 1)
		go func() { ended <- l.Run(t.Context()) }()
		must(t, submitAndWait(l, Write{Shard: 1, Entries: makeEntries(1, 1, 1, 9)}))
		d.FailAtOperation(1+n, failure) // fails the write in the first round and the sync in the second
		err := submitAndWait(l, Write{Shard: 1, Entries: makeEntries(2, 1, 1, 9)})
		if !errors.Is(err, ErrStopped) || !errors.Is(err, failure) || vfs.IsDiskFull(err) != (failure == syscall.ENOSPC) {
			t.Errorf("%v: %v", failure, err)
		}
		if err := <-ended; !errors.Is(err, failure) {
			t.Errorf("run: %v", err)
		}
		before := d.OperationCount()
		if err := submitAndWait(l, Write{Shard: 2, Entries: makeEntries(1, 1, 1, 9)}); !errors.Is(err, failure) {
			t.Errorf("later write: %v", err)
		}
		if last, _ := l.ShardStorage(1).LastIndex(); last != 1 || d.OperationCount() != before {
			t.Errorf("last index %d, %d operations after the failure", last, d.OperationCount()-before)
		}
		l = mustOpen(t, cfg)
		must(t, l.Close())
	}
}

// TestClose_FailsQueuedWrites checks that Close fails the queued writes, so that no writer waits
// forever.
func TestClose_FailsQueuedWrites(t *testing.T) {
	l := mustOpen(t, testConfig(vfstest.New(1)))
	var got error
	l.Submit(Write{Shard: 1, HardState: makeHardState(1, 1, 0), OnDone: func(err error) { got = err }})
	must(t, l.Close())
	if !errors.Is(got, ErrStopped) {
		t.Errorf("queued write: %v", got)
	}
}

// TestRun_FlushesQueueOnCleanStop checks that writes submitted before a clean stop are durable.
func TestRun_FlushesQueueOnCleanStop(t *testing.T) {
	cfg := testConfig(vfstest.New(1))
	l := mustOpen(t, cfg)
	var got error = errors.New("not answered")
	l.Submit(Write{Shard: 1, Entries: makeEntries(1, 3, 1, 9), OnDone: func(err error) { got = err }})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	must(t, l.Run(ctx))
	must(t, got)
	l = mustOpen(t, cfg)
	assertContentsEqual(t, readShardContents(t, l.ShardStorage(1)), shardContents{FirstIndex: 1, Entries: makeEntries(1, 3, 1, 9)})
	must(t, l.Close())
}

// TestLog_ConcurrentShards writes, reads, compacts and deletes several shards concurrently, across
// many rotations.
func TestLog_ConcurrentShards(t *testing.T) {
	cfg := testConfig(vfstest.New(1))
	l := mustOpen(t, cfg)
	stop := startLog(t, l)
	var wg sync.WaitGroup
	for id := ident.ShardID(1); id <= 8; id++ {
		wg.Go(func() { exerciseShard(t, l, id) })
	}
	wg.Wait()
	want := modelFromLog(t, l)
	stop()
	l = mustOpen(t, cfg)
	must(t, want.checkMatches(l))
	must(t, l.Close())
}

// exerciseShard writes, reads and compacts one shard in a loop and checks the results.
func exerciseShard(t *testing.T, l *Log, id ident.ShardID) {
	s := l.ShardStorage(id)
	for i := uint64(1); i < 150; i++ {
		if err := submitAndWait(l, Write{Shard: id, Entries: makeEntries(i, 2, i, 100), HardState: makeHardState(i, 0, i)}); err != nil {
			t.Errorf("shard %v: %v", id, err)
			return
		}
		if last, _ := s.LastIndex(); last != i+1 {
			t.Errorf("shard %v: last index %d right after Done, want %d", id, last, i+1)
		}
		first, _ := s.FirstIndex()
		if es, err := s.Entries(first, i+2, 1<<20); err != nil || uint64(len(es)) != i+2-first {
			t.Errorf("shard %v: %d entries, %v", id, len(es), err)
		}
		if i%10 == 0 && id > 2 {
			if err := l.Compact(id, i-uint64(id)); err != nil {
				t.Errorf("compact: %v", err)
			}
		}
	}
	if id == 8 {
		l.DeleteShard(id) // later writes to the shard are ordered after the deletion
		if err := submitAndWait(l, Write{Shard: id, Entries: makeEntries(1, 1, 1, 1)}); err != nil {
			t.Errorf("after forget: %v", err)
		}
	}
}

// TestLog_CompletesWritesInOrder checks that writes complete in the order in which they were
// submitted.
func TestLog_CompletesWritesInOrder(t *testing.T) {
	l := mustOpen(t, testConfig(vfstest.New(1)))
	var got []int
	for i := range 100 {
		l.Submit(Write{Shard: ident.ShardID(1 + i%3), Entries: makeEntries(1+uint64(i/3), 1, 1, 2000), OnDone: func(error) { got = append(got, i) }})
	}
	stop := startLog(t, l)
	stop()
	if len(got) != 100 || !slices.IsSorted(got) {
		t.Errorf("answers %v", got)
	}
}
