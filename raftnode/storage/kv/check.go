package kv

import (
	"context"
	"errors"
	"fmt"
	"os"

	bolt "go.etcd.io/bbolt"
)

// Check reads the file again from the disk, as far as the system allows, and
// verifies what Open verified, while the Store is used. ErrDamaged says that it has
// rotted since. What is applied and not flushed is not
// looked at. A file that must grow waits for it, and so does Replace.
func (s *Store) Check(ctx context.Context) error {
	s.dbMu.RLock()
	defer s.dbMu.RUnlock()
	if s.db == nil {
		return ErrClosed
	}
	if err := s.verifyOpenFile(ctx); err != nil {
		return fmt.Errorf("check state file: %w", s.reportIfDamaged(err))
	}
	return nil
}

func (s *Store) verifyOpenFile(ctx context.Context) error {
	if err := errors.Join(s.checkFileInPlace(), s.checkNotRolledBack()); err != nil {
		return err
	}
	return recoverBoltPanics(func() error {
		tx, m, err := s.beginReadTx()
		if err != nil {
			return err
		}
		defer tx.Rollback()
		v := newFileVerifier(s.file, m)
		v.checkAbort = func() error {
			if s.abortingScans.Load() {
				return ErrClosed
			}
			return ctx.Err()
		}
		if err = v.verifyTree(m); err == nil {
			s.fullyVerified.Store(true)
		}
		return err
	})
}

// beginReadTx begins a transaction: as long as that is open, none of its pages is used for anything else.
func (s *Store) beginReadTx() (tx *bolt.Tx, m metaPage, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if tx, err = s.db.Begin(false); err != nil {
		return nil, m, err
	}
	if err = recoverBoltPanics(func() error { m, _ = readTxMeta(tx); return nil }); err != nil {
		tx.Rollback()
	}
	return tx, m, err
}

// IsFullyVerified reports whether the whole file was verified since it was opened. Until then each page that
// is read is true in itself, but one may be of an earlier day, where a disk did not write what it confirmed.
func (s *Store) IsFullyVerified() bool { return s.fullyVerified.Load() }

// AbortLongScans has all that reads much of the file end with ErrClosed, from now on: a long scan of a View,
// Check, Copy, and the writing of a whole second copy. It is for when the store is about to be closed.
func (s *Store) AbortLongScans() { s.abortingScans.Store(true) }

// checkFileInPlace checks that the file that is open is the one that the next start would find.
func (s *Store) checkFileInPlace() error {
	open, err := s.file.Stat()
	if err != nil {
		return err
	}
	named, err := os.Stat(s.path)
	if errors.Is(err, os.ErrNotExist) || err == nil && !os.SameFile(open, named) {
		return damageErrorf("it is gone, or another has its name")
	}
	return err
}

// commitInfo is the last transaction of a file, and the entry that it reached.
type commitInfo struct{ txID, appliedIndex uint64 }

// checkNotRolledBack comes before every transaction. Without the newest meta page bbolt would silently go
// back to the one before, and without any it would panic with its locks held.
func (s *Store) checkNotRolledBack() error {
	last := s.lastCommit.Load()
	m, err := readNewestMetaPage(s.file)
	if err != nil {
		return err
	}
	if m.txID < last.txID || m.txID > s.lastCommit.Load().txID+1 {
		return damageErrorf("at transaction %d, not %d", m.txID, last.txID)
	}
	return recoverBoltPanics(func() error {
		return s.db.View(func(tx *bolt.Tx) error {
			at, err := readPosition(tx)
			if err == nil && at.index < last.appliedIndex {
				return damageErrorf("back at entry %d of %d", at.index, last.appliedIndex)
			}
			return err
		})
	})
}

// update is bbolt's Update, but for what that does after a panic: it would walk the damaged file where nobody can recover.
func (s *Store) update(fn func(*bolt.Tx) error) error { return s.commitTx(fn, minLargeFileSize) }

// commitTx is update; from a size on, it writes the list of free pages.
func (s *Store) commitTx(fn func(*bolt.Tx) error, freeListMinSize int64) error {
	if err := s.checkNotRolledBack(); err != nil {
		return err
	}
	return recoverBoltPanics(func() error {
		tx, err := s.db.Begin(true)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if err := fn(tx); err != nil {
			return err
		}
		at, err := readPosition(tx)
		next := &commitInfo{uint64(tx.ID()), at.index}
		writeFreeList := tx.Size() >= freeListMinSize
		if s.db.NoFreelistSync = !writeFreeList; err == nil {
			err = tx.Commit()
		}
		if err != nil {
			return err
		}
		if s.lastCommit.Store(next); writeFreeList {
			writeRootChecksum(s.file)
		}
		return nil
	})
}

// OnDamage has tell called whenever reading or writing comes upon rot; from then on nothing is
// written to the file or its second copy. It is for before the Store is used; tell may not call it.
func (s *Store) OnDamage(report func(error)) { s.onDamage = report }

// reportIfDamaged passes an error on, and tells of it if it is rot. The caller does not hold mu.
func (s *Store) reportIfDamaged(err error) error {
	if s.onDamage != nil && errors.Is(err, ErrDamaged) && !errors.Is(err, errInvalidRecord) {
		s.mu.Lock()
		s.fatalErr = err
		s.mu.Unlock()
		s.onDamage(err)
	}
	return err
}
