package chunk

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
)

// HolderSet is a set of those to whom chunks are leased. Two names may count as the same
// holder: then a chunk stays longer, never shorter.
type HolderSet uint64

// AllHolders holds the leases from before the store was opened.
const AllHolders = ^HolderSet(0)

// HolderSetOf returns the set of one; sets are joined by |.
func HolderSetOf(name string) HolderSet { return 1 << (crc32.ChecksumIEEE([]byte(name)) % 64) }

// UsageWatch is for removing chunks that have not waited. It notes who comes to rely on one while
// its owner finds out who did before. Nothing of it is on the disk, which may be full.
type UsageWatch struct {
	store      *Store
	usedChunks map[Hash]bool // guarded by condemned.mu
}

// WatchUsage begins one. The caller ends it.
func (store *Store) WatchUsage() *UsageWatch {
	w := &UsageWatch{store, map[Hash]bool{}}
	store.garbage.mu.Lock()
	defer store.garbage.mu.Unlock()
	store.garbage.watches[w] = true
	return w
}

// Stop ends the watch: it removes nothing any more.
func (w *UsageWatch) Stop() {
	w.store.garbage.mu.Lock()
	defer w.store.garbage.mu.Unlock()
	delete(w.store.garbage.watches, w)
}

// Remove removes a chunk; one that is not here is no error. Of its leases only those of the
// silent count (ErrLeased): the others have said since the watch began that they do not need it.
//
// Invariant: no chunk is removed that Put, Has or Lease has reported since the watch began (ErrNotGarbage).
func (w *UsageWatch) Remove(h Hash, unresponsive HolderSet) error {
	s := w.store
	s.leaseMu.Lock()
	defer s.leaseMu.Unlock()
	if s.leases.activeHolders(h, s.cfg.Now())&unresponsive != 0 {
		return fmt.Errorf("remove chunk %v: %w", h, ErrLeased)
	}
	s.garbage.mu.Lock()
	defer s.garbage.mu.Unlock()
	if w.usedChunks[h] || !s.garbage.watches[w] {
		return fmt.Errorf("remove chunk %v: %w", h, ErrNotGarbage)
	}
	return s.unlink(h)
}

func (s *Store) unlink(h Hash) error {
	f := s.prefixDirOf(h)
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.removeChunkFile(s.cfg.FS, f.chunkPath(h), func() error { return s.cfg.FS.Remove(f.chunkPath(h)) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove chunk %v: %w", h, err)
	}
	return nil
}

// SizeOf returns the bytes of a chunk, zero when it is not here. Unlike Has it promises nothing.
func (s *Store) SizeOf(h Hash) int64 {
	size, _ := fileSize(s.cfg.FS, s.prefixDirOf(h).chunkPath(h))
	return size
}
