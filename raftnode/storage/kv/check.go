package kv

import (
	"context"
	"errors"
	"fmt"
	"os"

	bolt "go.etcd.io/bbolt"
)

// Check reads the whole file again, from the disk as far as the system allows, and performs the
// same verification as [Open]. The store stays usable in the meantime. [ErrDamaged] means that the
// file has become corrupt since it was opened. Changes that are applied but not flushed are not
// checked.
//
// A write that needs to grow the file waits for Check to finish, and so does [Store.Replace].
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
	s.mu.Lock()
	err := s.checkNotRolledBack()
	s.mu.Unlock()
	if err := errors.Join(s.checkFileStillAtPath(), err); err != nil {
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

// beginReadTx begins a read transaction and returns it with its meta page. None of the
// transaction's pages is reused while it is open.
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

// IsFullyVerified reports whether the whole file has been verified since it was opened. Until then,
// each page that is read is valid in itself. However, a page may be an outdated version if the disk
// acknowledged a write that it did not perform.
func (s *Store) IsFullyVerified() bool { return s.fullyVerified.Load() }

// AbortLongScans makes all current and future operations that read much of the file fail with
// [ErrClosed]. These are long scans in [Store.View], [Store.Check], [Store.WriteSnapshot], and a
// full rewrite of the backup copy. It is meant to be called shortly before the store is closed.
func (s *Store) AbortLongScans() { s.abortingScans.Store(true) }

// checkFileStillAtPath checks that the open file is still the one at the store's path, which the next
// start would open.
func (s *Store) checkFileStillAtPath() error {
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

// commitInfo identifies the last transaction of a file and the raft index that it applied.
type commitInfo struct{ txID, appliedIndex uint64 }

// checkNotRolledBack checks that the file has not lost its last transaction. It has the locking
// rules of beginCheckedRead.
func (s *Store) checkNotRolledBack() error {
	tx, _, err := s.beginCheckedRead()
	if err != nil {
		return err
	}
	return tx.Rollback()
}

// beginCheckedRead begins a read transaction, unless the file has lost its last transaction. That
// check precedes every transaction. If the newest meta page were corrupt, bbolt would silently fall
// back to the previous one. If both were corrupt, bbolt would panic with its locks held.
//
// At most one transaction may commit during the call (see newFileReader). Holding mu or flushMu
// ensures that.
func (s *Store) beginCheckedRead() (tx *bolt.Tx, r *fileReader, err error) {
	last := s.lastCommit.Load()
	m, err := s.metaPages.newest()
	if err != nil {
		return nil, nil, err
	}
	if m.txID < last.txID || m.txID > s.lastCommit.Load().txID+1 {
		return nil, nil, damageErrorf("at transaction %d, not %d", m.txID, last.txID)
	}
	err = recoverBoltPanics(func() (err error) {
		if tx, err = s.db.Begin(false); err != nil {
			return err
		}
		r = newFileReader(tx)
		if index := r.appliedIndex(); index < last.appliedIndex {
			return damageErrorf("back at entry %d of %d", index, last.appliedIndex)
		}
		return nil
	})
	if err != nil && tx != nil {
		tx.Rollback()
	}
	return tx, r, err
}

// update runs fn in a write transaction, like bbolt's Update. It does not use Update, because after
// a panic on a damaged file, Update reads that file again to roll back. That can cause a second
// panic in a place where it cannot be recovered.
func (s *Store) update(fn func(*bolt.Tx) error) error { return s.commitTx(fn, minLargeFileSize) }

// commitTx runs fn in a write transaction and commits it. The commit includes bbolt's list of free
// pages if the file has at least freeListMinSize bytes.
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
		at, err := readAppliedPosition(tx)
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

// OnDamage registers a function that is called whenever a read or write detects corruption. From
// then on, nothing is written to the file or its backup copy. OnDamage must be called before the
// store is used, and report must not call the store.
func (s *Store) OnDamage(report func(error)) { s.onDamage = report }

// reportIfDamaged returns err. If err indicates corruption on disk and a callback was registered
// with [Store.OnDamage], it also stops the store and calls the callback. The caller must not hold
// mu.
func (s *Store) reportIfDamaged(err error) error {
	if s.onDamage != nil && errors.Is(err, ErrDamaged) && !errors.Is(err, errInvalidRecord) {
		s.mu.Lock()
		s.fatalErr = err
		s.mu.Unlock()
		s.onDamage(err)
	}
	return err
}
