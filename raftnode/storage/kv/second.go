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

// maxLag is how many changed keys are remembered for the second copy; beyond, it is written anew.
const maxLag = 1 << 18

var errUnlike = errors.New("the second copy is not of this state")

// second is the second copy of a Store: a state file like the first, which has what that had a little earlier.
type second struct {
	index atomic.Uint64 // see Second

	mu      sync.Mutex // taken behind life and before flushing; who holds life alone needs none
	store   *Store     // nil: not open
	resumes bool       // it need not be read whole to be opened
}

func (c *second) close() {
	if c.store != nil {
		_ = c.store.Close() // it is held against the first before it is used again
	}
	c.store = nil
	c.index.Store(0)
}

// lag is what a copy lacks that has a position and a sum.
type lag struct {
	at   position
	sum  uint64
	keys map[string]struct{} // nil: too many
}

func newLag(at position, sum uint64) lag { return lag{at, sum, map[string]struct{}{}} }

func (l *lag) add(c *changes) {
	if l.keys == nil || len(l.keys)+c.Len() > maxLag {
		l.keys = nil
		return
	}
	c.Scan(func(k string, _ []byte) bool {
		l.keys[k] = struct{}{}
		return true
	})
}

// Second returns the index of the last entry in the second copy; zero while KeepSecond has not vouched for one.
func (s *Store) Second() uint64 { return s.second.index.Load() }

// Replay applies the entries to a second copy that follow its last, up to an index.
type Replay func(second *Store, upTo uint64) error

// KeepSecond flushes, and brings the second copy to the same state, by writing what has changed. What it lacked
// when the store was opened, as after a power cut, it gets from replay, unless that is nil. One that
// is missing, damaged or of another state is written anew, if room allows so many bytes. After an error there is
// none, unless the first is the one that is broken. Apply, Flush and View go on meanwhile.
func (s *Store) KeepSecond(room func(bytes int64) bool, replay Replay) error {
	s.life.RLock()
	defer s.life.RUnlock()
	if s.db == nil {
		return ErrClosed
	}
	s.second.mu.Lock()
	defer s.second.mu.Unlock()
	if s.inPlace() == nil && s.follow(replay) == nil {
		return nil
	}
	// Invariant: the second is given up only for a first that was just seen to be whole.
	err := s.check(context.Background())
	if err == nil {
		err = s.renewSecond(room)
	}
	if err != nil {
		return fmt.Errorf("second copy of state file: %w", s.noticed(err))
	}
	return nil
}

func (s *Store) openSecond() (err error) {
	if s.second.store != nil {
		return s.second.store.inPlace()
	}
	open := Open
	if s.second.resumes {
		open = Resume
	}
	if _, err = os.Stat(s.path + statedir.DotSecond); err == nil {
		s.second.store, err = open(s.path + statedir.DotSecond)
	}
	return err
}

// follow writes to the second copy what it lacks.
func (s *Store) follow(replay Replay) error {
	if err := s.openSecond(); err != nil {
		return err
	}
	var lacks, now lag
	first, err := s.flushed(func() {
		lacks = s.lag
		now = s.restartLag()
	})
	if err != nil {
		return err
	}
	defer first.tx.Rollback()
	c := s.second.store
	if replay != nil && c.applied.index < lacks.at.index {
		if err := c.catchUp(lacks, replay); err != nil {
			s.second.close()
			return err
		}
	}
	if lacks.keys == nil || c.applied != lacks.at || c.sum != lacks.sum {
		return errUnlike
	}
	changed := new(changes)
	err = guard(func() error {
		for k := range lacks.keys {
			changed.Set(k, bytes.Clone(first.records.Get([]byte(k))))
		}
		return nil
	})
	if err == nil {
		err = c.take(changed, now.at, first.sum)
	}
	if err == nil {
		s.second.index.Store(now.at.index)
	}
	return err
}

// catchUp brings a second copy to where a lag begins. Nothing is written unless it comes to that very state.
func (s *Store) catchUp(to lag, replay Replay) error {
	err := replay(s, to.at.index)
	if sum, _ := s.SumAt(to.at.index); err != nil || s.applied != to.at || sum != to.sum {
		s.broken = errUnlike
		return errors.Join(errUnlike, err)
	}
	return s.Flush()
}

// restartLag notes that a copy is about to have what the file has; under flushing.
func (s *Store) restartLag() lag {
	s.lag = newLag(s.durable, s.sum)
	return s.lag
}

// take writes changes to a second copy, if they lead to the sum.
func (s *Store) take(c *changes, at position, want uint64) error {
	if at == s.applied {
		return nil
	}
	err := s.update(func(tx *bolt.Tx) error {
		sum := s.sum
		if err := writeChanges(tx, c, at, &sum); err != nil || sum == want {
			return err
		}
		return errUnlike
	})
	if err == nil {
		s.applied, s.durable, s.sum = at, at, want
	}
	return err
}

// renewSecond writes the whole copy. The old one goes first only where its room is needed.
func (s *Store) renewSecond(room func(int64) bool) error {
	first, err := s.flushed(func() { s.restartLag() })
	if errors.Is(err, ErrFull) {
		return errors.Join(err, s.dropSecond())
	}
	if err != nil {
		return err
	}
	defer first.tx.Rollback()
	if size := first.tx.Size(); !room(size) {
		if err := s.dropSecond(); err != nil || !room(size) {
			return errors.Join(ErrFull, err)
		}
	}
	path := s.path + statedir.DotSecond
	at, err := first.copyTo(path + statedir.DotNew)
	if errors.Is(err, ErrDamaged) || errors.Is(err, ErrClosed) {
		return err
	}
	if s.second.close(); err == nil {
		s.second.resumes = true
		err = errors.Join(atomicfile.Rename(path+statedir.DotNew, path), s.openSecond())
	}
	if err != nil {
		return errors.Join(errors.New(err.Error()), s.dropSecond()) // its damage is not the first's
	}
	s.second.index.Store(at.index)
	return nil
}

func (s *Store) dropSecond() error {
	s.second.close()
	return atomicfile.Remove(s.path + statedir.DotSecond)
}

// CheckSecond is Check for the second copy. One that is damaged counts no more, and KeepSecond writes it anew.
func (s *Store) CheckSecond(ctx context.Context) error {
	return s.withSecond(func(c *Store) error {
		err := c.Check(ctx)
		if errors.Is(err, ErrDamaged) {
			s.second.close()
			s.second.resumes = false
		}
		return err
	})
}

// trimSecond has the second copy give back the same room as the first, or all of its own.
func (s *Store) trimSecond(ctx context.Context) {
	_ = s.withSecond(func(c *Store) error { // KeepSecond tells of a file that does not go
		if s.follow(nil) != nil || c.trim(ctx) != nil {
			return s.dropSecond()
		}
		return nil
	})
}

// withSecond calls fn with the second copy, if one is open.
func (s *Store) withSecond(fn func(*Store) error) error {
	s.life.RLock()
	defer s.life.RUnlock()
	s.second.mu.Lock()
	defer s.second.mu.Unlock()
	if s.second.store == nil {
		return nil
	}
	return fn(s.second.store)
}
