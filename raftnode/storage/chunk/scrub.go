package chunk

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"redhen/provision/sleep"
	"redhen/raftnode/storage/vfs"
)

// corruptChunkSet holds the chunks that were found corrupt and quarantined, until
// [Store.TakeCorrupt] collects them.
type corruptChunkSet struct {
	mu     sync.Mutex
	hashes map[Hash]bool
	notify chan struct{} // signaled when a chunk is added
}

func newCorruptChunkSet() *corruptChunkSet {
	return &corruptChunkSet{hashes: map[Hash]bool{}, notify: make(chan struct{}, 1)}
}

func (s *corruptChunkSet) add(h Hash) {
	s.mu.Lock()
	s.hashes[h] = true
	s.mu.Unlock()
	sleep.Wake(s.notify)
}

// CorruptionDetected returns a channel that is signaled when [Store.TakeCorrupt] has chunks to
// return.
func (s *Store) CorruptionDetected() <-chan struct{} { return s.corruptChunks.notify }

// TakeCorrupt returns the chunks that any read has found corrupt since the last call, sorted by
// hash. These chunks have been missing from the store since then.
func (s *Store) TakeCorrupt() []Hash {
	l := s.corruptChunks
	l.mu.Lock()
	defer l.mu.Unlock()
	hs := slices.SortedFunc(maps.Keys(l.hashes), Hash.Compare)
	clear(l.hashes)
	return hs
}

// AccessCount returns how many chunks have been stored or read since [Open]. Background work can
// pause while this counter grows, so that it does not compete with users for the disk.
func (s *Store) AccessCount() uint64 { return s.accessCount.Load() }

// Verify reads a chunk, bypassing the page cache as far as the system allows, and checks it against
// its hash. It returns the chunk's size in bytes. It returns [ErrMissing] and [ErrDamaged] in the
// same cases as [Store.Get].
func (s *Store) Verify(h Hash) (size int64, err error) {
	b, err := s.readChunk(h, verifyByHashUncached)
	if errors.Is(err, ErrDamaged) {
		b, err = s.quarantine(h)
	}
	if err != nil {
		return 0, fmt.Errorf("verify chunk %v: %w", h, err)
	}
	s.RecycleBuffer(b)
	return int64(len(b)), nil
}

// dropPageCache evicts a file from the page cache. The next read then comes from the disk, and scrubbed
// data does not displace the data that users need. Reads still work on a file system that cannot do
// this.
func dropPageCache(f vfs.File) {
	if c, ok := f.(interface{ DropCache() error }); ok {
		_ = c.DropCache()
	}
}

// AllAfter is like [Store.All], but yields only the hashes that are greater than h.
func (s *Store) AllAfter(h Hash) iter.Seq[Hash] {
	return func(yield func(Hash) bool) {
		for i := int(h[0]); i < len(s.prefixDirs); i++ {
			for _, next := range s.listPrefixDir(i) {
				if next.Compare(h) > 0 && !yield(next) {
					return
				}
			}
		}
	}
}

// LastWrittenBeforeOpen returns the last chunks that were written before the store was opened: the newest
// one, and those written at most the duration within before it. These are the chunks that may be
// lost if a disk acknowledges data that it has not written.
//
// The method examines every file and should be called only once. It returns nothing if the file
// system does not report write times, or if ctx is done.
func (s *Store) LastWrittenBeforeOpen(ctx context.Context, within time.Duration) []Hash {
	written := map[Hash]time.Time{}
	var newest time.Time
	for h := range s.All() {
		if ctx.Err() != nil {
			return nil
		}
		t := s.modTime(h)
		if fresh := s.writtenSinceOpen.Load(); t.IsZero() || fresh != nil && syncMapContains(fresh, h) {
			continue
		}
		if t.After(newest) {
			newest = t
		}
		if newest.Sub(t) <= within {
			written[h] = t
		}
	}
	s.writtenSinceOpen.Store(nil)
	maps.DeleteFunc(written, func(_ Hash, t time.Time) bool { return newest.Sub(t) > within })
	return slices.SortedFunc(maps.Keys(written), Hash.Compare)
}

func syncMapContains(m *sync.Map, h Hash) bool {
	_, ok := m.Load(h)
	return ok
}

// modTime returns when a chunk was written, or the zero time if that is unknown.
func (s *Store) modTime(h Hash) (t time.Time) {
	f, err := s.cfg.FS.OpenFile(s.prefixDirOf(h).chunkPath(h), os.O_RDONLY)
	if err != nil {
		return t
	}
	defer f.Close()
	if w, ok := f.(interface{ ModTime() (time.Time, error) }); ok {
		t, _ = w.ModTime() // an error yields the zero time
	}
	return t
}

// listPrefixDir returns the chunks in directory i. It logs an error instead of returning it.
func (s *Store) listPrefixDir(i int) []Hash {
	hs, err := s.prefixDirs[i].listChunks(s.cfg.FS)
	if err != nil {
		s.cfg.Logger.Warn("chunk folder unreadable", "dir", s.prefixDirs[i].path, "err", err)
	}
	return hs
}
