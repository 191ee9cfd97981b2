// Package thumbstore stores the metadata and a JPEG thumbnail of each photo in one space (a tree of
// files).
//
// The data lives in two append-only files that are never synced. Every record and thumbnail is
// verified against its checksum before use. Anything that is lost or corrupt is generated again.
package thumbstore

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"sync"

	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

// MaxThumbnailBytes is the maximum size of a thumbnail in bytes.
const MaxThumbnailBytes = 1 << 20

// recordBlockBytes is how much of the record file is read or rewritten at a time.
const recordBlockBytes = 1024 * RecordSize

// ErrNotStored indicates that a thumbnail was not written because the disk is full or the store is
// closed.
var ErrNotStored = errors.New("thumbnail not stored")

// Config specifies where a Store keeps its data. The zero Config describes an in-memory store.
type Config struct {
	// Path is the path of the store's files without their extensions. The files are created when
	// the first entry is written.
	Path string
	// FileSystem is the file system that holds the files. Nil means the operating system's file system.
	FileSystem vfs.FS
	// HasFreeSpace reports whether more data may be written. Nil means that writing is always
	// allowed.
	HasFreeSpace func() bool
}

// Store holds the metadata entries and thumbnails of the photos in one space. It is safe for
// concurrent use.
type Store struct {
	cfg Config

	mu          sync.RWMutex // guards the fields below
	entries     entryTable
	files       storeFiles
	changeCount uint64
	recentKeys  []Key // of the latest changes, oldest first
	closed      bool
}

// Open opens a store and loads its entries. Entries that cannot be read are treated as absent.
func Open(cfg Config) *Store {
	if cfg.FileSystem == nil {
		cfg.FileSystem = vfs.OS{}
	}
	if cfg.HasFreeSpace == nil {
		cfg.HasFreeSpace = func() bool { return true }
	}
	s := &Store{cfg: cfg}
	if cfg.Path != "" {
		if files, err := s.openFiles("", 0); err == nil {
			s.files = files
			s.loadEntries()
		}
	}
	return s
}

// openFiles opens both files of the store, with suffix appended to their names.
func (s *Store) openFiles(suffix string, flag int) (p storeFiles, err error) {
	if s.cfg.Path == "" {
		return storeFiles{records: appendFile{randomAccessFile: &memoryFile{}}, thumbnails: appendFile{randomAccessFile: &memoryFile{}}}, nil
	}
	if flag&os.O_CREATE != 0 {
		if err := s.cfg.FileSystem.MkdirAll(path.Dir(s.cfg.Path)); err != nil {
			return storeFiles{}, err
		}
	}
	if p.records, err = openAppendFile(s.cfg.FileSystem, s.cfg.Path+statedir.SuffixPhotoMetadata+suffix, flag, RecordSize); err != nil {
		return storeFiles{}, err
	}
	if p.thumbnails, err = openAppendFile(s.cfg.FileSystem, s.cfg.Path+statedir.SuffixThumbnails+suffix, flag|os.O_CREATE, thumbAlignment); err != nil {
		p.records.Close()
		return storeFiles{}, err
	}
	return p, nil
}

// loadEntries reads all records into memory. If several records have the same key, the last one
// wins.
func (s *Store) loadEntries() {
	block := make([]byte, recordBlockBytes)
	var keywords KeywordReader
	for at := int64(0); at < s.files.records.appendOffset; at += int64(len(block)) {
		n, err := s.files.records.ReadAt(block, at)
		if err != nil && !errors.Is(err, io.EOF) {
			continue
		}
		for b := block[:n]; len(b) >= RecordSize; b = b[RecordSize:] {
			if keywords.Add(b) {
				s.loadKeywords(keywords.Result())
			} else {
				s.loadRecord(b)
			}
		}
	}
}

func (s *Store) loadKeywords(key Key, k Keywords) {
	if e, known := s.entries.lookup(key); known && !k.IsEmpty() {
		e.Keywords = k
		s.entries.set(key, e)
	}
}

// loadRecord applies one record. An entry whose extension record is lost counts as outdated, so its
// file is read again.
func (s *Store) loadRecord(b []byte) {
	if key, e, fields, ok := parseRecord(b, extensionRecord); ok {
		if base, known := s.entries.lookup(key); known {
			s.entries.set(key, base.withMetadataOf(e.withExtensionFields(fields)))
		}
		return
	}
	key, e, fields, ok := parseRecord(b, baseRecord)
	e.thumbnailExtent, e.missingSinceUnixMinutes = fileExtent{fields[0], fields[1]}, fields[2]
	switch {
	case !ok:
	case e.ThumbnailState == StateGenerated && e.thumbnailExtent.endOffset() > s.files.thumbnails.appendOffset:
		s.entries.set(key, e.withoutThumbnail())
	default:
		s.entries.set(key, e)
	}
}

// Close closes the files. Afterwards the entries in memory can still be read, but nothing is
// written to disk.
func (s *Store) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files.close()
	s.files, s.closed = storeFiles{}, true
}

// Get returns the entry of a file version.
func (s *Store) Get(key Key) (Entry, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.entries.lookup(key)
}

// ChangeCount returns the number of times that an entry was stored or deleted.
func (s *Store) ChangeCount() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.changeCount
}

// FindByContentHash returns the key of a file version that has the given content hash and a
// thumbnail in this store that needs no check.
func (s *Store) FindByContentHash(content uint64) (Key, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, page := range s.entries.pages { // every new photo is looked up, and an iterator would copy each entry
		for i := range page {
			if e := &page[i].entry; e.ContentHash == content && e.thumbnailExtent.size > 0 && !e.NeedsThumbnailCheck && page[i].isLive() {
				return page[i].key, true
			}
		}
	}
	return 0, false
}

// Thumbnail returns the thumbnail of a file version, or nil if the store does not have it. If the
// thumbnail is corrupt, its entry reverts to StatePending.
func (s *Store) Thumbnail(key Key) []byte {
	s.mu.RLock()
	e := s.entries.get(key)
	jpeg := s.files.readThumbnail(key, e.thumbnailExtent)
	s.mu.RUnlock()
	if jpeg == nil && e.thumbnailExtent.size > 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.entries.get(key).thumbnailExtent == e.thumbnailExtent {
			s.setEntry(key, e.withoutThumbnail())
		}
	}
	return jpeg
}

// Put stores an entry and, unless jpeg is nil, its thumbnail. If the version already has a stored
// thumbnail, that thumbnail and its entry are left unchanged.
//
// If Put returns [ErrNotStored], the version remains in StatePending. The entry is kept in memory
// even if the disk write fails.
func (s *Store) Put(key Key, e Entry, jpeg []byte) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, known := s.entries.lookup(key)
	if old.thumbnailExtent.size > 0 {
		return nil
	}
	if e.ParserVersion < old.ParserVersion { // the entry comes from a box with an earlier release
		e = e.withMetadataOf(old)
	}
	e.Keywords = cmp.Or(e.Keywords, old.Keywords)
	if jpeg == nil && e.ThumbnailState != StateGenerated {
		e.NeedsThumbnailCheck = false
	}
	if e.thumbnailExtent, e.missingSinceUnixMinutes = (fileExtent{}), 0; jpeg != nil {
		e.ThumbnailState = StateGenerated
		if err = s.ensureWritable(); err == nil {
			e.thumbnailExtent, err = s.files.appendThumbnail(key, jpeg)
		}
	}
	if err != nil {
		e, err = e.withoutThumbnail(), fmt.Errorf("%w: %w", ErrNotStored, err)
	}
	if !known || e != old {
		s.setEntry(key, e)
	}
	return err
}

// PutMetadata stores the metadata in e, unless the store has metadata from the same or a later
// parser, to which it only adds missing keywords. It leaves the thumbnail and its state unchanged,
// and returns the resulting entry.
func (s *Store) PutMetadata(key Key, e Entry) Entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	if old, known := s.entries.lookup(key); !known || old.ParserVersion < e.ParserVersion {
		s.setEntry(key, old.withMetadataOf(e))
	} else if k := cmp.Or(old.Keywords, e.Keywords); k != old.Keywords {
		old.Keywords = k
		s.setEntry(key, old)
	}
	return s.entries.get(key)
}

// UpdateThumbnail completes the check of a thumbnail from an earlier release. It replaces the
// thumbnail with jpeg, or keeps it if jpeg is nil. After an error, the entry is unchanged.
func (s *Store) UpdateThumbnail(key Key, jpeg []byte) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries.get(key)
	if !e.NeedsThumbnailCheck {
		return nil
	}
	if old := e.thumbnailExtent; jpeg != nil {
		if err = s.ensureWritable(); err == nil {
			e.thumbnailExtent, err = s.files.appendThumbnail(key, jpeg)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", ErrNotStored, err)
		}
		s.files.wipeThumbnail(key, old)
	}
	e.NeedsThumbnailCheck = false
	s.setEntry(key, e)
	return nil
}

// setEntry updates an entry in memory and, on a best-effort basis, on disk. The caller must hold
// mu.
func (s *Store) setEntry(key Key, e Entry) {
	s.recordChange(key)
	s.entries.set(key, e)
	if s.cfg.Path != "" && s.ensureWritable() == nil {
		s.files.records.append(appendDiskRecords(nil, key, e)) // on failure, the entry is merely missing after a restart
	}
}

// ensureWritable creates the files if necessary. It returns an error if nothing can be written. The
// caller must hold mu.
func (s *Store) ensureWritable() (err error) {
	switch {
	case s.closed:
		return os.ErrClosed
	case !s.cfg.HasFreeSpace():
		return errors.New("free space is low")
	case s.files.records.randomAccessFile == nil:
		s.files, err = s.openFiles("", os.O_CREATE|os.O_TRUNC)
	}
	return err
}
