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

// losses is the chunks that were found damaged and set aside, until somebody asks.
type losses struct {
	mu   sync.Mutex
	lost map[Hash]bool
	news chan struct{} // holds a token while lost is not empty
}

func newLosses() *losses { return &losses{lost: map[Hash]bool{}, news: make(chan struct{}, 1)} }

func (l *losses) add(h Hash) {
	l.mu.Lock()
	l.lost[h] = true
	l.mu.Unlock()
	select {
	case l.news <- struct{}{}:
	default:
	}
}

// Lost has a token while TakeLost has something to return.
func (s *Store) Lost() <-chan struct{} { return s.losses.news }

// TakeLost returns the chunks that were found damaged since the last call, whoever
// read them, in the order of their names. They are missing since.
func (s *Store) TakeLost() []Hash {
	l := s.losses
	l.mu.Lock()
	defer l.mu.Unlock()
	hs := slices.SortedFunc(maps.Keys(l.lost), Hash.Compare)
	clear(l.lost)
	return hs
}

// Reads counts the chunks that were put and got since Open: who wants to leave the
// disk to people looks whether it grows.
func (s *Store) Reads() uint64 { return s.reads.Load() }

// Verify reads a chunk from the disk itself, as far as the system allows, holds it against its name, and
// returns its size in bytes. ErrMissing and ErrDamaged are those of Get.
func (s *Store) Verify(h Hash) (size int64, err error) {
	b, err := s.readFrom(h, fromDisk)
	if errors.Is(err, ErrDamaged) {
		b, err = s.setAside(h)
	}
	if err != nil {
		return 0, fmt.Errorf("verify chunk %v: %w", h, err)
	}
	s.Recycle(b)
	return int64(len(b)), nil
}

// dropCache has the next read of a file come from the disk, and what was read not
// push what people use out of memory. A file system that cannot do so still reads.
func dropCache(f vfs.File) {
	if c, ok := f.(interface{ DropCache() error }); ok {
		_ = c.DropCache()
	}
}

// After visits the chunks whose names are above h, as All does.
func (s *Store) After(h Hash) iter.Seq[Hash] {
	return func(yield func(Hash) bool) {
		for i := int(h[0]); i < len(s.fanout); i++ {
			for _, next := range s.listed(i) {
				if next.Compare(h) > 0 && !yield(next) {
					return
				}
			}
		}
	}
}

// Newest returns the chunks that were written last before Open, up to so long before the newest of them:
// those that a disk may have lost which confirms what it has not written. It is to be asked once; it looks
// at every file, and finds none on a file system that cannot tell, or when ctx ends.
func (s *Store) Newest(ctx context.Context, within time.Duration) []Hash {
	written := map[Hash]time.Time{}
	var newest time.Time
	for h := range s.All() {
		if ctx.Err() != nil {
			return nil
		}
		t := s.written(h)
		if fresh := s.fresh.Load(); t.IsZero() || fresh != nil && has(fresh, h) {
			continue
		}
		if t.After(newest) {
			newest = t
		}
		if newest.Sub(t) <= within {
			written[h] = t
		}
	}
	s.fresh.Store(nil)
	maps.DeleteFunc(written, func(_ Hash, t time.Time) bool { return newest.Sub(t) > within })
	return slices.SortedFunc(maps.Keys(written), Hash.Compare)
}

func has(m *sync.Map, h Hash) bool {
	_, ok := m.Load(h)
	return ok
}

// written returns when a chunk was written, zero when nobody can tell.
func (s *Store) written(h Hash) (t time.Time) {
	f, err := s.cfg.FS.OpenFile(s.folder(h).name(h), os.O_RDONLY)
	if err != nil {
		return t
	}
	defer f.Close()
	if w, ok := f.(interface{ Written() (time.Time, error) }); ok {
		t, _ = w.Written() // zero with an error
	}
	return t
}

func (s *Store) listed(i int) []Hash {
	hs, err := s.fanout[i].list(s.cfg.FS)
	if err != nil {
		s.cfg.Logger.Warn("chunk folder unreadable", "dir", s.fanout[i].path, "err", err)
	}
	return hs
}
