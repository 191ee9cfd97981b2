package thumbstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"redhen/provision/statedir"
)

// Sweep deletes the entries of the file versions for which exists returns false, and overwrites
// their thumbnails with zeros. It spares the versions for which mayBeRestored returns true, and
// returns their number. mayBeRestored receives the time at which the version was first found
// missing.
func (s *Store) Sweep(now time.Time, exists func(Key) bool, mayBeRestored func(key Key, missingSince time.Time) bool) (spared int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, e := range s.entries.all() {
		missingSince := uint32(0)
		if !exists(key) {
			missingSince = cmp.Or(e.missingSinceUnixMinutes, uint32(now.Unix()/60), 1)
			if !mayBeRestored(key, time.Unix(int64(missingSince)*60, 0)) {
				s.files.wipeThumbnail(key, e.thumbnailExtent)
				s.setEntry(key, Entry{ThumbnailState: stateTombstone})
				continue
			}
			spared++
		}
		if missingSince != e.missingSinceUnixMinutes {
			e.missingSinceUnixMinutes = missingSince
			s.setEntry(key, e)
		}
	}
	return spared
}

// deadBytesAllowance is the amount of dead data (deleted or superseded records and thumbnails), in
// bytes, that does not justify compacting the store's files.
const deadBytesAllowance = 1 << 20

// NeedsCompaction reports whether a large part of the store's files is taken up by deleted or
// superseded data.
func (s *Store) NeedsCompaction() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var liveRecords, live int64
	for _, e := range s.entries.all() {
		records := maxEntryBytes + e.Keywords.recordBytes()
		liveRecords, live = liveRecords+records, live+records+e.thumbnailExtent.paddedSize()
	}
	all := s.files.records.appendOffset + s.files.thumbnails.appendOffset
	return all > live+live/2+deadBytesAllowance || s.files.records.appendOffset > 4*liveRecords+deadBytesAllowance || live == 0 && all > 0
}

// Compact rewrites the store's files without their deleted or superseded data. The store remains
// usable meanwhile. Only one call to Compact, Sweep or UpdateThumbnail may run at a time.
func (s *Store) Compact(ctx context.Context) (err error) {
	next, err := s.openFiles(statedir.SuffixNew, os.O_CREATE|os.O_TRUNC)
	if err == nil {
		err = s.compactInto(ctx, &next)
	}
	if err != nil {
		next.close()
		s.forEachStoreFileName(func(name string) error { return s.cfg.FileSystem.Remove(name + statedir.SuffixNew) })
		return fmt.Errorf("compact thumbnails: %w", err)
	}
	return nil
}

// forEachStoreFileName calls fn with the name of the record file and with that of the thumbnail file. It
// does nothing for an in-memory store.
func (s *Store) forEachStoreFileName(fn func(name string) error) error {
	if s.cfg.Path == "" {
		return nil
	}
	return errors.Join(fn(s.cfg.Path+statedir.SuffixThumbnails), fn(s.cfg.Path+statedir.SuffixPhotoMetadata))
}

// compactInto copies all live thumbnails to next and then switches the store to those files.
func (s *Store) compactInto(ctx context.Context, next *storeFiles) error {
	s.mu.RLock()
	keys := make([]Key, 0, s.entries.liveCount)
	for key := range s.entries.all() {
		keys = append(keys, key)
	}
	slices.SortFunc(keys, func(a, b Key) int {
		return cmp.Compare(s.entries.get(a).thumbnailExtent.blockOffset, s.entries.get(b).thumbnailExtent.blockOffset)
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

// copyThumbnail copies one thumbnail to next, the files that compaction is writing, and records its
// new location in moved. It does nothing if moved shows that the thumbnail was already copied. The
// caller must hold mu.
func (s *Store) copyThumbnail(key Key, next *storeFiles, moved map[Key]fileExtent) (err error) {
	if moved[key].size > 0 {
		return nil
	}
	jpeg := s.files.readThumbnail(key, s.entries.get(key).thumbnailExtent)
	if jpeg == nil {
		return nil
	}
	if !s.cfg.HasFreeSpace() {
		return ErrNotStored
	}
	moved[key], err = next.appendThumbnail(key, jpeg)
	return err
}

// finishCompaction copies to next the thumbnails that were added during compaction, and renames the
// new record file and thumbnail file into place. moved holds the new locations of the thumbnails
// copied so far. If only one of the two renames succeeds, the records point to the wrong offsets,
// so the thumbnails fail verification and their entries revert to StatePending. The caller must
// hold mu.
func (s *Store) finishCompaction(next *storeFiles, moved map[Key]fileExtent) error {
	if s.closed {
		return os.ErrClosed
	}
	entries, records := entryTable{}, []byte{}
	for key, e := range s.entries.all() {
		if err := s.copyThumbnail(key, next, moved); err != nil {
			return err
		}
		if e.thumbnailExtent.size > 0 && moved[key].size == 0 {
			e = e.withoutThumbnail()
		} else if e.thumbnailExtent.size > 0 {
			e.thumbnailExtent = moved[key]
		}
		entries.set(key, e)
		if records = appendDiskRecords(records, key, e); len(records) >= recordBlockBytes {
			if err := next.records.append(records); err != nil {
				return err
			}
			records = records[:0]
		}
	}
	if err := next.records.append(records); err != nil {
		return err
	}
	if err := s.forEachStoreFileName(func(name string) error { return s.cfg.FileSystem.Rename(name+statedir.SuffixNew, name) }); err != nil {
		return err
	}
	s.files.close()
	s.files, s.entries = *next, entries
	s.changeCount++
	s.recentKeys = nil // any entry may have lost its thumbnail
	return nil
}

// KeysWhere returns the keys of the entries for which matches returns true. matches must not use the
// store.
func (s *Store) KeysWhere(matches func(Key, Entry) bool) (keys []Key) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for key, e := range s.entries.all() {
		if matches(key, e) {
			keys = append(keys, key)
		}
	}
	return keys
}
