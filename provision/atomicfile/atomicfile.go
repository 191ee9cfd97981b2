// Package atomicfile keeps a small record in one file that is always whole: after a
// power cut the old content or the new one is there. It gives files another name, and
// removes them, as durably.
package atomicfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"redhen/provision/statedir"
)

// ErrTooLarge says that a file is over the limit given to Read.
var ErrTooLarge = errors.New("file is larger than the limit")

// Read returns the content of a file of at most limit bytes. A missing file gives
// an error that is fs.ErrNotExist.
func Read(path string, limit int64) ([]byte, error) {
	st, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if st.Size() > limit {
		return nil, fmt.Errorf("read %s: %d bytes: %w", path, st.Size(), ErrTooLarge)
	}
	return os.ReadFile(path)
}

// Replace writes the file, readable by its owner only. The content is on disk when
// it returns nil; one caller at a time for each path.
func Replace(path string, content []byte) error {
	tmp := path + statedir.SuffixNew
	if err := writeAndSync(tmp, content); err != nil {
		os.Remove(tmp)
		return fmt.Errorf("write %s: %w", path, err)
	}
	return Rename(tmp, path)
}

// Rename gives a file another name in its folder, in the place of what has that name. It has it after a
// power cut, too, once nil is returned; what is in the file is synced by others.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(to))
}

// Remove removes a file, if there is one. It does not come back with a power cut once nil is returned.
func Remove(path string) error {
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes durable what was done to the names in a folder.
func SyncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func writeAndSync(path string, content []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}
