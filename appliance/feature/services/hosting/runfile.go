package hosting

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// runFile is the path of the file that exists while the working copy may have unsaved changes.
//
// It holds the ID of a run that has not released the lease, which lets the run continue after a power
// cut, even while the other houses are unreachable. After the run, it is empty.
type runFile string

func (c *Config) servicesDir() string { return filepath.Join(c.DataDir, statedir.ServicesDir) }

func (c *Config) runFile(id ident.ShardID) runFile {
	return runFile(filepath.Join(c.servicesDir(), id.String()+statedir.SuffixServiceRun))
}

// Current returns the ID of the run, or "" if there is none.
func (f runFile) Current() string {
	id, _ := atomicfile.Read(string(f), 64) // without it, the box waits for the lease like any other
	if len(id) < 16 {
		return ""
	}
	return string(id)
}

// LastUsed returns when unsavedRetention began, or the zero time if the file does not exist.
func (f runFile) LastUsed() time.Time {
	info, err := os.Stat(string(f))
	if errors.Is(err, fs.ErrNotExist) {
		return time.Time{}
	} else if err != nil {
		return time.Now()
	}
	return info.ModTime()
}

func (f runFile) exists() bool { return !f.LastUsed().IsZero() }

// touch makes unsavedRetention begin now. If that fails, it keeps its earlier beginning.
func (f runFile) touch() { _ = os.Chtimes(string(f), time.Time{}, time.Now()) }

func (f runFile) remove() error { return atomicfile.Remove(string(f)) }

// runs implements [supervisor.Runs] with the run file of a worker. It is safe for concurrent use.
type runs struct {
	runFile
	mu sync.Mutex // guards changes of the file
}

// Begin stores the ID of a run.
func (r *runs) Begin(id string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Current() == id { // needs no room on a full disk
		return os.Chtimes(string(r.runFile), time.Time{}, time.Now())
	}
	return atomicfile.Replace(string(r.runFile), []byte(id))
}

// End empties the file, which needs no room on a full disk. The file stays until [runs.setUnsaved]
// removes it, because a run that has lost the lease may have left unsaved changes.
func (r *runs) End(string, bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	f, err := os.OpenFile(string(r.runFile), os.O_WRONLY|os.O_TRUNC, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return cmp.Or(f.Sync(), f.Close())
}

// Prune does nothing, because all runs share one working copy.
func (r *runs) Prune() error { return nil }

// setUnsaved creates or removes the file. It leaves a current run alone.
func (r *runs) setUnsaved(isUnsaved bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.Current() != "" || r.exists() == isUnsaved {
		return nil
	}
	if isUnsaved {
		return atomicfile.Replace(string(r.runFile), nil)
	}
	return r.remove()
}

// checkWritable returns an error if a new run could not begin. It leaves a current run alone.
func (r *runs) checkWritable() error {
	if r.Current() != "" {
		return nil
	}
	if err := r.Begin("test"); err != nil { // too short to count as a run after a power cut
		return err
	}
	return r.End("", false)
}
