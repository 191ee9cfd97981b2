package selfupdate

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"redhen/images/update/bundle"
	"redhen/provision/atomicfile"
)

// ReleaseDir holds the programs of the releases that a box took. All that is known of one stands
// in its name, so that each step is one rename, which a power cut does not tear:
//
//	redhen-1790000000     the release of that number, which did well
//	redhen-1795000000+2   one on trial, which may be started two more times
//	root, new             what is being unpacked
type ReleaseDir struct {
	Path           string
	RunningRelease uint64 // the number of the release that asks
}

// NewReleaseDir is the folder in a state directory, as the release of a number sees it.
func NewReleaseDir(state string, running uint64) ReleaseDir {
	return ReleaseDir{filepath.Join(state, "programs"), running}
}

// maxTrialStarts is how often a program on trial is started: the machine may go off meanwhile.
const maxTrialStarts = 3

// ErrNoExec says that the machine runs no programs from the disk of the state directory.
var ErrNoExec = errors.New("the state directory is mounted noexec")

// releaseFile is one program in the folder.
type releaseFile struct {
	releaseNumber uint64
	onTrial       bool
	startsLeft    uint64 // tries, of one on trial
}

func (e releaseFile) fileName() string {
	if e.onTrial {
		return fmt.Sprintf("redhen-%d+%d", e.releaseNumber, e.startsLeft)
	}
	return fmt.Sprintf("redhen-%d", e.releaseNumber)
}

// parseReleaseFile takes the names that name gives, and no others.
func parseReleaseFile(name string) (e releaseFile, ok bool) {
	number, left, trial := strings.Cut(strings.TrimPrefix(name, "redhen-"), "+")
	e.onTrial = trial
	e.releaseNumber, _ = strconv.ParseUint(number, 10, 64) // what is no number gives another name
	e.startsLeft, _ = strconv.ParseUint(left, 10, 64)
	return e, e.fileName() == name
}

func (f ReleaseDir) filePath(name string) string { return filepath.Join(f.Path, name) }

// listFiles lists all that is there.
func (f ReleaseDir) listFiles() ([]fs.DirEntry, error) {
	files, err := os.ReadDir(f.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list programs: %w", err)
	}
	return files, nil
}

// listReleases lists the programs, the newest first.
func (f ReleaseDir) listReleases() (all []releaseFile, err error) {
	files, err := f.listFiles()
	for _, file := range files {
		if e, ok := parseReleaseFile(file.Name()); ok {
			all = append(all, e)
		}
	}
	slices.SortStableFunc(all, func(a, b releaseFile) int { return cmp.Compare(b.releaseNumber, a.releaseNumber) })
	return all, err
}

// runningFile returns the entry of the release that runs; zero for the installed program.
func (f ReleaseDir) runningFile() (releaseFile, error) {
	all, err := f.listReleases()
	if i := slices.IndexFunc(all, func(e releaseFile) bool { return e.releaseNumber == f.RunningRelease }); i >= 0 {
		return all[i], nil
	}
	return releaseFile{}, err
}

// OnTrial reports whether the release that runs has yet to be confirmed.
func (f ReleaseDir) OnTrial() (bool, error) {
	e, err := f.runningFile()
	return e.onTrial, err
}

// Confirm has the release that runs start from now on.
func (f ReleaseDir) Confirm() error {
	e, err := f.runningFile()
	if !e.onTrial {
		return err
	}
	return atomicfile.Rename(f.filePath(e.fileName()), f.filePath(releaseFile{releaseNumber: e.releaseNumber}.fileName()))
}

// CheckTrialSupport says why no program could start from here; nil: one can.
func (f ReleaseDir) CheckTrialSupport() error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(filepath.Dir(f.Path), &disk); err != nil {
		return fmt.Errorf("disk of the programs: %w", err)
	}
	if disk.Flags&syscall.MS_NOEXEC != 0 { // ST_NOEXEC has the same value
		return ErrNoExec
	}
	return nil
}

// WriteRelease unpacks the program of an update file beside the one that runs; all others go. The
// root is not looked into before its hash is known to be the signed one.
func (f ReleaseDir) WriteRelease(d *bundle.Reader) error {
	if err := f.removeAllButRunning(); err != nil {
		return fmt.Errorf("make room for a program: %w", err)
	}
	root, staged := f.filePath("root"), f.filePath("new")
	defer os.Remove(root)
	err := d.ReadFiles(func(file bundle.File, content io.Reader) error {
		if file.Name != bundle.RootFileName {
			return nil // the machine has a kernel of its own
		}
		return writeAndSync(root, content, 0o600)
	})
	if err != nil {
		return err
	}
	s, err := ExtractExecutable(root, staged)
	if err == nil && s.Number != d.Number {
		err = fmt.Errorf("%w: its program is of release %d", bundle.ErrCorrupt, s.Number)
	}
	if err != nil {
		os.Remove(staged) // the disk may be full
	}
	return err
}

// removeAllButRunning leaves a folder with nothing but the program that runs.
func (f ReleaseDir) removeAllButRunning() error {
	if err := os.MkdirAll(f.Path, 0o700); err != nil {
		return err
	}
	files, err := f.listFiles()
	for _, file := range files {
		if e, ok := parseReleaseFile(file.Name()); !ok || e.releaseNumber != f.RunningRelease {
			err = errors.Join(err, os.RemoveAll(f.filePath(file.Name())))
		}
	}
	return errors.Join(err, atomicfile.SyncDir(filepath.Dir(f.Path)))
}

// ScheduleTrial has what Fill unpacked start on trial, once the release that runs has ended.
func (f ReleaseDir) ScheduleTrial(h bundle.Header) error {
	return atomicfile.Rename(f.filePath("new"), f.filePath(releaseFile{h.Number, true, maxTrialStarts}.fileName()))
}
