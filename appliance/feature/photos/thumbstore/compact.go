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
func (s *Store) Sweep(now time.Time, exists func(Key) bool, mayBeRestored func(key Key, missingSince time.Time) bool) (spared int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, e := range s.entries {
		missingSince := uint32(0)
		if !exists(key) {
			missingSince = cmp.Or(e.missingSince, uint32(now.Unix()/60), 1)
			if !mayBeRestored(key, time.Unix(int64(missingSince)*60, 0)) {
				s.files.wipeThumbnail(key, e.extent)
				s.setEntry(key, Entry{State: stateTombstone})
				continue
			}
			spared++
		}
		if missingSince != e.missingSince {
			e.missingSince = missingSince
			s.setEntry(key, e)
		}
	}
	return spared
}

// deadBytesAllowance is how many dead bytes are not worth a new file.
const deadBytesAllowance = 1 << 20

// NeedsCompaction reports whether much of the files is dead.
func (s *Store) NeedsCompaction() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	live := int64(0)
	for _, e := range s.entries {
		live += RecordSize + e.extent.paddedSize()
	}
	all := s.files.records.appendOffset + s.files.thumbnails.appendOffset
	return all > live+live/2+deadBytesAllowance || s.files.records.appendOffset > 4*RecordSize*int64(len(s.entries))+deadBytesAllowance || live == 0 && all > 0
}

// Compact writes the files anew, without what is dead. The shelf is used meanwhile; one
// Compact or Sweep runs at a time.
func (s *Store) Compact(ctx context.Context) (err error) {
	next, err := s.openFiles(statedir.SuffixNew, os.O_CREATE|os.O_TRUNC)
	if err == nil {
		err = s.compactInto(ctx, &next)
	}
	if err != nil {
		next.close()
		s.forEachFile(func(name string) error { return s.cfg.Disk.Remove(name + statedir.SuffixNew) })
		return fmt.Errorf("compact prints: %w", err)
	}
	return nil
}

// forEachFile calls fn with the names of both files, if they are on a disk.
func (s *Store) forEachFile(fn func(name string) error) error {
	if s.cfg.Path == "" {
		return nil
	}
	return errors.Join(fn(s.cfg.Path+statedir.SuffixThumbnails), fn(s.cfg.Path+statedir.SuffixPhotoMetadata))
}

func (s *Store) compactInto(ctx context.Context, next *storeFiles) error {
	s.mu.RLock()
	keys := slices.SortedFunc(maps.Keys(s.entries), func(a, b Key) int {
		return cmp.Compare(s.entries[a].extent.blockOffset, s.entries[b].extent.blockOffset)
	})
	s.mu.RUnlock()
	moved := make(map[Key]fileExtent, len(keys))
	for _, key := range keys {
		s.mu.RLock()
		err := s.copyThumbnail(key, next, moved)
		s.mu.RUnlock()
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.finishCompaction(next, moved)
}

// copyThumbnail copies one print, unless it is moved already. mu is held.
func (s *Store) copyThumbnail(key Key, next *storeFiles, moved map[Key]fileExtent) (err error) {
	if moved[key].size > 0 {
		return nil
	}
	jpeg := s.files.readThumbnail(key, s.entries[key].extent)
	if jpeg == nil {
		return nil
	}
	if !s.cfg.HasFreeSpace() {
		return ErrNotStored
	}
	moved[key], err = next.appendThumbnail(key, jpeg)
	return err
}

// finishCompaction moves what came meanwhile, and puts the new files in place. Where only one of them
// gets there, no print is found where its entry says, and all wait again. mu is held.
func (s *Store) finishCompaction(next *storeFiles, moved map[Key]fileExtent) error {
	if s.closed {
		return os.ErrClosed
	}
	entries, records := make(map[Key]Entry, len(s.entries)), []byte{}
	for key, e := range s.entries {
		if err := s.copyThumbnail(key, next, moved); err != nil {
			return err
		}
		if e.extent.size > 0 && moved[key].size == 0 {
			e = e.withoutThumbnail()
		} else if e.extent.size > 0 {
			e.extent = moved[key]
		}
		entries[key], records = e, appendRecord(records, key, e)
	}
	if err := next.records.append(records); err != nil {
		return err
	}
	if err := s.forEachFile(func(name string) error { return s.cfg.Disk.Rename(name+statedir.SuffixNew, name) }); err != nil {
		return err
	}
	s.files.close()
	s.files, s.entries = *next, entries
	s.changeCount++
	return nil
}

// HasStaleEntries reports whether the shelf has a version that is not in the space.
func (s *Store) HasStaleEntries(exists func(Key) bool) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for key := range s.entries {
		if !exists(key) {
			return true
		}
	}
	return false
}
