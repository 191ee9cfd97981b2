package update

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"redhen/images/layout"
	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
)

// Offer is a release that a box runs well and hands on to its friends.
type Offer struct {
	Board   layout.Board `cbor:"1,keyasint" json:"board"`
	Release string       `cbor:"2,keyasint" json:"release"`
	Number  uint64       `cbor:"3,keyasint" json:"number"`
	Size    int64        `cbor:"4,keyasint" json:"size"` // of the update file, in bytes
	// Since is when it first did well at a box of the circle, in milliseconds.
	Since int64 `cbor:"5,keyasint" json:"since,omitempty"`
}

// shelf keeps the last update file in a folder, so that friends can have it, and what
// is decided about updates here. Without a folder it keeps nothing.
type shelf struct{ dir string }

// notes are what this box remembers about updates.
type notes struct {
	Postponed time.Time          `json:"postponed,omitzero"` // nothing is taken from friends until then
	Failures  map[uint64]failure `json:"failures,omitempty"` // by the number of the release: friends may offer several
}

// failure is a release that did not do well here.
type failure struct {
	Tried time.Time `json:"tried"` // the last time
	Times int       `json:"times"` // how often it was
}

// pause is how long a release that did not do well is left alone: a day, then twice as long
// each time, up to sixteen. It need not be the release: a power cut or a line that was down
// looks the same.
func (f failure) pause() time.Duration { return 24 * time.Hour << min(max(f.Times-1, 0), 4) }

// refuses reports whether a release is left alone still. A time that is far ahead was said
// by a clock that was wrong.
func (n notes) refuses(number uint64, now time.Time) bool {
	f, failed := n.Failures[number]
	return failed && now.Sub(f.Tried).Abs() < f.pause()
}

func (s shelf) path(name string) string { return filepath.Join(s.dir, name) }

// begin returns where an update file is kept while it comes in, nil when it is not kept.
func (s shelf) begin() *os.File {
	if s.dir == "" || os.MkdirAll(s.dir, 0o700) != nil {
		return nil
	}
	left, _ := fs.Glob(os.DirFS(s.dir), statedir.Arriving+"*") // by a power cut
	for _, name := range left {
		os.Remove(s.path(name))
	}
	f, err := os.CreateTemp(s.dir, statedir.Arriving)
	if err != nil {
		return nil // an update is more important than what friends get from it
	}
	return f
}

// keep has a whole update file take the place of the one before.
func (s shelf) keep(f *os.File, fresh layout.About, since int64) error {
	st, err := f.Stat()
	if err == nil {
		err = errors.Join(f.Sync(), f.Close(), os.Rename(f.Name(), s.path(statedir.Release)))
	}
	if err != nil {
		os.Remove(f.Name())
		return fmt.Errorf("keep update: %w", err)
	}
	return s.write(statedir.Offer, Offer{fresh.Board, fresh.Release, fresh.Number, st.Size(), since})
}

func (s shelf) drop(f *os.File) {
	f.Close()
	os.Remove(f.Name())
}

// offer returns what is kept, false where it is not what runs.
func (s shelf) offer(running layout.About) (o Offer, ok bool) {
	if err := s.read(statedir.Offer, &o); err != nil || o.Number != running.Number || o.Board != running.Board {
		return Offer{}, false
	}
	st, err := os.Stat(s.path(statedir.Release))
	return o, err == nil && st.Size() == o.Size
}

// open opens the update file.
func (s shelf) open() (io.ReadCloser, error) { return os.Open(s.path(statedir.Release)) }

func (s shelf) notes() (n notes) {
	s.read(statedir.UpdateNotes, &n) // none, or damaged: nothing is remembered
	return n
}

func (s shelf) note(change func(*notes)) error {
	n := s.notes()
	change(&n)
	return s.write(statedir.UpdateNotes, n)
}

func (s shelf) read(name string, v any) error {
	if s.dir == "" {
		return fs.ErrNotExist
	}
	b, err := atomicfile.Kept(s.path(name), 64<<10)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

func (s shelf) write(name string, v any) error {
	if s.dir == "" {
		return nil
	}
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	return atomicfile.Keep(s.path(name), b)
}
