package kv

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"time"

	bolt "go.etcd.io/bbolt"

	"redhen/provision/sleep"
)

// ReleaseUnusedPages returns the file's unused pages to the file system by punching holes, because
// a bbolt file never shrinks. It does the same for the backup copy.
//
// The method reads the whole file. [Store.Flush] waits in the meantime, but readers do not.
// [errors.ErrUnsupported] means that the file system does not support holes.
func (s *Store) ReleaseUnusedPages(ctx context.Context) error {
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

// lockAndWriteFreeList acquires dbMu and flushMu and writes bbolt's free page list to the file (see
// writeFreeList). It does nothing if the store is closed.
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

// blockWriters returns a new handle for the file, and a write transaction that keeps all other
// writers out.
//
// Invariant: until that transaction ends, every reader and both meta pages refer to the same tree,
// so all pages outside that tree are unused. The method ensures this by committing two empty
// transactions. They write no free page list, because that would take disk space.
func (s *Store) blockWriters(ctx context.Context) (tx *bolt.Tx, file *os.File, err error) {
	for !s.dbMu.TryLock() { // poll, because a waiting Lock would block all new readers behind one slow reader
		if err := sleep.For(ctx, 5*time.Millisecond); err != nil {
			return nil, nil, err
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

// punchUnusedPages verifies the whole file, which visits every page that is in use. It then returns
// all other pages to the file system by punching holes.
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
	from := uint64(2) // the first page after the meta pages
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
