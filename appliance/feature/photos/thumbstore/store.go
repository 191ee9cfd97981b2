// Package thumbstore keeps what a box knows of the photos of one space, and a small JPEG of each,
// in two files that grow at their ends. Nothing in them is synced, and nothing is believed
// without its checksum: what is lost with them is made again.
package thumbstore

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"sync"

	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

// MaxThumbnailBytes is the largest print, in bytes.
const MaxThumbnailBytes = 1 << 20

// ErrNotStored says that a print was not written: the disk has no room, or the shelf is closed.
var ErrNotStored = errors.New("print not kept")

// Config says where a Shelf is. The zero Config is one in memory.
type Config struct {
	// Path is that of its files without their endings. They are made with the first entry.
	Path string
	// Disk has them; nil means that of the machine.
	Disk vfs.FS
	// HasFreeSpace reports whether more may be written; nil means always.
	HasFreeSpace func() bool
}

// Store has the entries and prints of one space. It is safe for concurrent use.
type Store struct {
	cfg Config

	mu          sync.RWMutex // guards what follows
	entries     map[Key]Entry
	files       storeFiles
	changeCount uint64
	closed      bool
}

// Open reads the entries of a shelf. What cannot be read is not there.
func Open(cfg Config) *Store {
	if cfg.Disk == nil {
		cfg.Disk = vfs.OS{}
	}
	if cfg.HasFreeSpace == nil {
		cfg.HasFreeSpace = func() bool { return true }
	}
	s := &Store{cfg: cfg, entries: map[Key]Entry{}}
	if cfg.Path != "" {
		if files, err := s.openFiles("", 0); err == nil {
			s.files = files
			s.loadEntries()
		}
	}
	return s
}

// openFiles opens both files, with more behind their names.
func (s *Store) openFiles(suffix string, flag int) (p storeFiles, err error) {
	if s.cfg.Path == "" {
		return storeFiles{records: appendFile{randomAccessFile: &memoryFile{}}, thumbnails: appendFile{randomAccessFile: &memoryFile{}}}, nil
	}
	if flag&os.O_CREATE != 0 {
		if err := s.cfg.Disk.MkdirAll(path.Dir(s.cfg.Path)); err != nil {
			return storeFiles{}, err
		}
	}
	if p.records, err = openAppendFile(s.cfg.Disk, s.cfg.Path+statedir.SuffixPhotoMetadata+suffix, flag, RecordSize); err != nil {
		return storeFiles{}, err
	}
	if p.thumbnails, err = openAppendFile(s.cfg.Disk, s.cfg.Path+statedir.SuffixThumbnails+suffix, flag|os.O_CREATE, thumbAlignment); err != nil {
		p.records.Close()
		return storeFiles{}, err
	}
	return p, nil
}

// loadEntries reads all records. Of those with one key the last counts.
func (s *Store) loadEntries() {
	block := make([]byte, 1024*RecordSize)
	for at := int64(0); at < s.files.records.appendOffset; at += int64(len(block)) {
		n, err := s.files.records.ReadAt(block, at)
		if err != nil && !errors.Is(err, io.EOF) {
			continue
		}
		for b := block[:n]; len(b) >= RecordSize; b = b[RecordSize:] {
			key, e, ok := parseRecord(b)
			switch {
			case !ok:
			case e.State == stateTombstone:
				delete(s.entries, key)
			case e.State == StateGenerated && e.extent.endOffset() > s.files.thumbnails.appendOffset:
				s.entries[key] = e.withoutThumbnail()
			default:
				s.entries[key] = e
			}
		}
	}
}

// Close closes the files. What the shelf knows can still be read, and nothing is written.
func (s *Store) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files.close()
	s.files, s.closed = storeFiles{}, true
}

// Get returns the entry of a version.
func (s *Store) Get(key Key) (Entry, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	e, ok := s.entries[key]
	return e, ok
}

// ChangeCount counts how often an entry was put or dropped.
func (s *Store) ChangeCount() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.changeCount
}

// FindByContentHash returns a version with the same bytes whose print is here.
func (s *Store) FindByContentHash(content uint64) (Key, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for key, e := range s.entries {
		if e.ContentHash == content && e.extent.size > 0 {
			return key, true
		}
	}
	return 0, false
}

// Thumbnail returns the print of a version, nil when it is not here. One that is damaged waits again from then on.
func (s *Store) Thumbnail(key Key) []byte {
	s.mu.RLock()
	e := s.entries[key]
	jpeg := s.files.readThumbnail(key, e.extent)
	s.mu.RUnlock()
	if jpeg == nil && e.extent.size > 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.entries[key].extent == e.extent {
			s.setEntry(key, e.withoutThumbnail())
		}
	}
	return jpeg
}

// Put keeps an entry, and its print unless that is nil. A print that is here stays, with its entry.
// After ErrNotStored the version waits for its print; entries are kept in memory whatever the disk says.
func (s *Store) Put(key Key, e Entry, jpeg []byte) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, known := s.entries[key]
	if old.extent.size > 0 {
		return nil
	}
	if e.extent, e.missingSince = (fileExtent{}), 0; jpeg != nil {
		e.State = StateGenerated
		if err = s.ensureWritable(); err == nil {
			e.extent, err = s.files.appendThumbnail(key, jpeg)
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

// setEntry changes an entry, on the disk as well as it can. mu is held.
func (s *Store) setEntry(key Key, e Entry) {
	if s.changeCount++; e.State == stateTombstone {
		delete(s.entries, key)
	} else {
		s.entries[key] = e
	}
	if s.cfg.Path != "" && s.ensureWritable() == nil {
		s.files.records.append(appendRecord(nil, key, e)) // without it, the next start knows less
	}
}

// ensureWritable makes the files, and says why nothing can be written. mu is held.
func (s *Store) ensureWritable() (err error) {
	switch {
	case s.closed:
		return os.ErrClosed
	case !s.cfg.HasFreeSpace():
		return errors.New("little room is left")
	case s.files.records.randomAccessFile == nil:
		s.files, err = s.openFiles("", os.O_CREATE|os.O_TRUNC)
	}
	return err
}
