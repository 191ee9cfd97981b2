package kv

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"

	bolt "go.etcd.io/bbolt"

	"redhen/provision/atomicfile"
)

// Snapshot describes a file that Copy wrote.
type Snapshot struct {
	Index, Term uint64   // of the last entry applied in it
	Size        int64    // bytes of the file
	Hash        [32]byte // SHA-256 of the file
}

// copyBatch is how many bytes of entries a transaction of Copy writes.
const copyBatch = 8 << 20

// Copy flushes and writes the state as one compact, synced file that Open and
// Replace accept. A file at path is replaced. Apply and Flush go on meanwhile.
func (s *Store) Copy(path string) (Snapshot, error) {
	snap, err := s.copy(path)
	if err != nil {
		return Snapshot{}, fmt.Errorf("copy state file: %w", s.noticed(err))
	}
	return snap, nil
}

func (s *Store) copy(path string) (Snapshot, error) {
	s.life.RLock()
	defer s.life.RUnlock()
	now, err := s.flushed(func() {})
	if err != nil {
		return Snapshot{}, err
	}
	defer now.tx.Rollback()
	at, err := now.copyTo(path)
	if err != nil {
		return Snapshot{}, err
	}
	size, hash, err := HashFile(path)
	return Snapshot{at.index, at.term, size, hash}, err
}

// moment is the file as it was after a flush, until tx ends.
type moment struct {
	tx      *bolt.Tx
	records *fileReader
	sum     uint64
}

// copyTo writes the records, which must have their sum, to a new file.
func (m moment) copyTo(path string) (at position, err error) {
	err = guardFaults(func() error {
		if at, err = readPosition(m.tx); err != nil {
			return err
		}
		got, err := writeFile(path, m.records, at)
		if err == nil && got != m.sum {
			return errSum
		}
		return err
	})
	if err != nil {
		os.Remove(path)
	}
	return at, err
}

// flushed flushes and returns exactly what was flushed; then runs before the next flush.
func (s *Store) flushed(then func()) (m moment, err error) {
	s.flushing.Lock()
	defer s.flushing.Unlock()
	if err := s.flush(); err != nil {
		return m, err
	}
	if err := s.probe(); err != nil {
		return m, err
	}
	then()
	err = guard(func() (err error) {
		if m.tx, err = s.db.Begin(false); err == nil {
			m.records, m.sum = readerOf(m.tx), s.sum
			m.records.ending = &s.ending
		}
		return err
	})
	if err != nil && m.tx != nil {
		m.tx.Rollback()
	}
	return m, err
}

// writeFile writes a new file with r's entries, and returns their sum.
func writeFile(path string, r Reader, at position) (uint64, error) {
	w, err := newFileWriter(path)
	if err != nil {
		return 0, err
	}
	defer w.close()
	for k, v := range r.Scan(nil, nil) {
		if err := w.put(k, v); err != nil {
			return 0, err
		}
	}
	return w.sum, w.finish(at)
}

// fileWriter fills a new file, best in ascending order of keys. Nothing is synced
// before all is written: the file does not count until then.
type fileWriter struct {
	db    *bolt.DB
	file  *os.File // db's
	tx    *bolt.Tx
	bytes int
	sum   uint64
	last  []byte // the highest key
}

func newFileWriter(path string) (*fileWriter, error) {
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	options := fileOptions()
	options.NoSync, options.NoGrowSync = true, true
	var file *os.File
	options.OpenFile = func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		file, err = os.OpenFile(name, flag, mode)
		return file, err
	}
	db, err := openBolt(path, options)
	if err != nil {
		return nil, err
	}
	if err := db.Update(writeEmpty); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &fileWriter{db: db, file: file}, nil
}

// put adds a record, unless one has that key.
func (w *fileWriter) put(k, v []byte) (err error) {
	if w.tx == nil {
		if w.tx, err = w.db.Begin(true); err != nil {
			return err
		}
	}
	b := w.tx.Bucket(dataBucket)
	b.FillPercent = 0.95 // keys come behind the last
	if bytes.Compare(k, w.last) > 0 {
		w.last = append(w.last[:0], k...)
	} else if b.Get(k) != nil {
		return nil
	}
	stored := seal(k, v)
	w.sum += share(stored)
	if w.bytes += len(k) + len(v); w.bytes < copyBatch {
		return b.Put(k, stored)
	}
	w.bytes = 0
	err = errors.Join(b.Put(k, stored), w.tx.Commit())
	w.tx = nil
	return err
}

func (w *fileWriter) finish(at position) error {
	if w.tx != nil {
		if err := w.tx.Commit(); err != nil {
			return err
		}
	}
	err := w.db.Update(func(tx *bolt.Tx) error {
		w.db.NoFreelistSync = tx.Size() < large
		return writePosition(tx, at, w.sum)
	})
	if err != nil {
		return err
	}
	stamp(w.file)
	return errors.Join(w.db.Sync(), w.db.Close())
}

func (w *fileWriter) close() {
	if w.tx != nil {
		w.tx.Rollback() // Close would wait for it
	}
	w.db.Close()
}

// HashFile returns the size of a file, whole or damaged, and its SHA-256.
func HashFile(path string) (size int64, sum [32]byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, sum, err
	}
	defer f.Close()
	h := sha256.New()
	if size, err = io.Copy(h, f); err != nil {
		return 0, sum, err
	}
	return size, [32]byte(h.Sum(nil)), nil
}

// Replace verifies the file at path, which must be in the directory of the store,
// and puts it in the place of the store's own: pending changes and the second copy go. It
// waits for running Views. A file that fails the check changes nothing.
func (s *Store) Replace(path string) error {
	s.life.Lock()
	defer s.life.Unlock()
	if s.db == nil {
		return ErrClosed
	}
	if err := checkFile(path); err != nil {
		return fmt.Errorf("replace state file: %w", err)
	}
	if err := s.dropSecond(); err != nil { // it must not pass for a copy of the new one
		return fmt.Errorf("replace state file: %w", err)
	}
	shut := s.shut() // the old file's last words do not matter, but are told if the rest fails
	if err := atomicfile.Rename(path, s.path); err != nil {
		return fmt.Errorf("replace state file: %w", errors.Join(err, shut))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending, s.frozen, s.broken = new(changes), nil, nil
	if err := s.open(false); err != nil {
		return fmt.Errorf("replace state file: %w", err)
	}
	return nil
}

// checkFile verifies and syncs a file that came from another box.
func checkFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := verify(f); err != nil {
		return err
	}
	return f.Sync()
}
