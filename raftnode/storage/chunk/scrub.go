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

	"redhen/raftnode/storage/vfs"
)

// corruptChunkSet is the chunks that were found damaged and set aside, until somebody asks.
type corruptChunkSet struct {
	mu     sync.Mutex
	hashes map[Hash]bool
	notify chan struct{} // holds a token while lost is not empty
}

func newCorruptChunkSet() *corruptChunkSet {
	return &corruptChunkSet{hashes: map[Hash]bool{}, notify: make(chan struct{}, 1)}
}

func (l *corruptChunkSet) add(h Hash) {
	l.mu.Lock()
	l.hashes[h] = true
	l.mu.Unlock()
	select {
	case l.notify <- struct{}{}:
	default:
	}
}

// CorruptionDetected has a token while TakeCorrupt has something to return.
func (s *Store) CorruptionDetected() <-chan struct{} { return s.corrupt.notify }

// TakeCorrupt returns the chunks that were found damaged since the last call, whoever
// read them, in the order of their names. They are missing since.
func (s *Store) TakeCorrupt() []Hash {
	l := s.corrupt
	l.mu.Lock()
	defer l.mu.Unlock()
	hs := slices.SortedFunc(maps.Keys(l.hashes), Hash.Compare)
	clear(l.hashes)
	return hs
}

// AccessCount counts the chunks that were put and got since Open: who wants to leave the
// disk to people looks whether it grows.
func (s *Store) AccessCount() uint64 { return s.accessCount.Load() }

// Verify reads a chunk from the disk itself, as far as the system allows, holds it against its name, and
// returns its size in bytes. ErrMissing and ErrDamaged are those of Get.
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

// dropCache has the next read of a file come from the disk, and what was read not
// push what people use out of memory. A file system that cannot do so still reads.
func dropCache(f vfs.File) {
	if c, ok := f.(interface{ DropCache() error }); ok {
		_ = c.DropCache()
	}
}

// AllAfter visits the chunks whose names are above h, as All does.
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

// RecentlyWritten returns the chunks that were written last before Open, up to so long before the newest of them:
// those that a disk may have lost which confirms what it has not written. It is to be asked once; it looks
// at every file, and finds none on a file system that cannot tell, or when ctx ends.
func (s *Store) RecentlyWritten(ctx context.Context, within time.Duration) []Hash {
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

// modTime returns when a chunk was written, zero when nobody can tell.
func (s *Store) modTime(h Hash) (t time.Time) {
	f, err := s.cfg.FS.OpenFile(s.prefixDirOf(h).chunkPath(h), os.O_RDONLY)
	if err != nil {
		return t
	}
	defer f.Close()
	if w, ok := f.(interface{ ModTime() (time.Time, error) }); ok {
		t, _ = w.ModTime() // zero with an error
	}
	return t
}

func (s *Store) listPrefixDir(i int) []Hash {
	hs, err := s.prefixDirs[i].listChunks(s.cfg.FS)
	if err != nil {
		s.cfg.Logger.Warn("chunk folder unreadable", "dir", s.prefixDirs[i].path, "err", err)
	}
	return hs
}
