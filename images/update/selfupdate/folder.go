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

// Folder holds the programs of the releases that a box took. All that is known of one stands
// in its name, so that each step is one rename, which a power cut does not tear:
//
//	redhen-1790000000     the release of that number, which did well
//	redhen-1795000000+2   one on trial, which may be started two more times
//	root, new             what is being unpacked
type Folder struct {
	Dir     string
	Running uint64 // the number of the release that asks
}

// FolderOf is the folder in a state directory, as the release of a number sees it.
func FolderOf(state string, running uint64) Folder {
	return Folder{filepath.Join(state, "programs"), running}
}

// tries is how often a program on trial is started: the machine may go off meanwhile.
const tries = 3

// ErrNoExec says that the machine runs no programs from the disk of the state directory.
var ErrNoExec = errors.New("the state directory is mounted noexec")

// entry is one program in the folder.
type entry struct {
	number uint64
	trial  bool
	left   uint64 // tries, of one on trial
}

func (e entry) name() string {
	if e.trial {
		return fmt.Sprintf("redhen-%d+%d", e.number, e.left)
	}
	return fmt.Sprintf("redhen-%d", e.number)
}

// parseEntry takes the names that name gives, and no others.
func parseEntry(name string) (e entry, ok bool) {
	number, left, trial := strings.Cut(strings.TrimPrefix(name, "redhen-"), "+")
	e.trial = trial
	e.number, _ = strconv.ParseUint(number, 10, 64) // what is no number gives another name
	e.left, _ = strconv.ParseUint(left, 10, 64)
	return e, e.name() == name
}

func (f Folder) path(name string) string { return filepath.Join(f.Dir, name) }

// files lists all that is there.
func (f Folder) files() ([]fs.DirEntry, error) {
	files, err := os.ReadDir(f.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list programs: %w", err)
	}
	return files, nil
}

// entries lists the programs, the newest first.
func (f Folder) entries() (all []entry, err error) {
	files, err := f.files()
	for _, file := range files {
		if e, ok := parseEntry(file.Name()); ok {
			all = append(all, e)
		}
	}
	slices.SortStableFunc(all, func(a, b entry) int { return cmp.Compare(b.number, a.number) })
	return all, err
}

// own returns the entry of the release that runs; zero for the installed program.
func (f Folder) own() (entry, error) {
	all, err := f.entries()
	if i := slices.IndexFunc(all, func(e entry) bool { return e.number == f.Running }); i >= 0 {
		return all[i], nil
	}
	return entry{}, err
}

// OnTrial reports whether the release that runs has yet to be confirmed.
func (f Folder) OnTrial() (bool, error) {
	e, err := f.own()
	return e.trial, err
}

// Confirm has the release that runs start from now on.
func (f Folder) Confirm() error {
	e, err := f.own()
	if !e.trial {
		return err
	}
	return atomicfile.Rename(f.path(e.name()), f.path(entry{number: e.number}.name()))
}

// CanTry says why no program could start from here; nil: one can.
func (f Folder) CanTry() error {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(filepath.Dir(f.Dir), &disk); err != nil {
		return fmt.Errorf("disk of the programs: %w", err)
	}
	if disk.Flags&syscall.MS_NOEXEC != 0 { // ST_NOEXEC has the same value
		return ErrNoExec
	}
	return nil
}

// Fill unpacks the program of an update file beside the one that runs; all others go. The
// root is not looked into before its hash is known to be the signed one.
func (f Folder) Fill(d *bundle.Reader) error {
	if err := f.clear(); err != nil {
		return fmt.Errorf("make room for a program: %w", err)
	}
	root, fresh := f.path("root"), f.path("new")
	defer os.Remove(root)
	err := d.Files(func(file bundle.File, content io.Reader) error {
		if file.Name != bundle.RootName {
			return nil // the machine has a kernel of its own
		}
		return write(root, content, 0o600)
	})
	if err != nil {
		return err
	}
	s, err := Unpack(root, fresh)
	if err == nil && s.Number != d.Number {
		err = fmt.Errorf("%w: its program is of release %d", bundle.ErrDamaged, s.Number)
	}
	if err != nil {
		os.Remove(fresh) // the disk may be full
	}
	return err
}

// clear leaves a folder with nothing but the program that runs.
func (f Folder) clear() error {
	if err := os.MkdirAll(f.Dir, 0o700); err != nil {
		return err
	}
	files, err := f.files()
	for _, file := range files {
		if e, ok := parseEntry(file.Name()); !ok || e.number != f.Running {
			err = errors.Join(err, os.RemoveAll(f.path(file.Name())))
		}
	}
	return errors.Join(err, atomicfile.SyncNames(filepath.Dir(f.Dir)))
}

// Try has what Fill unpacked start on trial, once the release that runs has ended.
func (f Folder) Try(h bundle.Header) error {
	return atomicfile.Rename(f.path("new"), f.path(entry{h.Number, true, tries}.name()))
}
