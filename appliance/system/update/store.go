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

// ReleaseOffer is a release that a box runs well and hands on to its friends.
type ReleaseOffer struct {
	Board   layout.Board `cbor:"1,keyasint" json:"board"`
	Release string       `cbor:"2,keyasint" json:"release"`
	Number  uint64       `cbor:"3,keyasint" json:"number"`
	Size    int64        `cbor:"4,keyasint" json:"size"` // of the update file, in bytes
	// HealthySince is when it first did well at a box of the circle, in milliseconds.
	HealthySince int64 `cbor:"5,keyasint" json:"since,omitempty"`
}

// releaseStore keeps the last update file in a folder, so that friends can have it, and what
// is decided about updates here. Without a folder it keeps nothing.
type releaseStore struct{ dir string }

// autoUpdateState are what this box remembers about updates.
type autoUpdateState struct {
	PostponedUntil time.Time                 `json:"postponed,omitzero"` // nothing is taken from friends until then
	Failures       map[uint64]releaseFailure `json:"failures,omitempty"` // by the number of the release: friends may offer several
}

// releaseFailure is a release that did not do well here.
type releaseFailure struct {
	LastAttempt time.Time `json:"tried"` // the last time
	Attempts    int       `json:"times"` // how often it was
}

// backoff is how long a release that did not do well is left alone: a day, then twice as long
// each time, up to sixteen. It need not be the release: a power cut or a line that was down
// looks the same.
func (f releaseFailure) backoff() time.Duration {
	return 24 * time.Hour << min(max(f.Attempts-1, 0), 4)
}

// isInBackoff reports whether a release is left alone still. A time that is far ahead was said
// by a clock that was wrong.
func (n autoUpdateState) isInBackoff(number uint64, now time.Time) bool {
	f, failed := n.Failures[number]
	return failed && now.Sub(f.LastAttempt).Abs() < f.backoff()
}

func (s releaseStore) path(name string) string { return filepath.Join(s.dir, name) }

// createTemp returns where an update file is kept while it comes in, nil when it is not kept.
func (s releaseStore) createTemp() *os.File {
	if s.dir == "" || os.MkdirAll(s.dir, 0o700) != nil {
		return nil
	}
	leftovers, _ := fs.Glob(os.DirFS(s.dir), statedir.IncomingUpdatePrefix+"*") // by a power cut
	for _, name := range leftovers {
		os.Remove(s.path(name))
	}
	f, err := os.CreateTemp(s.dir, statedir.IncomingUpdatePrefix)
	if err != nil {
		return nil // an update is more important than what friends get from it
	}
	return f
}

// commitTemp has a whole update file take the place of the one before.
func (s releaseStore) commitTemp(f *os.File, release layout.ReleaseInfo, since int64) error {
	st, err := f.Stat()
	if err == nil {
		err = errors.Join(f.Sync(), f.Close(), os.Rename(f.Name(), s.path(statedir.LastUpdateFile)))
	}
	if err != nil {
		os.Remove(f.Name())
		return fmt.Errorf("keep update: %w", err)
	}
	return s.writeJSON(statedir.LastUpdateInfoFile, ReleaseOffer{release.Board, release.Release, release.Number, st.Size(), since})
}

func (s releaseStore) discardTemp(f *os.File) {
	f.Close()
	os.Remove(f.Name())
}

// loadOffer returns what is kept, false where it is not what runs.
func (s releaseStore) loadOffer(running layout.ReleaseInfo) (o ReleaseOffer, ok bool) {
	if err := s.readJSON(statedir.LastUpdateInfoFile, &o); err != nil || o.Number != running.Number || o.Board != running.Board {
		return ReleaseOffer{}, false
	}
	st, err := os.Stat(s.path(statedir.LastUpdateFile))
	return o, err == nil && st.Size() == o.Size
}

// openUpdateFile opens the update file.
func (s releaseStore) openUpdateFile() (io.ReadCloser, error) {
	return os.Open(s.path(statedir.LastUpdateFile))
}

func (s releaseStore) loadState() (n autoUpdateState) {
	s.readJSON(statedir.UpdateHistoryFile, &n) // none, or damaged: nothing is remembered
	return n
}

func (s releaseStore) updateState(change func(*autoUpdateState)) error {
	n := s.loadState()
	change(&n)
	return s.writeJSON(statedir.UpdateHistoryFile, n)
}

func (s releaseStore) readJSON(name string, v any) error {
	if s.dir == "" {
		return fs.ErrNotExist
	}
	b, err := atomicfile.ReadWithBackup(s.path(name), 64<<10)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

func (s releaseStore) writeJSON(name string, v any) error {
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
	return atomicfile.WriteWithBackup(s.path(name), b)
}
