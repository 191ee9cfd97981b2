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

// MaxJPEG is the largest print, in bytes.
const MaxJPEG = 1 << 20

// ErrNotKept says that a print was not written: the disk has no room, or the shelf is closed.
var ErrNotKept = errors.New("print not kept")

// Config says where a Shelf is. The zero Config is one in memory.
type Config struct {
	// Path is that of its files without their endings. They are made with the first entry.
	Path string
	// Disk has them; nil means that of the machine.
	Disk vfs.FS
	// Room reports whether more may be written; nil means always.
	Room func() bool
}

// Shelf has the entries and prints of one space. It is safe for concurrent use.
type Shelf struct {
	cfg Config

	mu      sync.RWMutex // guards what follows
	entries map[Key]Entry
	files   pair
	changes uint64
	closed  bool
}

// Open reads the entries of a shelf. What cannot be read is not there.
func Open(cfg Config) *Shelf {
	if cfg.Disk == nil {
		cfg.Disk = vfs.OS{}
	}
	if cfg.Room == nil {
		cfg.Room = func() bool { return true }
	}
	s := &Shelf{cfg: cfg, entries: map[Key]Entry{}}
	if cfg.Path != "" {
		if files, err := s.open("", 0); err == nil {
			s.files = files
			s.load()
		}
	}
	return s
}

// open opens both files, with more behind their names.
func (s *Shelf) open(more string, flag int) (p pair, err error) {
	if s.cfg.Path == "" {
		return pair{facts: tail{file: &memory{}}, jpegs: tail{file: &memory{}}}, nil
	}
	if flag&os.O_CREATE != 0 {
		if err := s.cfg.Disk.MkdirAll(path.Dir(s.cfg.Path)); err != nil {
			return pair{}, err
		}
	}
	if p.facts, err = openTail(s.cfg.Disk, s.cfg.Path+statedir.DotFacts+more, flag, RecordSize); err != nil {
		return pair{}, err
	}
	if p.jpegs, err = openTail(s.cfg.Disk, s.cfg.Path+statedir.DotPrints+more, flag|os.O_CREATE, unit); err != nil {
		p.facts.Close()
		return pair{}, err
	}
	return p, nil
}

// load reads all records. Of those with one key the last counts.
func (s *Shelf) load() {
	block := make([]byte, 1024*RecordSize)
	for at := int64(0); at < s.files.facts.end; at += int64(len(block)) {
		n, err := s.files.facts.ReadAt(block, at)
		if err != nil && !errors.Is(err, io.EOF) {
			continue
		}
		for b := block[:n]; len(b) >= RecordSize; b = b[RecordSize:] {
			key, e, ok := parse(b)
			switch {
			case !ok:
			case e.State == dropped:
				delete(s.entries, key)
			case e.State == Printed && e.place.end() > s.files.jpegs.end:
				s.entries[key] = e.unprinted()
			default:
				s.entries[key] = e
			}
		}
	}
}

// Close closes the files. What the shelf knows can still be read, and nothing is written.
func (s *Shelf) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files.close()
	s.files, s.closed = pair{}, true
}

// Get returns the entry of a version.
func (s *Shelf) Get(key Key) (Entry, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	e, ok := s.entries[key]
	return e, ok
}

// Changes counts how often an entry was put or dropped.
func (s *Shelf) Changes() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.changes
}

// Twin returns a version with the same bytes whose print is here.
func (s *Shelf) Twin(content uint64) (Key, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for key, e := range s.entries {
		if e.Content == content && e.place.size > 0 {
			return key, true
		}
	}
	return 0, false
}

// JPEG returns the print of a version, nil when it is not here. One that is damaged waits again from then on.
func (s *Shelf) JPEG(key Key) []byte {
	s.mu.RLock()
	e := s.entries[key]
	jpeg := s.files.read(key, e.place)
	s.mu.RUnlock()
	if jpeg == nil && e.place.size > 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.entries[key].place == e.place {
			s.set(key, e.unprinted())
		}
	}
	return jpeg
}

// Put keeps an entry, and its print unless that is nil. A print that is here stays, with its entry.
// After ErrNotKept the version waits for its print; entries are kept in memory whatever the disk says.
func (s *Shelf) Put(key Key, e Entry, jpeg []byte) (err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, known := s.entries[key]
	if old.place.size > 0 {
		return nil
	}
	if e.place, e.gone = (place{}), 0; jpeg != nil {
		e.State = Printed
		if err = s.ready(); err == nil {
			e.place, err = s.files.write(key, jpeg)
		}
	}
	if err != nil {
		e, err = e.unprinted(), fmt.Errorf("%w: %w", ErrNotKept, err)
	}
	if !known || e != old {
		s.set(key, e)
	}
	return err
}

// set changes an entry, on the disk as well as it can. mu is held.
func (s *Shelf) set(key Key, e Entry) {
	if s.changes++; e.State == dropped {
		delete(s.entries, key)
	} else {
		s.entries[key] = e
	}
	if s.cfg.Path != "" && s.ready() == nil {
		s.files.facts.append(appendRecord(nil, key, e)) // without it, the next start knows less
	}
}

// ready makes the files, and says why nothing can be written. mu is held.
func (s *Shelf) ready() (err error) {
	switch {
	case s.closed:
		return os.ErrClosed
	case !s.cfg.Room():
		return errors.New("little room is left")
	case s.files.facts.file == nil:
		s.files, err = s.open("", os.O_CREATE|os.O_TRUNC)
	}
	return err
}
