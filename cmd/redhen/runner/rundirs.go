package runner

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"redhen/provision/atomicfile"
)

// retention is how long the directory of a run is kept after the run has ended.
const retention = 30 * 24 * time.Hour

// failedSuffix is appended to the directory of a run that ended because the program kept failing.
const failedSuffix = "-failed"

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

// Current returns the ID of the run that has begun but not ended, or "" if none is known.
func (d runDirs) Current() string {
	id, err := atomicfile.Read(d.currentFile(), 64)
	if err != nil || !runIDPattern.Match(id) {
		return ""
	}
	return string(id)
}

// Begin creates the directory of a run.
func (d runDirs) Begin(id string) error {
	if err := os.MkdirAll(d.path(id), 0o700); err != nil {
		return fmt.Errorf("create run directory: %w", err)
	}
	return atomicfile.Replace(d.currentFile(), []byte(id))
}

// End starts the retention period of a run's directory.
func (d runDirs) End(id string, hasFailed bool) error {
	err := os.Chtimes(d.path(id), time.Time{}, time.Now())
	if err == nil && hasFailed {
		err = os.Rename(d.path(id), d.path(id+failedSuffix))
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("record the end of the run: %w", err)
	}
	return atomicfile.Remove(d.currentFile())
}

// modTimes returns the modification time of each run's directory.
func (d runDirs) modTimes() map[string]time.Time {
	times := map[string]time.Time{}
	entries, _ := os.ReadDir(d.path("")) // fails before the first run
	for _, e := range entries {
		if info, err := e.Info(); err == nil && runIDPattern.MatchString(strings.TrimSuffix(e.Name(), failedSuffix)) {
			times[e.Name()] = info.ModTime()
		}
	}
	return times
}

// LastUsed returns when the last run ended, or the zero time.
func (d runDirs) LastUsed() (last time.Time) {
	for _, t := range d.modTimes() {
		if t.After(last) {
			last = t
		}
	}
	return last
}

// Prune deletes the directories whose retention period has passed. Of the failed runs it keeps only
// the last one, and the first one, which may hold changes that the program could not upload.
func (d runDirs) Prune() (err error) {
	times := d.modTimes()
	var failed []string
	for name, t := range times {
		if time.Since(t) > retention && name != d.Current() {
			err = errors.Join(err, os.RemoveAll(d.path(name)))
		} else if strings.HasSuffix(name, failedSuffix) {
			failed = append(failed, name)
		}
	}
	slices.SortFunc(failed, func(a, b string) int { return times[a].Compare(times[b]) })
	for i := 1; i < len(failed)-1; i++ {
		err = errors.Join(err, os.RemoveAll(d.path(failed[i])))
	}
	return err
}
