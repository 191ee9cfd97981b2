package chunk

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"sync"

	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

// ErrNotGarbage says that a chunk is not, or no longer, condemned: somebody relies on it.
var ErrNotGarbage = errors.New("chunk is not condemned")

// garbageList is the chunks that nothing seemed to need, and since when by a clock
// of the caller's. Whoever finds such a chunk here, and so comes to rely on it (Put,
// Has, Lease), rescues it, durably, before he is told that it is here.
//
// The file has the records of leases, with the moment in the place of the end; zero
// says rescued, and of a hash the last record counts.
type garbageList struct {
	fs   vfs.FS
	path string

	mu            sync.Mutex // guards what follows, and is held while a condemned chunk is removed; taken after leaseMu
	file          vfs.File   // nil when there is none yet, and after a failed write
	writeFailed   bool       // a write failed: what is in the file is not known
	fileSize      int64      // of file
	compactedSize int64      // size of file when it was last written anew
	markedAt      map[Hash]int64

	watches map[*UsageWatch]bool
}

// openGarbageList reads the list. One that is damaged anywhere is forgotten as a
// whole, since what is gone from it may be a rescue; garbage then waits anew.
func openGarbageList(cfg Config) (*garbageList, error) {
	c := &garbageList{fs: cfg.FS, path: path.Join(cfg.Dir, statedir.UnreferencedChunksFile), markedAt: map[Hash]int64{}, watches: map[*UsageWatch]bool{}}
	b, err := readFile(c.fs, c.path)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err != nil {
		cfg.Logger.Warn("list of condemned chunks unreadable", "err", err)
		return c, c.discardAll(err)
	}
	bad := 0
	for rec := range splitLeaseRecords(b) {
		h, since, ok := parseLeaseRecord(rec)
		switch {
		case !ok:
			bad++
		case since == 0:
			delete(c.markedAt, h)
		default:
			c.markedAt[h] = since
		}
	}
	if bad > 0 {
		cfg.Logger.Warn("list of condemned chunks unreadable", "records", bad)
		clear(c.markedAt)
	}
	// What a killed program had written may not be synced; a new file is.
	if err := c.rewrite(); err != nil {
		return c, c.discardAll(err)
	}
	return c, nil
}

// MarkGarbage notes durably that nothing needs these chunks, as of a moment above zero
// by the caller's clock. One that is condemned already stays so since then.
func (s *Store) MarkGarbage(hs []Hash, now int64) error {
	c := s.garbage
	c.mu.Lock()
	defer c.mu.Unlock()
	unmarked := slices.DeleteFunc(slices.Clone(hs), func(h Hash) bool { return c.markedAt[h] > 0 })
	if len(unmarked) == 0 {
		return nil
	}
	if err := c.appendRecords(unmarked, now); err != nil {
		if discardErr := c.discardAll(err); discardErr != nil {
			err = discardErr
		}
		return fmt.Errorf("condemn chunks: %w", wrapDiskFull(err))
	}
	for _, h := range unmarked {
		c.markedAt[h] = now
	}
	return nil
}

// GarbageSince returns since when a chunk is condemned; zero: it is not.
func (s *Store) GarbageSince(h Hash) int64 {
	s.garbage.mu.Lock()
	defer s.garbage.mu.Unlock()
	return s.garbage.markedAt[h]
}

// MarkInUse says that the chunks are relied on: on return none of them is condemned,
// whatever a crash does.
func (s *Store) MarkInUse(hs ...Hash) error {
	c := s.garbage
	c.mu.Lock()
	defer c.mu.Unlock()
	for w := range c.watches {
		for _, h := range hs {
			w.usedChunks[h] = true
		}
	}
	marked := slices.DeleteFunc(slices.Clone(hs), func(h Hash) bool { return c.markedAt[h] == 0 })
	if len(marked) == 0 && !c.writeFailed {
		return nil
	}
	if err := c.appendRecords(marked, 0); err != nil {
		if err = c.discardAll(err); err != nil {
			return fmt.Errorf("rescue chunks: %w", err)
		}
	}
	for _, h := range marked {
		delete(c.markedAt, h)
	}
	return nil
}

// discardAll gives the whole list up when it cannot be written, on a full disk say: a
// rescue must not be undone by a crash. It returns nil when that is done.
func (c *garbageList) discardAll(cause error) error {
	err := c.fs.Remove(c.path)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err == nil {
		err = c.fs.SyncDir(path.Dir(c.path))
	}
	if err != nil {
		return errors.Join(cause, err)
	}
	clear(c.markedAt)
	c.writeFailed = false
	return c.close()
}

// RemoveGarbage removes a chunk that has been condemned since a moment or longer; one
// that is not here is no error. ErrNotGarbage when it is not condemned, or not for so
// long; ErrLeased when it is leased. A crash may bring it back.
//
// Invariant: no chunk is removed that Put, Has or Lease has reported since it was condemned.
func (s *Store) RemoveGarbage(h Hash, since int64) error {
	s.leaseMu.Lock()
	defer s.leaseMu.Unlock()
	if s.leases.isActive(h, s.cfg.Now()) {
		return fmt.Errorf("remove chunk %v: %w", h, ErrLeased)
	}
	c := s.garbage
	c.mu.Lock()
	defer c.mu.Unlock()
	if at := c.markedAt[h]; at == 0 || at > since {
		return fmt.Errorf("remove chunk %v: %w", h, ErrNotGarbage)
	}
	// It stays condemned until it comes again: its name may come back by a crash.
	return s.unlink(h)
}

// PruneGarbageList drops from the list of the condemned what is not here.
func (s *Store) PruneGarbageList() error {
	c := s.garbage
	c.mu.Lock()
	defer c.mu.Unlock()
	before := len(c.markedAt)
	maps.DeleteFunc(c.markedAt, func(h Hash, _ int64) bool { return !s.fileExists(h) })
	if len(c.markedAt) == before {
		return nil
	}
	if err := c.rewrite(); err != nil {
		return fmt.Errorf("condemned chunks: %w", c.discardAll(err))
	}
	return nil
}

func (c *garbageList) appendRecords(hs []Hash, since int64) error {
	var b []byte
	for _, h := range hs {
		b = appendLeaseRecord(b, h, since)
	}
	b = padToBlock(b)
	if c.file == nil || c.fileSize+int64(len(b)) > 2*c.compactedSize+compactionSlackBlocks*leaseBlockSize {
		if err := c.rewrite(); err != nil {
			return err
		}
	}
	if err := writeAndSync(c.file, b, c.fileSize); err != nil {
		c.writeFailed = true
		return errors.Join(err, c.close())
	}
	c.fileSize += int64(len(b))
	return nil
}

// rewrite replaces the file by one that has only what is condemned.
func (c *garbageList) rewrite() error {
	if err := c.close(); err != nil {
		return err
	}
	var b []byte
	for _, h := range slices.SortedFunc(maps.Keys(c.markedAt), Hash.Compare) {
		b = appendLeaseRecord(b, h, c.markedAt[h])
	}
	f, err := replaceFile(c.fs, c.path, padToBlock(b))
	if err != nil {
		return err
	}
	c.file, c.fileSize = f, int64(len(padToBlock(b)))
	c.compactedSize, c.writeFailed = c.fileSize, false
	return nil
}

// replaceFile writes a file anew and leaves it open.
func replaceFile(fsys vfs.FS, name string, b []byte) (vfs.File, error) {
	temp := name + statedir.SuffixNew
	f, err := fsys.OpenFile(temp, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return nil, err
	}
	if err := writeAndSync(f, b, 0); err != nil {
		return nil, errors.Join(err, f.Close(), fsys.Remove(temp))
	}
	if err := fsys.Rename(temp, name); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if err := fsys.SyncDir(path.Dir(name)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (c *garbageList) close() error {
	if c.file == nil {
		return nil
	}
	err := c.file.Close()
	c.file = nil
	return err
}
