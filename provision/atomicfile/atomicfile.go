// Package atomicfile writes small files atomically and durably: after a power cut a file has either
// its old or its new content. It also renames and removes files durably, and can store a state file
// together with a checksummed backup copy.
package atomicfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"redhen/provision/statedir"
)

// ErrTooLarge is returned if a file is larger than the limit passed to [Read].
var ErrTooLarge = errors.New("file is larger than the limit")

// Read returns the content of a file of at most limit bytes. If the file is missing, the error
// matches fs.ErrNotExist.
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

// Replace atomically replaces the file at path, and makes it readable only by its owner. If Replace
// returns nil, the content is on disk. Calls for the same path must not be concurrent.
func Replace(path string, content []byte) error {
	tmp := path + statedir.SuffixNew
	if err := writeAndSync(tmp, content); err != nil {
		os.Remove(tmp)
		return fmt.Errorf("write %s: %w", path, err)
	}
	return Rename(tmp, path)
}

// Rename renames a file within its directory and replaces any file that has the new name. If Rename
// returns nil, the new name survives a power cut. The caller is responsible for syncing the file's
// content.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(to))
}

// Remove removes a file if it exists. If Remove returns nil, the file does not reappear after a
// power cut.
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

// SyncDir syncs a directory, which makes the creation, renaming and removal of its files durable.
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
