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
		return s.db.View(func(tx *bolt.Tx) error { // as long as it is open, none of its pages is used for anything else
			v := &verifier{stop: ctx.Err, file: s.file, end: uint64(tx.Size()) / pageSize, seen: map[uint64]struct{}{}}
			return v.tree(uint64(tx.Cursor().Bucket().Root()))
		})
	})
}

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
func (s *Store) update(fn func(*bolt.Tx) error) error {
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
		if err == nil {
			err = tx.Commit()
		}
		if err == nil {
			s.written.Store(next)
		}
		return err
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
