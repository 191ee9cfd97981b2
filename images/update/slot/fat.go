package slot

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// bootFS are those of a card's FAT, by their names with slashes.
type bootFS interface {
	fs.FS
	// create writes a file that nothing needs yet. When the power is cut, its beginning may be there.
	create(name string, content []byte) error
	// replace writes a file that is needed at all times. When the power is cut, the old content
	// is there or the new one.
	replace(name string, content []byte) error
	// remove removes a file that may be missing.
	remove(name string) error
}

// mountedFAT is where the FAT is mounted.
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
	// On a FAT, size and place of a file stand beside its name: until it is synced under the
	// new one, that leads to nothing.
	file, err := os.Open(f.path(name))
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close(), f.syncDir(name))
}

// unusedTempName is a name beside that of a file. What a cut left there is not touched: on a FAT it may
// lead to the very place of the file that it was to replace.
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

// syncDir puts the names in the folder of a file on the disk.
func (f mountedFAT) syncDir(name string) error {
	d, err := os.Open(filepath.Dir(f.path(name)))
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
