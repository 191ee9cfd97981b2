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
	if err := s.trim(ctx); err != nil {
		return s.noticed(err)
	}
	s.trimSecond(ctx)
	return nil
}

func (s *Store) trim(ctx context.Context) error {
	if err := s.Flush(); err != nil {
		return err
	}
	tx, file, err := s.holdStill(ctx)
	if err != nil {
		return fmt.Errorf("trim state file: %w", err)
	}
	defer file.Close()
	err = punchUnused(ctx, file)
	if tx.Rollback(); !errors.Is(err, ErrDamaged) {
		err = errors.Join(err, s.relistInUse())
	}
	if err != nil {
		return fmt.Errorf("trim state file: %w", err)
	}
	return nil
}

func (s *Store) relistInUse() error {
	s.life.RLock()
	defer s.life.RUnlock()
	s.flushing.Lock()
	defer s.flushing.Unlock()
	if s.db == nil {
		return nil
	}
	return s.relist()
}

// holdStill returns the file, and a transaction that keeps everybody from writing it.
//
// Invariant: until that ends, every reader and both meta pages have the same tree, and no list of free pages:
// to write one takes room.
func (s *Store) holdStill(ctx context.Context) (tx *bolt.Tx, file *os.File, err error) {
	for !s.life.TryLock() { // Lock would have all readers wait behind a slow one
		select {
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		case <-time.After(5 * time.Millisecond):
		}
	}
	defer s.life.Unlock()
	if s.db == nil {
		return nil, nil, ErrClosed
	}
	if file, err = os.OpenFile(s.path, os.O_RDWR, 0); err != nil {
		return nil, nil, err
	}
	err = guard(func() (err error) {
		for range 2 {
			if err := s.commit(func(*bolt.Tx) error { return nil }, math.MaxInt64); err != nil {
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

// punchUnused makes holes of the pages that a walk through the whole file does not come to.
func punchUnused(ctx context.Context, file *os.File) error {
	m, err := newestMeta(file)
	if err != nil {
		return err
	}
	end := m.end
	v := newVerifier(file, m)
	v.stop = ctx.Err
	if err := v.tree(m); err != nil {
		return err
	}
	from := uint64(2) // behind the meta pages
	for page := from; page <= end; page++ {
		if _, used := v.seen[page]; !used && page < end {
			continue
		}
		if page > from {
			if err := punch(file, int64(from)*pageSize, int64(page-from)*pageSize); err != nil {
				return err
			}
		}
		from = page + 1
	}
	return file.Sync()
}
