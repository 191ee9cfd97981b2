package raftlog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/testing/protocmp"

	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/storage/vfs"
	"redhen/raftnode/storage/vfs/vfstest"
)

// testConfig returns a Config with segments of six pages and a small cache, so that rotations and
// cache evictions happen often.
func testConfig(fs vfs.FS) Config {
	return Config{FS: fs, Dir: "state/raftlog", SegmentBytes: 6 * pageSize, CacheBytesPerShard: 600, Rand: rand.NewChaCha8([32]byte{1})}
}

func mustOpen(t testing.TB, cfg Config) *Log {
	t.Helper()
	l, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// startLog runs the log in a goroutine. The returned function stops the log cleanly.
func startLog(t testing.TB, l *Log) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- l.Run(ctx) }()
	stop = func() {
		t.Helper()
		cancel()
		if err := <-ended; err != nil {
			t.Fatalf("run: %v", err)
		}
	}
	return stop
}

// submitAndWait submits the writes in order, waits for their results and returns the joined errors.
func submitAndWait(l *Log, ws ...Write) error {
	errs := make(chan error, len(ws))
	for _, w := range ws {
		w.OnDone = func(err error) { errs <- err }
		l.Submit(w)
	}
	var all []error
	for range ws {
		all = append(all, <-errs)
	}
	return errors.Join(all...)
}

var must = testkit.Must

// makeEntries returns n entries of the given term, starting at index first, with size bytes of data
// each.
func makeEntries(first, n, term uint64, size int) []*raftpb.Entry {
	var es []*raftpb.Entry
	for i := first; i < first+n; i++ {
		var data []byte // the entries that Raft itself creates have no data
		if size > 0 {
			data = bytes.Repeat(fmt.Appendf(nil, "%d.%d ", term, i), 1+size/4)[:size]
		}
		es = append(es, &raftpb.Entry{Index: new(i), Term: new(term), Type: raftpb.EntryNormal.Enum(), Data: data})
	}
	return es
}

func makeHardState(term, vote, commit uint64) *raftpb.HardState {
	return &raftpb.HardState{Term: &term, Vote: &vote, Commit: &commit}
}

// shardContents is everything that can be read from one shard's Storage.
type shardContents struct {
	HardState  *raftpb.HardState
	FirstIndex uint64
	BaseTerm   uint64 // term of the entry before FirstIndex
	Entries    []*raftpb.Entry
}

func readShardContents(t testing.TB, s *Storage) shardContents {
	t.Helper()
	var c shardContents
	var err error
	if c.HardState, _, err = s.InitialState(); err != nil {
		t.Fatal(err)
	}
	c.FirstIndex, _ = s.FirstIndex()
	last, _ := s.LastIndex()
	if c.BaseTerm, err = s.Term(c.FirstIndex - 1); err != nil {
		t.Fatal(err)
	}
	if last < c.FirstIndex {
		return c
	}
	if c.Entries, err = s.Entries(c.FirstIndex, last+1, 1<<40); err != nil {
		t.Fatal(err)
	}
	for _, e := range c.Entries {
		if term, err := s.Term(e.GetIndex()); err != nil || term != e.GetTerm() {
			t.Fatalf("term of %d: %d, %v", e.GetIndex(), term, err)
		}
	}
	return c
}

func assertContentsEqual(t testing.TB, got, want shardContents) {
	t.Helper()
	if d := cmp.Diff(want, got, protocmp.Transform()); d != "" {
		t.Fatalf("want (-), got (+):\n%s", d)
	}
}

// TestStorage_Conformance is the conformance suite for raft.Storage. It reads entries from the
// cache, from the files, and after reopening the log.
func TestStorage_Conformance(t *testing.T) {
	for _, cache := range []int{1, 1 << 20} {
		cfg := testConfig(vfstest.New(1))
		cfg.CacheBytesPerShard = cache
		l := mustOpen(t, cfg)
		stop := startLog(t, l)
		s := l.ShardStorage(7)
		checkEmptyStorage(t, s)
		must(t, submitAndWait(l,
			Write{Shard: 7, Entries: makeEntries(1, 10, 1, 100), HardState: makeHardState(1, 2, 0)},
			Write{Shard: 9, Entries: makeEntries(1, 3, 5, 10)},
			Write{Shard: 7, Entries: makeEntries(8, 5, 3, 100), HardState: makeHardState(3, 0, 4)}, // replaces entries 8 to 10
		))
		must(t, l.Compact(7, 4))
		checkFilledStorage(t, s)
		stop()
		l = mustOpen(t, cfg)
		must(t, l.Compact(7, 4)) // the restart may have undone the compaction
		checkFilledStorage(t, l.ShardStorage(7))
		if got := l.Shards(); !slices.Equal(got, []ident.ShardID{7, 9}) {
			t.Errorf("shards %v", got)
		}
		must(t, l.Close())
	}
}

func checkEmptyStorage(t *testing.T, s *Storage) {
	t.Helper()
	assertContentsEqual(t, readShardContents(t, s), shardContents{FirstIndex: 1})
	_, cs, err := s.InitialState()
	if cs == nil || err != nil {
		t.Errorf("conf state of an empty log: %v, %v", cs, err)
	}
	if _, err := s.Entries(1, 2, 0); err != raft.ErrUnavailable {
		t.Errorf("entries of an empty log: %v", err)
	}
	if _, err := s.Snapshot(); err != raft.ErrSnapshotTemporarilyUnavailable {
		t.Errorf("snapshot without snapshotter: %v", err)
	}
}

func checkFilledStorage(t *testing.T, s *Storage) {
	t.Helper()
	assertContentsEqual(t, readShardContents(t, s), shardContents{
		HardState: makeHardState(3, 0, 4), FirstIndex: 5, BaseTerm: 1,
		Entries: append(makeEntries(5, 3, 1, 100), makeEntries(8, 5, 3, 100)...),
	})
	for _, c := range []struct {
		lo, hi, max uint64
		want        int
		err         error
	}{
		{4, 6, 1000, 0, raft.ErrCompacted}, {5, 13, 0, 1, nil}, {5, 13, 250, 2, nil}, {6, 8, 1 << 30, 2, nil},
		{12, 14, 1000, 0, raft.ErrUnavailable},
	} {
		es, err := s.Entries(c.lo, c.hi, c.max)
		if len(es) != c.want || err != c.err {
			t.Errorf("entries [%d, %d) to %d bytes: %d, %v", c.lo, c.hi, c.max, len(es), err)
		}
	}
	for i, want := range map[uint64]error{3: raft.ErrCompacted, 4: nil, 12: nil, 13: raft.ErrUnavailable} {
		if _, err := s.Term(i); err != want {
			t.Errorf("term of %d: %v", i, err)
		}
	}
}

func TestStorage_ConfStateAndSnapshotFunc(t *testing.T) {
	l := mustOpen(t, testConfig(vfstest.New(1)))
	defer l.Close()
	s := l.ShardStorage(7)
	s.SetConfState(&raftpb.ConfState{Voters: []uint64{1, 2}})
	if _, cs, _ := s.InitialState(); !slices.Equal(cs.Voters, []uint64{1, 2}) {
		t.Errorf("conf state: %v", cs)
	}
	s.SetSnapshotFunc(func() (*raftpb.Snapshot, error) {
		s.FirstIndex() // would deadlock if Snapshot held the log's write lock during this callback
		return &raftpb.Snapshot{Data: []byte("x")}, nil
	})
	if snap, err := s.Snapshot(); string(snap.GetData()) != "x" || err != nil {
		t.Errorf("snapshot: %v, %v", snap, err)
	}
}

func TestLog_SnapshotDropsAllEntries(t *testing.T) {
	cfg := testConfig(vfstest.New(1))
	l := mustOpen(t, cfg)
	stop := startLog(t, l)
	must(t, submitAndWait(l, Write{Shard: 7, Entries: makeEntries(1, 10, 1, 50), HardState: makeHardState(1, 1, 1)},
		Write{Shard: 7, Snapshot: &raftpb.SnapshotMetadata{Index: new(uint64(100)), Term: new(uint64(6))},
			Entries: makeEntries(99, 4, 6, 5), HardState: makeHardState(6, 0, 100)}))
	want := shardContents{HardState: makeHardState(6, 0, 100), FirstIndex: 101, BaseTerm: 6, Entries: makeEntries(101, 2, 6, 5)}
	assertContentsEqual(t, readShardContents(t, l.ShardStorage(7)), want)
	stop()
	l = mustOpen(t, cfg)
	assertContentsEqual(t, readShardContents(t, l.ShardStorage(7)), want)
	must(t, l.Close())
}

func TestLog_DeleteShard(t *testing.T) {
	cfg := testConfig(vfstest.New(1))
	l := mustOpen(t, cfg)
	stop := startLog(t, l)
	must(t, submitAndWait(l, Write{Shard: 7, Entries: makeEntries(1, 10, 1, 50), HardState: makeHardState(1, 1, 1)}, Write{Shard: 8, HardState: makeHardState(2, 0, 0)}))
	l.DeleteShard(7)
	must(t, submitAndWait(l, Write{Shard: 7, DeleteShard: true}))
	assertContentsEqual(t, readShardContents(t, l.ShardStorage(7)), shardContents{FirstIndex: 1})
	must(t, submitAndWait(l, Write{Shard: 7, DeleteShard: true, Entries: makeEntries(1, 1, 4, 9)}))
	stop()
	l = mustOpen(t, cfg)
	assertContentsEqual(t, readShardContents(t, l.ShardStorage(7)), shardContents{FirstIndex: 1, Entries: makeEntries(1, 1, 4, 9)})
	stop = startLog(t, l)
	must(t, submitAndWait(l, Write{Shard: 7, DeleteShard: true}))
	stop()
	l = mustOpen(t, cfg)
	if got := l.Shards(); !slices.Equal(got, []ident.ShardID{8}) {
		t.Errorf("shards %v", got)
	}
	must(t, l.Close())
}

// TestLog_RejectsInvalidWrite checks that an invalid write is rejected entirely and does not affect
// other writes.
func TestLog_RejectsInvalidWrite(t *testing.T) {
	l := mustOpen(t, testConfig(vfstest.New(1)))
	stop := startLog(t, l)
	defer stop()
	gap := makeEntries(1, 3, 1, 5)
	gap[2].Index = new(uint64(4))
	for _, w := range []Write{
		{Shard: 0, HardState: makeHardState(1, 1, 0)},
		{Shard: 7, Entries: makeEntries(2, 1, 1, 5)},
		{Shard: 7, Entries: gap},
		{Shard: 7, Entries: makeEntries(0, 2, 1, 5)},
	} {
		if err := submitAndWait(l, w); !errors.Is(err, ErrInvalidWrite) {
			t.Errorf("%v: %v", w, err)
		}
	}
	if err := l.Compact(7, 1); !errors.Is(err, ErrInvalidWrite) {
		t.Errorf("compact beyond the end: %v", err)
	}
	must(t, submitAndWait(l, Write{Shard: 7, Entries: makeEntries(1, 2, 1, 5)}))
	assertContentsEqual(t, readShardContents(t, l.ShardStorage(7)), shardContents{FirstIndex: 1, Entries: makeEntries(1, 2, 1, 5)})
}

// TestLog_SyncsOncePerBatch checks the minimum cost of a batch: one write and one sync for any
// number of shards. A write that only raises the commit index must cost neither.
func TestLog_SyncsOncePerBatch(t *testing.T) {
	d := vfstest.New(1)
	cfg := testConfig(d)
	cfg.SegmentBytes = 1 << 20
	l := mustOpen(t, cfg)
	before := d.Stats()
	var ws []Write
	for shard := range ident.ShardID(16) {
		ws = append(ws, Write{Shard: shard + 1, Entries: makeEntries(1, 1, 1, 256), HardState: makeHardState(1, 1, 0)})
	}
	for _, w := range ws {
		l.Submit(w)
	}
	stop := startLog(t, l)
	must(t, submitAndWait(l, Write{Shard: 1, HardState: makeHardState(1, 1, 1)}))
	after := d.Stats()
	if after.SyncCount-before.SyncCount != 1 || after.WriteCount-before.WriteCount != 1 || after.BytesWritten-before.BytesWritten != 2*pageSize {
		t.Errorf("16 shards in one batch: %+v, before %+v", after, before)
	}
	stop()
	l = mustOpen(t, cfg)
	if h, _, _ := l.ShardStorage(1).InitialState(); h.GetCommit() != 1 {
		t.Errorf("commit index after a clean stop: %v", h)
	}
	must(t, l.Close())
}

func TestStorage_RaiseCommitIndex(t *testing.T) {
	l := mustOpen(t, testConfig(vfstest.New(1)))
	stop := startLog(t, l)
	defer stop()
	must(t, submitAndWait(l, Write{Shard: 7, Entries: makeEntries(1, 5, 1, 5), HardState: makeHardState(1, 1, 2)}))
	for set, want := range []uint64{2, 2, 2, 3, 4, 5, 5, 5} {
		l.ShardStorage(7).RaiseCommitIndex(uint64(set))
		if h, _, _ := l.ShardStorage(7).InitialState(); h.GetCommit() != want {
			t.Errorf("set %d: commit %d, want %d", set, h.GetCommit(), want)
		}
	}
}

func TestLog_RejectsWritesAfterStop(t *testing.T) {
	l := mustOpen(t, testConfig(vfstest.New(1)))
	stop := startLog(t, l)
	stop()
	if err := submitAndWait(l, Write{Shard: 7, HardState: makeHardState(1, 1, 1)}); !errors.Is(err, ErrStopped) {
		t.Errorf("write to a stopped log: %v", err)
	}
}

func TestOpen_ValidatesConfigAndUsesOSFiles(t *testing.T) {
	for _, c := range []Config{{}, {Dir: "x", SegmentBytes: 5000}, {Dir: "x", SegmentBytes: pageSize}} {
		if _, err := Open(c); err == nil {
			t.Errorf("%+v: opened", c)
		}
	}
	cfg := testConfig(vfs.OS{})
	cfg.Dir = t.TempDir() + "/a/b"
	l := mustOpen(t, cfg)
	stop := startLog(t, l)
	must(t, submitAndWait(l, Write{Shard: 7, Entries: makeEntries(1, 500, 1, 100)}))
	stop()
	l = mustOpen(t, cfg)
	assertContentsEqual(t, readShardContents(t, l.ShardStorage(7)), shardContents{FirstIndex: 1, Entries: makeEntries(1, 500, 1, 100)})
	must(t, l.Close())
}
