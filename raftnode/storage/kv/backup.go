package kv

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"

	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
)

// maxBacklogKeys is how many changed keys are remembered for the second copy; beyond, it is written anew.
const maxBacklogKeys = 1 << 18

var errBackupMismatch = errors.New("the second copy is not of this state")

// backupCopy is the second copy of a Store: a state file like the first, which has what that had a little earlier.
type backupCopy struct {
	appliedIndex atomic.Uint64 // see Second

	mu         sync.Mutex // taken behind life and before flushing; who holds life alone needs none
	store      *Store     // nil: not open
	openLazily bool       // it need not be read whole to be opened
}

func (c *backupCopy) close() {
	if c.store != nil {
		_ = c.store.Close() // it is held against the first before it is used again
	}
	c.store = nil
	c.appliedIndex.Store(0)
}

// backupBacklog is what a copy lacks that has a position and a sum.
type backupBacklog struct {
	basePosition raftPosition
	baseSum      uint64
	changedKeys  map[string]struct{} // nil: too many
}

func newBackupBacklog(at raftPosition, sum uint64) backupBacklog {
	return backupBacklog{at, sum, map[string]struct{}{}}
}

func (l *backupBacklog) add(c *changeSet) {
	if l.changedKeys == nil || len(l.changedKeys)+c.Len() > maxBacklogKeys {
		l.changedKeys = nil
		return
	}
	c.Scan(func(k string, _ []byte) bool {
		l.changedKeys[k] = struct{}{}
		return true
	})
}

// BackupIndex returns the index of the last entry in the second copy; zero while UpdateBackup has not vouched for one.
func (s *Store) BackupIndex() uint64 { return s.backup.appliedIndex.Load() }

// ReplayFunc applies the entries to a second copy that follow its last, up to an index.
type ReplayFunc func(backup *Store, upTo uint64) error

// UpdateBackup flushes, and brings the second copy to the same state, by writing what has changed. What it lacked
// when the store was opened, as after a power cut, it gets from replay, unless that is nil. One that
// is missing, damaged or of another state is written anew, if room allows so many bytes. After an error there is
// none, unless the first is the one that is broken. Apply, Flush and View go on meanwhile.
func (s *Store) UpdateBackup(hasSpace func(bytes int64) bool, replay ReplayFunc) error {
	s.dbMu.RLock()
	defer s.dbMu.RUnlock()
	if s.db == nil {
		return ErrClosed
	}
	s.backup.mu.Lock()
	defer s.backup.mu.Unlock()
	if s.checkFileInPlace() == nil && s.updateBackupIncrementally(replay) == nil {
		return nil
	}
	// Invariant: the second is given up only for a first that was just seen to be whole.
	err := s.verifyOpenFile(context.Background())
	if err == nil {
		err = s.rewriteBackup(hasSpace)
	}
	if err != nil {
		return fmt.Errorf("second copy of state file: %w", s.reportIfDamaged(err))
	}
	return nil
}

func (s *Store) openBackup() (err error) {
	if s.backup.store != nil {
		return s.backup.store.checkFileInPlace()
	}
	open := Open
	if s.backup.openLazily {
		open = OpenLazy
	}
	if _, err = os.Stat(s.path + statedir.SuffixStateBackup); err == nil {
		s.backup.store, err = open(s.path + statedir.SuffixStateBackup)
	}
	return err
}

// updateBackupIncrementally writes to the second copy what it lacks.
func (s *Store) updateBackupIncrementally(replay ReplayFunc) error {
	if err := s.openBackup(); err != nil {
		return err
	}
	var backlog, current backupBacklog
	primary, err := s.flushAndView(func() {
		backlog = s.backlog
		current = s.resetBacklog()
	})
	if err != nil {
		return err
	}
	defer primary.tx.Rollback()
	backup := s.backup.store
	if replay != nil && backup.applied.index < backlog.basePosition.index {
		if err := backup.replayToBacklog(backlog, replay); err != nil {
			s.backup.close()
			return err
		}
	}
	if backlog.changedKeys == nil || backup.applied != backlog.basePosition || backup.checksumSum != backlog.baseSum {
		return errBackupMismatch
	}
	changed := new(changeSet)
	err = recoverBoltPanics(func() error {
		for k := range backlog.changedKeys {
			changed.Set(k, bytes.Clone(primary.records.Get([]byte(k))))
		}
		return nil
	})
	if err == nil {
		err = backup.writeBackupChanges(changed, current.basePosition, primary.checksumSum)
	}
	if err == nil {
		s.backup.appliedIndex.Store(current.basePosition.index)
	}
	return err
}

// replayToBacklog brings a second copy to where a lag begins. Nothing is written unless it comes to that very state.
func (s *Store) replayToBacklog(to backupBacklog, replay ReplayFunc) error {
	err := replay(s, to.basePosition.index)
	if sum, _ := s.ChecksumSumAt(to.basePosition.index); err != nil || s.applied != to.basePosition || sum != to.baseSum {
		s.fatalErr = errBackupMismatch
		return errors.Join(errBackupMismatch, err)
	}
	return s.Flush()
}

// resetBacklog notes that a copy is about to have what the file has; under flushing.
func (s *Store) resetBacklog() backupBacklog {
	s.backlog = newBackupBacklog(s.durable, s.checksumSum)
	return s.backlog
}

// writeBackupChanges writes changes to a second copy, if they lead to the sum.
func (s *Store) writeBackupChanges(c *changeSet, at raftPosition, want uint64) error {
	if at == s.applied {
		return nil
	}
	err := s.update(func(tx *bolt.Tx) error {
		sum := s.checksumSum
		if err := writeChanges(tx, c, at, &sum); err != nil || sum == want {
			return err
		}
		return errBackupMismatch
	})
	if err == nil {
		s.applied, s.durable, s.checksumSum = at, at, want
	}
	return err
}

// rewriteBackup writes the whole copy. The old one goes first only where its room is needed.
func (s *Store) rewriteBackup(hasSpace func(int64) bool) error {
	primary, err := s.flushAndView(func() { s.resetBacklog() })
	if errors.Is(err, ErrDiskFull) {
		return errors.Join(err, s.removeBackup())
	}
	if err != nil {
		return err
	}
	defer primary.tx.Rollback()
	if size := primary.tx.Size(); !hasSpace(size) {
		if err := s.removeBackup(); err != nil || !hasSpace(size) {
			return errors.Join(ErrDiskFull, err)
		}
	}
	path := s.path + statedir.SuffixStateBackup
	at, err := primary.copyTo(path + statedir.SuffixNew)
	if errors.Is(err, ErrDamaged) || errors.Is(err, ErrClosed) {
		return err
	}
	if s.backup.close(); err == nil {
		s.backup.openLazily = true
		err = errors.Join(atomicfile.Rename(path+statedir.SuffixNew, path), s.openBackup())
	}
	if err != nil {
		return errors.Join(errors.New(err.Error()), s.removeBackup()) // its damage is not the first's
	}
	s.backup.appliedIndex.Store(at.index)
	return nil
}

func (s *Store) removeBackup() error {
	s.backup.close()
	return atomicfile.Remove(s.path + statedir.SuffixStateBackup)
}

// CheckBackup is Check for the second copy. One that is damaged counts no more, and UpdateBackup writes it anew.
func (s *Store) CheckBackup(ctx context.Context) error {
	return s.withBackup(func(c *Store) error {
		err := c.Check(ctx)
		if errors.Is(err, ErrDamaged) {
			s.backup.close()
			s.backup.openLazily = false
		}
		return err
	})
}

// trimBackup has the second copy give back the same room as the first, or all of its own.
func (s *Store) trimBackup(ctx context.Context) {
	_ = s.withBackup(func(c *Store) error { // UpdateBackup tells of a file that does not go
		if s.updateBackupIncrementally(nil) != nil || c.trimFile(ctx) != nil {
			return s.removeBackup()
		}
		return nil
	})
}

// newStoreWithBackup calls fn with the second copy, if one is open.
func (s *Store) withBackup(fn func(*Store) error) error {
	s.dbMu.RLock()
	defer s.dbMu.RUnlock()
	s.backup.mu.Lock()
	defer s.backup.mu.Unlock()
	if s.backup.store == nil {
		return nil
	}
	return fn(s.backup.store)
}
