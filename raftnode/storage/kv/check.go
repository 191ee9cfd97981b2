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
	s.life.RLock()
	defer s.life.RUnlock()
	if s.db == nil {
		return ErrClosed
	}
	if err := s.check(ctx); err != nil {
		return fmt.Errorf("check state file: %w", s.noticed(err))
	}
	return nil
}

func (s *Store) check(ctx context.Context) error {
	if err := errors.Join(s.inPlace(), s.probe()); err != nil {
		return err
	}
	return guard(func() error {
		tx, m, err := s.pin()
		if err != nil {
			return err
		}
		defer tx.Rollback()
		v := newVerifier(s.file, m)
		v.stop = func() error {
			if s.ending.Load() {
				return ErrClosed
			}
			return ctx.Err()
		}
		if err = v.tree(m); err == nil {
			s.checked.Store(true)
		}
		return err
	})
}

// pin begins a transaction: as long as that is open, none of its pages is used for anything else.
func (s *Store) pin() (tx *bolt.Tx, m metaPage, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if tx, err = s.db.Begin(false); err != nil {
		return nil, m, err
	}
	if err = guard(func() error { m, _ = metaOf(tx); return nil }); err != nil {
		tx.Rollback()
	}
	return tx, m, err
}

// Checked reports whether the whole file was verified since it was opened. Until then each page that
// is read is true in itself, but one may be of an earlier day, where a disk did not write what it confirmed.
func (s *Store) Checked() bool { return s.checked.Load() }

// EndWalks has all that reads much of the file end with ErrClosed, from now on: a long scan of a View,
// Check, Copy, and the writing of a whole second copy. It is for when the store is about to be closed.
func (s *Store) EndWalks() { s.ending.Store(true) }

// inPlace checks that the file that is open is the one that the next start would find.
func (s *Store) inPlace() error {
	open, err := s.file.Stat()
	if err != nil {
		return err
	}
	named, err := os.Stat(s.path)
	if errors.Is(err, os.ErrNotExist) || err == nil && !os.SameFile(open, named) {
		return damaged("it is gone, or another has its name")
	}
	return err
}

// written is the last transaction of a file, and the entry that it reached.
type written struct{ tx, index uint64 }

// probe comes before every transaction. Without the newest meta page bbolt would silently go
// back to the one before, and without any it would panic with its locks held.
func (s *Store) probe() error {
	last := s.written.Load()
	m, err := newestMeta(s.file)
	if err != nil {
		return err
	}
	if m.tx < last.tx || m.tx > s.written.Load().tx+1 {
		return damaged("at transaction %d, not %d", m.tx, last.tx)
	}
	return guard(func() error {
		return s.db.View(func(tx *bolt.Tx) error {
			at, err := readPosition(tx)
			if err == nil && at.index < last.index {
				return damaged("back at entry %d of %d", at.index, last.index)
			}
			return err
		})
	})
}

// update is bbolt's Update, but for what that does after a panic: it would walk the damaged file where nobody can recover.
func (s *Store) update(fn func(*bolt.Tx) error) error { return s.commit(fn, large) }

// commit is update; from a size on, it writes the list of free pages.
func (s *Store) commit(fn func(*bolt.Tx) error, listFrom int64) error {
	if err := s.probe(); err != nil {
		return err
	}
	return guard(func() error {
		tx, err := s.db.Begin(true)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if err := fn(tx); err != nil {
			return err
		}
		at, err := readPosition(tx)
		next := &written{uint64(tx.ID()), at.index}
		listed := tx.Size() >= listFrom
		if s.db.NoFreelistSync = !listed; err == nil {
			err = tx.Commit()
		}
		if err != nil {
			return err
		}
		if s.written.Store(next); listed {
			stamp(s.file)
		}
		return nil
	})
}

// OnDamage has tell called whenever reading or writing comes upon rot; from then on nothing is
// written to the file or its second copy. It is for before the Store is used; tell may not call it.
func (s *Store) OnDamage(tell func(error)) { s.tell = tell }

// noticed passes an error on, and tells of it if it is rot. The caller does not hold mu.
func (s *Store) noticed(err error) error {
	if s.tell != nil && errors.Is(err, ErrDamaged) && !errors.Is(err, errNonsense) {
		s.mu.Lock()
		s.broken = err
		s.mu.Unlock()
		s.tell(err)
	}
	return err
}
