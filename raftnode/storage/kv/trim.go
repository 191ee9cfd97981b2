package kv

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"
)

// Trim gives the pages that the file does not use back to the disk: a file of bbolt never
// gets shorter, but it may have holes. It reads the whole file; Flush waits meanwhile, readers do not.
// errors.ErrUnsupported says that the file system makes no holes.
// The second copy is trimmed, too.
func (s *Store) Trim(ctx context.Context) error {
	if err := s.trimFile(ctx); err != nil {
		return s.reportIfDamaged(err)
	}
	s.trimBackup(ctx)
	return nil
}

func (s *Store) trimFile(ctx context.Context) error {
	if err := s.Flush(); err != nil {
		return err
	}
	tx, file, err := s.blockWriters(ctx)
	if err != nil {
		return fmt.Errorf("trim state file: %w", err)
	}
	defer file.Close()
	err = punchUnusedPages(ctx, file)
	if tx.Rollback(); !errors.Is(err, ErrDamaged) {
		err = errors.Join(err, s.lockAndWriteFreeList())
	}
	if err != nil {
		return fmt.Errorf("trim state file: %w", err)
	}
	return nil
}

func (s *Store) lockAndWriteFreeList() error {
	s.dbMu.RLock()
	defer s.dbMu.RUnlock()
	s.flushMu.Lock()
	defer s.flushMu.Unlock()
	if s.db == nil {
		return nil
	}
	return s.writeFreeList()
}

// blockWriters returns the file, and a transaction that keeps everybody from writing it.
//
// Invariant: until that ends, every reader and both meta pages have the same tree, and no list of free pages:
// to write one takes room.
func (s *Store) blockWriters(ctx context.Context) (tx *bolt.Tx, file *os.File, err error) {
	for !s.dbMu.TryLock() { // Lock would have all readers wait behind a slow one
		select {
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		case <-time.After(5 * time.Millisecond):
		}
	}
	defer s.dbMu.Unlock()
	if s.db == nil {
		return nil, nil, ErrClosed
	}
	if file, err = os.OpenFile(s.path, os.O_RDWR, 0); err != nil {
		return nil, nil, err
	}
	err = recoverBoltPanics(func() (err error) {
		for range 2 {
			if err := s.commitTx(func(*bolt.Tx) error { return nil }, math.MaxInt64); err != nil {
				return err
			}
		}
		tx, err = s.db.Begin(true)
		return err
	})
	if err != nil {
		file.Close()
		return nil, nil, err
	}
	return tx, file, nil
}

// punchUnusedPages makes holes of the pages that a walk through the whole file does not come to.
func punchUnusedPages(ctx context.Context, file *os.File) error {
	m, err := readNewestMetaPage(file)
	if err != nil {
		return err
	}
	end := m.pageCount
	v := newFileVerifier(file, m)
	v.checkAbort = ctx.Err
	if err := v.verifyTree(m); err != nil {
		return err
	}
	from := uint64(2) // behind the meta pages
	for page := from; page <= end; page++ {
		if _, used := v.usedPages[page]; !used && page < end {
			continue
		}
		if page > from {
			if err := punchFileHole(file, int64(from)*pageSize, int64(page-from)*pageSize); err != nil {
				return err
			}
		}
		from = page + 1
	}
	return file.Sync()
}
