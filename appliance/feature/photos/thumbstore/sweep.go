package thumbstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"redhen/provision/statedir"
)

// Sweep drops the entries of versions that are not in the space, and wipes their prints.
// It spares those that may come back: back is told when a version was first missed.
func (s *Shelf) Sweep(now time.Time, there func(Key) bool, back func(key Key, missed time.Time) bool) (spared int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, e := range s.entries {
		gone := uint32(0)
		if !there(key) {
			gone = cmp.Or(e.gone, uint32(now.Unix()/60), 1)
			if !back(key, time.Unix(int64(gone)*60, 0)) {
				s.files.wipe(key, e.place)
				s.set(key, Entry{State: dropped})
				continue
			}
			spared++
		}
		if gone != e.gone {
			e.gone = gone
			s.set(key, e)
		}
	}
	return spared
}

// slack is how many dead bytes are not worth a new file.
const slack = 1 << 20

// Wasteful reports whether much of the files is dead.
func (s *Shelf) Wasteful() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	live := int64(0)
	for _, e := range s.entries {
		live += RecordSize + e.place.room()
	}
	all := s.files.facts.end + s.files.jpegs.end
	return all > live+live/2+slack || s.files.facts.end > 4*RecordSize*int64(len(s.entries))+slack || live == 0 && all > 0
}

// Compact writes the files anew, without what is dead. The shelf is used meanwhile; one
// Compact or Sweep runs at a time.
func (s *Shelf) Compact(ctx context.Context) (err error) {
	next, err := s.open(statedir.DotNew, os.O_CREATE|os.O_TRUNC)
	if err == nil {
		err = s.moveTo(ctx, &next)
	}
	if err != nil {
		next.close()
		s.eachFile(func(name string) error { return s.cfg.Disk.Remove(name + statedir.DotNew) })
		return fmt.Errorf("compact prints: %w", err)
	}
	return nil
}

// eachFile calls fn with the names of both files, if they are on a disk.
func (s *Shelf) eachFile(fn func(name string) error) error {
	if s.cfg.Path == "" {
		return nil
	}
	return errors.Join(fn(s.cfg.Path+statedir.DotPrints), fn(s.cfg.Path+statedir.DotFacts))
}

func (s *Shelf) moveTo(ctx context.Context, next *pair) error {
	s.mu.RLock()
	keys := slices.SortedFunc(maps.Keys(s.entries), func(a, b Key) int { return cmp.Compare(s.entries[a].place.at, s.entries[b].place.at) })
	s.mu.RUnlock()
	moved := make(map[Key]place, len(keys))
	for _, key := range keys {
		s.mu.RLock()
		err := s.move(key, next, moved)
		s.mu.RUnlock()
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.finish(next, moved)
}

// move copies one print, unless it is moved already. mu is held.
func (s *Shelf) move(key Key, next *pair, moved map[Key]place) (err error) {
	if moved[key].size > 0 {
		return nil
	}
	jpeg := s.files.read(key, s.entries[key].place)
	if jpeg == nil {
		return nil
	}
	if !s.cfg.Room() {
		return ErrNotKept
	}
	moved[key], err = next.write(key, jpeg)
	return err
}

// finish moves what came meanwhile, and puts the new files in place. Where only one of them
// gets there, no print is found where its entry says, and all wait again. mu is held.
func (s *Shelf) finish(next *pair, moved map[Key]place) error {
	if s.closed {
		return os.ErrClosed
	}
	entries, records := make(map[Key]Entry, len(s.entries)), []byte{}
	for key, e := range s.entries {
		if err := s.move(key, next, moved); err != nil {
			return err
		}
		if e.place.size > 0 && moved[key].size == 0 {
			e = e.unprinted()
		} else if e.place.size > 0 {
			e.place = moved[key]
		}
		entries[key], records = e, appendRecord(records, key, e)
	}
	if err := next.facts.append(records); err != nil {
		return err
	}
	if err := s.eachFile(func(name string) error { return s.cfg.Disk.Rename(name+statedir.DotNew, name) }); err != nil {
		return err
	}
	s.files.close()
	s.files, s.entries = *next, entries
	s.changes++
	return nil
}

// Misses reports whether the shelf has a version that is not in the space.
func (s *Shelf) Misses(there func(Key) bool) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for key := range s.entries {
		if !there(key) {
			return true
		}
	}
	return false
}
