package slot

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// bootFS gives access to the files on the FAT boot partition of the box's SD card or disk. File
// names use slashes as path separators.
type bootFS interface {
	fs.FS
	// create writes a file that booting does not depend on yet. A power cut may leave a truncated
	// file.
	create(name string, content []byte) error
	// replace atomically writes a file that booting depends on at all times. A power cut leaves
	// either the old or the new content.
	replace(name string, content []byte) error
	// remove removes a file. A missing file is not an error.
	remove(name string) error
}

// mountedFAT implements bootFS for a mounted FAT partition. Its value is the mount point.
type mountedFAT string

var _ bootFS = mountedFAT("")

func (f mountedFAT) path(name string) string {
	return filepath.Join(string(f), filepath.FromSlash(name))
}

// Open implements fs.FS.
func (f mountedFAT) Open(name string) (fs.File, error) { return os.DirFS(string(f)).Open(name) }

func (f mountedFAT) create(name string, content []byte) error {
	return f.writeAndSync(name, os.O_TRUNC, content)
}

func (f mountedFAT) writeAndSync(name string, flag int, content []byte) error {
	file, err := os.OpenFile(f.path(name), os.O_CREATE|os.O_WRONLY|flag, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Sync(), file.Close(), f.syncDir(name))
}

func (f mountedFAT) replace(name string, content []byte) error {
	tmp := f.unusedTempName(name)
	if err := f.writeAndSync(tmp, os.O_EXCL, content); err != nil {
		return err
	}
	if err := os.Rename(f.path(tmp), f.path(name)); err != nil {
		return err
	}
	// FAT stores a file's size and location in its directory entry. The new name points to no data
	// until the file has been synced under that name.
	file, err := os.Open(f.path(name))
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close(), f.syncDir(name))
}

// unusedTempName returns an unused temporary name next to name. A temporary file that a power cut
// left behind is never reused, because on FAT it may share its clusters with the file that it was
// meant to replace.
func (f mountedFAT) unusedTempName(name string) string {
	for n := 0; ; n++ {
		tmp := fmt.Sprintf("%s.%d", name, n)
		if _, err := os.Lstat(f.path(tmp)); err != nil {
			return tmp
		}
	}
}

func (f mountedFAT) remove(name string) error {
	if err := os.Remove(f.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return f.syncDir(name)
}

// syncDir syncs the directory that contains the named file.
func (f mountedFAT) syncDir(name string) error {
	d, err := os.Open(filepath.Dir(f.path(name)))
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
