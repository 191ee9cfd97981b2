// Package spacetest provides an in-memory space for the tests of frontends. A space is a tree of
// files.
//
// The store uses the real implementations of the catalog (the index of names and versions), of
// manifests and of chunks (the pieces of file content). It behaves like a single box, without peers
// and without Raft.
package spacetest

import (
	"context"
	"errors"
	"io"
	"math"
	"sync"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
	"redhen/raftnode/storage/vfs"
)

// HouseName is the name of the house in which the store claims to be.
const HouseName = "Oak Street"

// BoxID is the ID of the box that the store simulates.
const BoxID ident.BoxID = "12D3KooWtest"

// Store is an in-memory [space.Store]. Set DurableCopies and FormatLevel before the store is used, or
// between requests.
type Store struct {
	// DurableCopies is the number of houses in which each write is reported to be durable. New sets
	// it to 1.
	DurableCopies int
	// FormatLevel is the format level of the circle, which is the version of the data formats that all
	// boxes can read. New sets it to the latest level. The first write at a new level converts the
	// space to that level.
	FormatLevel uint64

	chunkStore *chunk.Store
	changeLog  catalog.ChangeLog

	mu                sync.Mutex // guards the fields below
	catalogState      *kv.Layer
	appliedIndex      uint64
	incarnation       uint64 // differs in each copy that RandomChanges makes
	clockOffset       time.Duration
	chunksUnavailable bool
	uploadCount       int
	injectedErr       error
	changeSignal      chan struct{}
	afterNextStat     func() // see [RandomChanges.DuringRejectedWrite]
}

var _ space.Store = (*Store)(nil)

// New returns an empty space. Its chunks are stored in a temporary directory of the test.
func New(t testing.TB) *Store {
	t.Helper()
	chunks, err := chunk.Open(chunk.Config{FS: vfs.OS{}, Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := chunks.Close(); err != nil {
			t.Error(err)
		}
	})
	return &Store{DurableCopies: 1, FormatLevel: catalog.LatestFormatLevel, chunkStore: chunks, catalogState: kv.NewLayer(kv.EmptyReader{}), changeSignal: make(chan struct{})}
}

// Now returns the store's time, which is the wall clock time plus all durations passed to
// [Store.AdvanceClock].
func (s *Store) Now() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.now()
}

func (s *Store) now() time.Time { return time.Now().Add(s.clockOffset) }

// AdvanceClock moves the store's clock forward by d.
func (s *Store) AdvanceClock(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clockOffset += d
}

// MakeChunksUnavailable makes reads of every chunk fail, as if no reachable box had the chunks.
func (s *Store) MakeChunksUnavailable() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.chunksUnavailable = true
}

// InjectError makes all later uploads and writes fail with err. A nil err restores normal
// operation.
func (s *Store) InjectError(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.injectedErr = err
}

// UploadCount returns the number of uploads that have been started.
func (s *Store) UploadCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.uploadCount
}

func (s *Store) withView(fn func(catalog.View)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn(catalog.View{Reader: s.catalogState})
}

// Stat implements [space.Store].
func (s *Store) Stat(_ context.Context, path string) (e catalog.Entry, err error) {
	var after func()
	s.withView(func(v catalog.View) {
		e, err = v.Stat(path)
		after = s.afterNextStat
		s.afterNextStat = nil
	})
	if after != nil {
		after()
	}
	return e, err
}

// List implements [space.Store].
func (s *Store) List(_ context.Context, path, from string, limit int) (entries []catalog.Entry, err error) {
	s.withView(func(v catalog.View) {
		var dir catalog.Entry
		if dir, err = v.Stat(path); err != nil {
			return
		}
		if !dir.IsDir {
			err = catalog.ErrNotDirectory
			return
		}
		entries = v.List(dir.Node, from, limit)
	})
	return entries, err
}

// LookupName implements [space.Store].
func (s *Store) LookupName(ctx context.Context, dir, name string) (named *catalog.Entry, err error) {
	parent, err := s.Stat(ctx, dir)
	if err != nil {
		return nil, err
	}
	s.withView(func(v catalog.View) {
		if e, ok := v.LookupFolded(parent.Node, name); ok {
			named = &e
		}
	})
	return named, nil
}

// ChangedNames lets [space.FS.ReadChanges] follow the changes, as on a box that has a replica.
func (s *Store) ChangedNames(dir catalog.NodeID, from, to catalog.Digest) (map[string]bool, bool) {
	return s.changeLog.ChangedNames(dir, from, to)
}

// FormatState implements [space.Store].
func (s *Store) FormatState(context.Context) (rules catalog.FormatState, err error) {
	s.withView(func(v catalog.View) { rules = v.FormatState() })
	return rules, nil
}

// Search implements [space.Store].
func (s *Store) Search(_ context.Context, text string, limit int) (found []catalog.SearchResult, more bool, err error) {
	s.withView(func(v catalog.View) { found = v.Search(text, limit) })
	return found, len(found) >= limit, nil
}

// Find implements [space.Store].
func (s *Store) Find(ctx context.Context, path string, q catalog.FileQuery, limit int) (found []catalog.SearchResult, more bool, err error) {
	dir, err := s.Stat(ctx, path)
	if err == nil {
		s.withView(func(v catalog.View) { found = v.FindFiles(dir.Node, q, limit) })
	}
	return found, len(found) >= limit, err
}

// Locate implements [space.Store].
func (s *Store) Locate(_ context.Context, prefix []byte) (found catalog.SearchResult, err error) {
	var ok bool
	if s.withView(func(v catalog.View) { found, ok = v.FindByIDPrefix(prefix) }); !ok {
		err = catalog.ErrNotFound
	}
	return found, err
}

// Size implements [space.Store].
func (s *Store) Size(ctx context.Context, path string) (int64, error) {
	e, err := s.Stat(ctx, path)
	if err != nil || !e.IsDir {
		return e.Size, err
	}
	var size int64
	descendants, _, err := s.Find(ctx, path, catalog.FileQuery{}, 1<<20)
	for _, x := range descendants {
		size += x.Entry.Size
	}
	return size, err
}

// Locks implements [space.Store].
func (s *Store) Locks(context.Context) (locks []catalog.Lock, err error) {
	now := s.Now().UnixMilli()
	s.withView(func(v catalog.View) { locks = v.Locks(catalog.Clock{CatalogTime: now, WallTime: now}) })
	return locks, nil
}

// Versions implements [space.Store].
func (s *Store) Versions(_ context.Context, path string) (versions []catalog.FileVersion, err error) {
	s.withView(func(v catalog.View) {
		var e catalog.Entry
		if e, err = v.Stat(path); err == nil {
			versions = v.Versions(e.Node)
		}
	})
	return versions, err
}

// QueryRetained answers a query about the trash and the old versions, at the time of the last write.
func (s *Store) QueryRetained(_ context.Context, q catalog.RetainedQuery) (page catalog.RetainedPage, err error) {
	s.withView(func(v catalog.View) { page = v.QueryRetained(q, 0) })
	return page, nil
}

// ListTrash implements [space.Store].
func (s *Store) ListTrash(_ context.Context, from string, limit int) (removed []catalog.TrashEntry, err error) {
	s.withView(func(v catalog.View) { removed = v.ListTrash(from, limit) })
	return removed, nil
}

// PurgeCandidates returns up to limit files from the trash, in the order in which a box with a full
// disk would purge them.
func (s *Store) PurgeCandidates(limit int) (pieces []catalog.TrashFile) {
	s.withView(func(v catalog.View) { pieces = v.TrashFiles(math.MaxInt64, limit) })
	return pieces
}

// Upload implements [space.Store].
func (s *Store) Upload(ctx context.Context, r io.Reader) (manifest.Content, error) {
	s.mu.Lock()
	s.uploadCount++
	err := s.injectedErr
	s.mu.Unlock()
	if err != nil {
		return manifest.Content{}, err
	}
	return manifest.Build(ctx, r, func(_ context.Context, b []byte) (chunk.Hash, error) { return s.chunkStore.Put(b) })
}

// Open implements [space.Store].
func (s *Store) Open(ctx context.Context, c manifest.Content) *manifest.Reader {
	return manifest.Open(ctx, c, func(_ context.Context, h chunk.Hash) ([]byte, error) {
		s.mu.Lock()
		unavailable := s.chunksUnavailable
		s.mu.Unlock()
		if unavailable {
			return nil, chunk.ErrMissing
		}
		return s.chunkStore.Get(h)
	})
}

// HasContentStartLocally implements [space.Store].
func (s *Store) HasContentStartLocally(c manifest.Content) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.chunksUnavailable || len(c.Chunks) == 0
}

// Write implements [space.Store]. The write is encoded, decoded and applied as it would be on a
// real box.
func (s *Store) Write(_ context.Context, author ident.AccountID, op catalog.Op, minCopies int) (catalog.Outcome, int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if minCopies > s.DurableCopies {
		return catalog.Outcome{}, 0, space.ErrTooFewHousesOnline
	}
	if s.injectedErr != nil {
		return catalog.Outcome{}, 0, s.injectedErr
	}
	out, err := s.applyWrite(catalog.Write{Author: author, Time: s.now().UnixMilli(), HouseName: HouseName, Op: op})
	return out, s.DurableCopies, err
}

func (s *Store) applyWrite(w catalog.Write) (catalog.Outcome, error) {
	w.ID = catalog.WriteID{Box: BoxID, Incarnation: 1 + s.incarnation, Seq: s.appliedIndex + 1}
	w.DedupFloor, w.LeaderTime = w.ID.Seq, w.Time
	b, err := catalog.EncodeWrite(w.ForLevel(s.FormatLevel))
	if err != nil {
		return catalog.Outcome{}, err
	}
	if w, err = catalog.DecodeWrite(b); err != nil {
		return catalog.Outcome{}, err
	}
	out, err := s.changeLog.Apply(s.catalogState, s.appliedIndex+1, w, nil)
	if err != nil {
		return out, err
	}
	if out.Status == catalog.DependencyPending || out.Status == catalog.TooFewHolders {
		return out, errors.New("a write on a single box unexpectedly waits for a dependency or holders")
	}
	s.appliedIndex++
	s.signalChange()
	return out, nil
}

func (s *Store) signalChange() {
	close(s.changeSignal)
	s.changeSignal = make(chan struct{})
}

// Changed implements [space.Store].
func (s *Store) Changed() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.changeSignal
}
