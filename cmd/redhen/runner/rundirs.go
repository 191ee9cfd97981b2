package runner

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"redhen/provision/atomicfile"
)

// retention is how long the directory of a run is kept after the run has ended.
const retention = 30 * 24 * time.Hour

// runIDPattern matches the results of crypto/rand.Text.
var runIDPattern = regexp.MustCompile(`^[A-Z2-7]{26,64}$`)

// runDirs is the path of a runner's directory. It contains the working directory runs/ID for each
// run, and the file current-run with the ID of a run that may still hold the lease.
//
// A new run never reuses a directory. Litestream would treat the outdated database in it as
// current, and would silently undo everything that other runs have written.
type runDirs string

func (d runDirs) path(id string) string { return filepath.Join(string(d), "runs", id) }
func (d runDirs) currentFile() string   { return filepath.Join(string(d), "current-run") }

// current returns the ID of the run that has begun but not ended, or "" if none is known.
func (d runDirs) current() string {
	id, err := atomicfile.Read(d.currentFile(), 64)
	if err != nil || !runIDPattern.Match(id) {
		return ""
	}
	return string(id)
}

func (d runDirs) begin(id string) error {
	if err := os.MkdirAll(d.path(id), 0o700); err != nil {
		return fmt.Errorf("create run directory: %w", err)
	}
	return atomicfile.Replace(d.currentFile(), []byte(id))
}

// end starts the retention period of a run's directory.
func (d runDirs) end(id string) error {
	if err := os.Chtimes(d.path(id), time.Time{}, time.Now()); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("record the end of the run: %w", err)
	}
	return atomicfile.Remove(d.currentFile())
}

// modTimes returns the modification time of each run's directory.
func (d runDirs) modTimes() map[string]time.Time {
	times := map[string]time.Time{}
	entries, _ := os.ReadDir(d.path("")) // fails before the first run
	for _, e := range entries {
		if info, err := e.Info(); err == nil && runIDPattern.MatchString(e.Name()) {
			times[e.Name()] = info.ModTime()
		}
	}
	return times
}

// lastUsed returns when the last run ended, or the zero time.
func (d runDirs) lastUsed() (last time.Time) {
	for _, t := range d.modTimes() {
		if t.After(last) {
			last = t
		}
	}
	return last
}

// prune deletes the directories whose retention period has passed.
func (d runDirs) prune() (err error) {
	for id, t := range d.modTimes() {
		if time.Since(t) > retention && id != d.current() {
			err = errors.Join(err, os.RemoveAll(d.path(id)))
		}
	}
	return err
}
