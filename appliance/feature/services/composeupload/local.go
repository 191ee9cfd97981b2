package composeupload

import (
	"archive/tar"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"redhen/appliance/feature/services/compose"
)

// Local is the folder of a compose file on the user's machine. It implements [compose.Files], and
// records what [compose.Load] asks for. No path or link leads out of the folder, so a compose file from
// the internet cannot make its user upload other files.
type Local struct {
	Root *os.Root
	used []string
	err  error // about the first path of which it is unknown whether it exists
}

// Stat implements [compose.Files], but follows a symbolic link that stays in the folder.
func (l *Local) Stat(name string) (compose.FileInfo, bool) {
	info, err := l.stat(name)
	if err != nil {
		return compose.FileInfo{}, false
	}
	return compose.FileInfo{Mode: info.Mode(), Size: info.Size()}, true
}

func (l *Local) stat(name string) (fs.FileInfo, error) {
	info, err := l.Root.Stat(name)
	if err != nil {
		return l.Root.Lstat(name)
	}
	return info, nil
}

// ReadFile implements [compose.Files].
func (l *Local) ReadFile(name string) ([]byte, error) { return l.Root.ReadFile(name) }

// Load reads a project, in order to learn which files it needs.
func (l *Local) Load(o compose.Options) *compose.Project {
	o.Folder = l.folderName()
	return compose.Load(recorder{l}, o)
}

// folderName returns the name of the folder, after which Docker Compose names the project.
func (l *Local) folderName() string {
	dir, _ := filepath.Abs(l.Root.Name()) // after an error, the name is "."
	return filepath.Base(dir)
}

type recorder struct{ *Local }

func (r recorder) Stat(name string) (compose.FileInfo, bool) {
	if _, err := r.stat(name); !errors.Is(err, fs.ErrNotExist) {
		r.err = cmp.Or(r.err, err)
	}
	info, exists := r.Local.Stat(name)
	if exists && !slices.Contains(r.used, name) {
		r.used = append(r.used, name)
	}
	return info, exists
}

// ExportedArchives returns the paths of the archives that an export has next to its compose file.
func (l *Local) ExportedArchives() (names []string) {
	entries, _ := fs.ReadDir(l.Root.FS(), ".") // the box says which images are missing
	_, isUnpacked := l.Stat("data")
	for _, e := range entries {
		isImage, _ := path.Match("image*.tar", e.Name()) // the pattern is valid
		if isImage || e.Name() == exportedData && !isUnpacked {
			names = append(names, filepath.Join(l.Root.Name(), e.Name()))
		}
	}
	return names
}

// WriteProject writes a tar archive with the files that [Local.Load] has needed. The folders in it are
// empty. It fails if a path lies behind a link out of the folder or lacks a permission, because the
// program would otherwise start without the data at that path.
func (l *Local) WriteProject(w io.Writer) error {
	if l.err != nil {
		return l.err
	}
	out := tar.NewWriter(w)
	records := map[string]string{folderRecord: l.folderName()}
	for _, name := range l.used {
		info, err := l.stat(name)
		if err == nil {
			err = l.writeEntry(out, name, info, records)
		}
		if err != nil {
			return err
		}
	}
	return out.Close()
}

// WriteFolders writes a tar archive with everything in the named folders, including owners and modes.
func (l *Local) WriteFolders(w io.Writer, names []string) error {
	out := tar.NewWriter(w)
	for _, dir := range names {
		if !slices.Contains(l.used, dir) { // the names come from the box
			return fmt.Errorf("the compose file does not name %q", dir)
		}
		err := fs.WalkDir(l.Root.FS(), dir, func(name string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := e.Info()
			if err != nil {
				return err
			}
			return l.writeEntry(out, name, info, nil)
		})
		if err != nil {
			return err
		}
	}
	return out.Close()
}

// writeEntry leaves out sockets, FIFOs and devices, which a snapshot does not have either.
func (l *Local) writeEntry(out *tar.Writer, name string, info fs.FileInfo, records map[string]string) (err error) {
	var link string
	if kind := info.Mode().Type(); kind == fs.ModeSymlink {
		link, err = l.Root.Readlink(name)
	} else if kind != 0 && kind != fs.ModeDir {
		return nil
	}
	if err != nil {
		return err
	}
	h, err := tar.FileInfoHeader(info, link)
	if err != nil {
		return err
	}
	h.Name = name
	h.PAXRecords = records
	if err := out.WriteHeader(h); err != nil || h.Typeflag != tar.TypeReg {
		return err
	}
	file, err := l.Root.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	if n, err := io.Copy(out, file); err == tar.ErrWriteTooLong || err == nil && n < h.Size {
		return fmt.Errorf("%s changed while it was read, so stop the program that uses it", name)
	} else if err != nil {
		return err
	}
	return nil
}
