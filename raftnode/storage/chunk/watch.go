package chunk

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
)

// Holders is a set of those to whom chunks are leased. Two names may count as the same
// holder: then a chunk stays longer, never shorter.
type Holders uint64

// Anybody holds the leases from before the store was opened.
const Anybody = ^Holders(0)

// Holder returns the set of one; sets are joined by |.
func Holder(name string) Holders { return 1 << (crc32.ChecksumIEEE([]byte(name)) % 64) }

// Watch is for removing chunks that have not waited. It notes who comes to rely on one while
// its owner finds out who did before. Nothing of it is on the disk, which may be full.
type Watch struct {
	s    *Store
	seen map[Hash]bool // guarded by condemned.mu
}

// Watch begins one. The caller ends it.
func (s *Store) Watch() *Watch {
	w := &Watch{s, map[Hash]bool{}}
	s.condemned.mu.Lock()
	defer s.condemned.mu.Unlock()
	s.condemned.watches[w] = true
	return w
}

// End ends the watch: it removes nothing any more.
func (w *Watch) End() {
	w.s.condemned.mu.Lock()
	defer w.s.condemned.mu.Unlock()
	delete(w.s.condemned.watches, w)
}

// Remove removes a chunk; one that is not here is no error. Of its leases only those of the
// silent count (ErrLeased): the others have said since the watch began that they do not need it.
//
// Invariant: no chunk is removed that Put, Has or Lease has reported since the watch began (ErrRescued).
func (w *Watch) Remove(h Hash, silent Holders) error {
	s := w.s
	s.leaseMu.Lock()
	defer s.leaseMu.Unlock()
	if s.leases.holders(h, s.cfg.Now())&silent != 0 {
		return fmt.Errorf("remove chunk %v: %w", h, ErrLeased)
	}
	s.condemned.mu.Lock()
	defer s.condemned.mu.Unlock()
	if w.seen[h] || !s.condemned.watches[w] {
		return fmt.Errorf("remove chunk %v: %w", h, ErrRescued)
	}
	return s.unlink(h)
}

func (s *Store) unlink(h Hash) error {
	f := s.folder(h)
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.remove(s.cfg.FS, f.name(h), func() error { return s.cfg.FS.Remove(f.name(h)) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove chunk %v: %w", h, err)
	}
	return nil
}

// SizeOf returns the bytes of a chunk, zero when it is not here. Unlike Has it promises nothing.
func (s *Store) SizeOf(h Hash) int64 {
	size, _ := fileSize(s.cfg.FS, s.folder(h).name(h))
	return size
}
