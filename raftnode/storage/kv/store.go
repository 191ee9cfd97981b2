package kv

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	bolt "go.etcd.io/bbolt"
	berrors "go.etcd.io/bbolt/errors"

	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

var (
	metaBucket         = []byte("meta")
	dataBucket         = []byte("data")
	formatVersionKey   = []byte("format")
	appliedPositionKey = []byte("applied")
	formatVersion      = []byte{1}
)

// minMmapSize is the minimum address space in bytes that is mapped for a file. bbolt must wait for
// all readers when a file outgrows its mapping, so that should be rare.
const minMmapSize = 256 << 20

// fileGrowthStepBytes is the number of bytes by which a file grows at a time.
const fileGrowthStepBytes = 1 << 20

// minLargeFlushKeys is the number of changed keys from which a flush adds long runs of new pages. It
// fills them as far as a B-tree is filled on average, instead of by half.
const minLargeFlushKeys = 8000

// Store is one open state file. All methods are safe for concurrent use. Calls of [Store.Apply] are
// serialized, and so are calls of [Store.Flush]. One of each can run concurrently with any number
// of [Store.View] calls.
type Store struct {
	path     string
	onDamage func(error) // called when a read or write detects corruption; set by OnDamage

	// dbMu is read-locked by every user of db, and write-locked by [Store.Replace] and
	// [Store.Close].
	dbMu      sync.RWMutex
	db        *bolt.DB        // nil once the store is closed
	file      *os.File        // the file underlying db
	metaPages mappedMetaPages // of file

	lastCommit    atomic.Pointer[commitInfo]
	fullyVerified atomic.Bool // the whole file has been verified since it was opened
	abortingScans atomic.Bool // AbortLongScans was called, so operations that read much of the file fail
	backup        backupCopy

	checksumSumHistory checksumSumHistory

	flushMu       sync.Mutex    // serializes flushes; acquired before mu
	checksumSum   uint64        // sum of the checksums of the records in the file; guarded by flushMu
	backupBacklog backupBacklog // guarded by flushMu
	redo          redoLog       // guarded by flushMu

	mu              sync.Mutex   // guards the fields below
	pendingChanges  *changeSet   // applied, but not yet being flushed
	flushingChanges *changeSet   // being written by Flush; nil otherwise
	unsavedChanges  *changeSet   // the pending changes that the redo log lacks
	pendingBytes    int          // see [Pending]
	savedIndex      uint64       // see [Pending]
	appliedPosition raftPosition // invariant: appliedPosition >= durablePosition
	durablePosition raftPosition
	fatalErr        error // if set, all applies and flushes fail with this error
}

// raftPosition identifies a raft entry by its index and term.
type raftPosition struct{ index, term uint64 }

// Open opens the state file at path, or creates an empty one. The directory must exist. Open first
// reads and verifies the whole file. If the file is damaged, Open returns [ErrDamaged] and leaves
// the file unchanged.
func Open(path string) (*Store, error) {
	s := &Store{path: path, pendingChanges: newChangeSet()}
	if err := s.open(false); err != nil {
		return nil, fmt.Errorf("open state file: %w", err)
	}
	return s, nil
}

func (s *Store) open(lazy bool) error {
	if err := createIfMissing(s.path); err != nil {
		return err
	}
	file, err := openAndLockFile(s.path)
	if err != nil {
		return err
	}
	sum, err := s.verifyOnOpen(file, lazy)
	size, err2 := file.Seek(0, io.SeekEnd)
	if err = errors.Join(err, err2); err != nil {
		file.Close()
		return err
	}
	options := boltOptions()
	options.InitialMmapSize = max(minMmapSize, 2*int(size))
	options.OpenFile = func(string, int, os.FileMode) (*os.File, error) { return file, nil }
	db, err := openBolt(s.path, options)
	if err != nil {
		return err
	}
	var at raftPosition
	err = recoverBoltPanics(func() error {
		return db.View(func(tx *bolt.Tx) (err error) {
			at, err = readAppliedPosition(tx)
			s.lastCommit.Store(&commitInfo{uint64(tx.ID()), at.index})
			return err
		})
	})
	if err != nil {
		return errors.Join(err, db.Close())
	}
	if s.metaPages, err = mapMetaPages(file); err != nil {
		return errors.Join(err, db.Close())
	}
	db.AllocSize = fileGrowthStepBytes
	s.checksumSumHistory.reset(at.index, sum)
	s.db, s.appliedPosition, s.durablePosition = db, at, at
	s.file, s.checksumSum, s.backupBacklog = file, sum, newBackupBacklog(at, sum)
	s.loadRedoLog()
	return nil
}

// createIfMissing atomically creates an empty state file at path, unless a file exists there.
func createIfMissing(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	tempPath := path + statedir.SuffixNew
	if err := os.Remove(tempPath); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if _, err := writeStateFile(tempPath, EmptyReader{}, raftPosition{}); err != nil {
		return err
	}
	return atomicfile.Rename(tempPath, path)
}

// openAndLockFile opens the file and locks it against other processes.
func openAndLockFile(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err = syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err == nil {
		return file, nil
	}
	file.Close()
	if errors.Is(err, syscall.EWOULDBLOCK) {
		err = ErrInUse
	}
	return nil, err
}

// verifyOnOpen verifies the file and returns the sum of its record checksums. If lazy is true, it
// first tries quickVerify, which checks only the meta page, root page and free page list of a large
// file. It verifies the whole file only if that does not succeed.
func (s *Store) verifyOnOpen(file *os.File, lazy bool) (uint64, error) {
	if lazy {
		if sum, ok := quickVerify(file); ok {
			return sum, nil
		}
	}
	sum, err := verifyFile(file)
	s.fullyVerified.Store(err == nil)
	return sum, err
}

func boltOptions() *bolt.Options {
	return &bolt.Options{
		Timeout:        2 * time.Second,
		NoFreelistSync: true,
		FreelistType:   bolt.FreelistMapType,
		NoStatistics:   true,
		PageSize:       pageSize,
	}
}

func openBolt(path string, options *bolt.Options) (db *bolt.DB, err error) {
	err = recoverBoltPanics(func() (err error) {
		db, err = bolt.Open(path, 0o600, options)
		return err
	})
	switch {
	case errors.Is(err, berrors.ErrTimeout):
		return nil, ErrInUse
	case errors.Is(err, berrors.ErrInvalid), errors.Is(err, berrors.ErrChecksum), errors.Is(err, berrors.ErrVersionMismatch):
		return nil, fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	return db, err
}

// initBuckets creates the buckets and the metadata of a new file.
func initBuckets(tx *bolt.Tx) error {
	meta, err := tx.CreateBucketIfNotExists(metaBucket)
	if err != nil {
		return err
	}
	if _, err := tx.CreateBucketIfNotExists(dataBucket); err != nil {
		return err
	}
	if err := meta.Put(formatVersionKey, withChecksum(formatVersionKey, formatVersion)); err != nil {
		return err
	}
	return writePositionAndChecksumSum(tx, raftPosition{}, 0)
}

func readAppliedPosition(tx *bolt.Tx) (raftPosition, error) {
	meta := tx.Bucket(metaBucket)
	if meta == nil || tx.Bucket(dataBucket) == nil {
		return raftPosition{}, fmt.Errorf("%w: a table is missing", ErrDamaged)
	}
	format, ok := stripChecksum(formatVersionKey, meta.Get(formatVersionKey))
	if !ok {
		return raftPosition{}, fmt.Errorf("%w: format", ErrDamaged)
	}
	if string(format) != string(formatVersion) {
		return raftPosition{}, fmt.Errorf("state file has format %x, this version reads %x", format, formatVersion)
	}
	at, ok := stripChecksum(appliedPositionKey, meta.Get(appliedPositionKey))
	if !ok || len(at) != 16 {
		return raftPosition{}, fmt.Errorf("%w: applied index", ErrDamaged)
	}
	return raftPosition{binary.BigEndian.Uint64(at), binary.BigEndian.Uint64(at[8:])}, nil
}

func writePositionAndChecksumSum(tx *bolt.Tx, at raftPosition, sum uint64) error {
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, at.index), at.term)
	meta := tx.Bucket(metaBucket)
	return errors.Join(meta.Put(appliedPositionKey, withChecksum(appliedPositionKey, b)), meta.Put(checksumSumKey, withChecksum(checksumSumKey, binary.BigEndian.AppendUint64(b, sum))))
}

// AppliedPosition returns the index and term of the last applied entry, whether or not it has been flushed.
func (s *Store) AppliedPosition() (index, term uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.appliedPosition.index, s.appliedPosition.term
}

// DurableIndex returns the index of the last entry whose effects are in the file. The raft log may
// be compacted up to this index.
func (s *Store) DurableIndex() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.durablePosition.index
}

// PendingKeyCount returns the number of changed keys that are waiting for [Store.Flush].
func (s *Store) PendingKeyCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pendingChanges.Len()
}

// Apply calls fn to apply the raft entry at index. It keeps all of fn's writes, or none of them if
// fn returns an error. The index must be greater than the last applied index. fn must be a pure
// function of the data that it reads, and must not call the store.
func (s *Store) Apply(index, term uint64, fn func(Writer) error) error {
	return s.reportIfDamaged(s.apply(index, term, fn))
}

func (s *Store) apply(index, term uint64, fn func(Writer) error) error {
	s.dbMu.RLock()
	defer s.dbMu.RUnlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkUsable(); err != nil {
		return err
	}
	if index <= s.appliedPosition.index {
		return fmt.Errorf("apply entry %d after entry %d", index, s.appliedPosition.index)
	}
	var written *Layer
	var sumDelta uint64
	err := s.readWithChanges(s.pendingChanges, func(r Reader) error {
		written = NewLayer(r)
		err := fn(written)
		sumDelta = written.checksumSumDelta()
		return err
	})
	if err != nil {
		return err
	}
	written.changes.Scan(func(k string, v []byte) bool {
		s.pendingChanges.Set(k, v)
		s.unsavedChanges.Set(k, v)
		s.pendingBytes += len(k) + len(v)
		return true
	})
	s.appliedPosition = raftPosition{index, term}
	s.checksumSumHistory.add(index, sumDelta)
	return nil
}

func (s *Store) checkUsable() error {
	if s.db == nil {
		return ErrClosed
	}
	return s.fatalErr
}

// readWithChanges calls fn with a reader that looks up keys first in the in-memory changes top,
// then in the changes being flushed, and then in the file. The caller must hold dbMu and mu.
func (s *Store) readWithChanges(top *changeSet, fn func(Reader) error) error {
	tx, r, err := s.beginLayeredRead(top, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	return recoverReadPanics(func() error { return fn(r) })
}

// beginLayeredRead opens a read transaction and returns it with a reader that looks up keys first
// in the in-memory changes top, then in the changes being flushed, and then in the file. If
// aborting is not nil, setting it ends the reader's long scans. The caller must hold mu, which
// ensures that the file contains no changes newer than those being flushed.
func (s *Store) beginLayeredRead(top *changeSet, aborting *atomic.Bool) (*bolt.Tx, Reader, error) {
	tx, file, err := s.beginCheckedRead()
	if err != nil {
		return nil, nil, err
	}
	file.abortingScans = aborting
	var r Reader = file
	for _, c := range []*changeSet{s.flushingChanges, top} {
		if c != nil && c.Len() > 0 {
			r = &Layer{r, c}
		}
	}
	return tx, r, nil
}

// View calls fn with the state as of the last applied entry. Later entries may be applied and
// flushed in the meantime, but fn does not see them. fn should return quickly, because a write that
// needs to grow the file waits for it. fn must not call the store.
func (s *Store) View(fn func(Reader) error) error {
	return s.ViewWithIndex(func(r Reader, _ uint64) error { return fn(r) })
}

// ViewWithIndex is like [Store.View], but also passes the index of the last applied entry to fn.
func (s *Store) ViewWithIndex(fn func(r Reader, applied uint64) error) error {
	return s.ViewWithPosition(func(r Reader, index, _ uint64) error { return fn(r, index) })
}

// ViewWithPosition is like [Store.View], but also passes the index and term of the last applied
// entry to fn.
func (s *Store) ViewWithPosition(fn func(r Reader, index, term uint64) error) error {
	s.dbMu.RLock()
	defer s.dbMu.RUnlock()
	if s.db == nil {
		return ErrClosed
	}
	s.mu.Lock()
	at := s.appliedPosition
	tx, r, err := s.beginLayeredRead(s.pendingChanges.Copy(), &s.abortingScans)
	s.mu.Unlock()
	if err != nil {
		return s.reportIfDamaged(err)
	}
	defer tx.Rollback()
	var fnErr error // fn's error may concern another file, so it is not reported as damage to this one
	if err := recoverReadPanics(func() error { fnErr = fn(r, at.index, at.term); return nil }); err != nil {
		return s.reportIfDamaged(err)
	}
	return fnErr
}

// ViewVerified is like [Store.ViewWithPosition], but first reads all records and checks the sum of
// their checksums, as [Store.WriteSnapshot] does. Only that sum reveals a record that is intact but
// outdated.
func (s *Store) ViewVerified(fn func(r Reader, index, term uint64) error) error {
	return s.ViewWithPosition(func(r Reader, index, term uint64) error {
		want, isKnown := s.ChecksumSumAt(index)
		var got uint64
		for key, value := range r.Scan(nil, nil) {
			got += uint64(recordChecksum(key, value))
		}
		if isKnown && got != want {
			panicCorrupt("sum of the checksums at entry %d", index)
		}
		return fn(r, index, term)
	})
}

// Flush writes all pending changes and the applied index in one transaction, and returns when they
// are synced. After [ErrDiskFull] it may be retried. Any other error stops the store permanently.
func (s *Store) Flush() error {
	s.dbMu.RLock()
	defer s.dbMu.RUnlock()
	s.flushMu.Lock()
	defer s.flushMu.Unlock()
	return s.reportIfDamaged(s.flushLocked())
}

func (s *Store) flushLocked() error {
	at, err := s.beginFlush()
	if err != nil || at == (raftPosition{}) {
		return err
	}
	sum := s.checksumSum
	if err = s.update(func(tx *bolt.Tx) error { return writeChanges(tx, s.flushingChanges, at, &sum) }); err == nil {
		s.checksumSum = sum
		s.backupBacklog.add(s.flushingChanges)
		os.Remove(s.redoPath()) // a redo log that remains does not match the file, and is ignored
	}
	if vfs.IsDiskFull(err) {
		err = fmt.Errorf("%w: %v", ErrDiskFull, err)
	}
	return s.finishFlush(at, err)
}

// beginFlush moves the pending changes to flushingChanges and returns the applied position. It
// returns the zero position if there is nothing to flush.
func (s *Store) beginFlush() (raftPosition, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkUsable(); err != nil {
		return raftPosition{}, err
	}
	if s.appliedPosition == s.durablePosition {
		return raftPosition{}, nil
	}
	s.flushingChanges, s.pendingChanges = s.pendingChanges, newChangeSet()
	s.unsavedChanges, s.pendingBytes = newChangeSet(), 0
	return s.appliedPosition, nil
}

// finishFlush completes a flush that ended with err. After a success, the changes in
// flushingChanges are durable. After a failure, they become pending again.
func (s *Store) finishFlush(at raftPosition, err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	inFlight := s.flushingChanges
	s.flushingChanges = nil
	if err == nil {
		s.durablePosition = at
		s.startRedoLog()
		return nil
	}
	s.pendingChanges.Scan(func(k string, v []byte) bool {
		inFlight.Set(k, v)
		return true
	})
	s.pendingChanges, s.unsavedChanges = inFlight, inFlight.Copy()
	err = fmt.Errorf("flush state file: %w", err)
	if !errors.Is(err, ErrDiskFull) {
		s.fatalErr = err
	}
	return err
}

// writeChanges writes the changes and the applied position in tx. It also updates *sum, the sum of
// the checksums of all records.
func writeChanges(tx *bolt.Tx, c *changeSet, at raftPosition, sum *uint64) (err error) {
	before, seen := newFileReader(tx), map[uint64]bool{}
	data := tx.Bucket(dataBucket)
	if c.Len() >= minLargeFlushKeys {
		data.FillPercent = 0.7
	}
	c.Scan(func(k string, v []byte) bool {
		key := []byte(k)
		if old := before.verifyBeforeWrite(key, v == nil, seen); old != nil {
			*sum -= uint64(recordChecksum(key, old))
		}
		if v == nil {
			err = data.Delete(key)
		} else {
			stored := withChecksum(key, v)
			*sum += storedChecksum(stored)
			err = data.Put(key, stored)
		}
		return err == nil
	})
	if err != nil {
		return err
	}
	return writePositionAndChecksumSum(tx, at, *sum)
}

// Close flushes and closes the store. Further calls do nothing.
func (s *Store) Close() error {
	s.AbortLongScans()
	s.dbMu.Lock()
	defer s.dbMu.Unlock()
	if s.db == nil {
		return nil
	}
	var err error
	if s.fatalErr == nil {
		err = s.flushLocked()
	}
	if s.fatalErr == nil && s.backup.store != nil {
		_ = s.updateBackupIncrementally(nil) // if this fails, the raft log has what the backup lacks
	}
	return errors.Join(err, s.closeFiles())
}

func (s *Store) closeFiles() error {
	s.backup.close()
	db := s.db
	s.db = nil
	return errors.Join(recoverBoltPanics(db.Close), s.metaPages.unmap())
}
