// Package clearkey stores the disk key unprotected in the state directory, so that an encrypted box
// can start without help. BitLocker uses the same term for a volume whose protection is suspended.
//
// The key is stored twice, each time with a checksum. The files are written in place and are never
// truncated or replaced, because that would leave the key in a free block that [Erase] cannot reach.
package clearkey

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
)

const (
	keySize  = 32
	fileSize = keySize + sha256.Size
)

func paths(stateDir string) []string {
	return []string{filepath.Join(stateDir, statedir.ClearKeyFile), filepath.Join(stateDir, statedir.BackupClearKeyFile)}
}

func encode(key [keySize]byte) []byte {
	sum := sha256.Sum256(key[:])
	return append(key[:], sum[:]...)
}

func readCopy(path string) (key [keySize]byte, ok bool) {
	b, _ := atomicfile.Read(path, 1<<20) // an unreadable copy fails the checksum
	copy(key[:], b)
	return key, bytes.HasPrefix(b, encode(key))
}

// Read returns the key from the first intact copy. It returns false if there is none.
func Read(stateDir string) (key [keySize]byte, ok bool) {
	for _, path := range paths(stateDir) {
		if stored, ok := readCopy(path); ok {
			return stored, true
		}
	}
	return key, false
}

// Exists reports whether a copy may exist. A corrupt copy counts, because it can reveal the key.
func Exists(stateDir string) bool {
	return slices.ContainsFunc(paths(stateDir), func(path string) bool {
		_, err := os.Lstat(path)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// Write stores the key durably. It does not rewrite a copy that already holds the key.
func Write(stateDir string, key [keySize]byte) (err error) {
	for _, path := range paths(stateDir) {
		if stored, ok := readCopy(path); !ok || stored != key {
			err = errors.Join(err, writeCopy(path, key))
		}
	}
	if err != nil {
		return fmt.Errorf("write clear key: %w", err)
	}
	return nil
}

func writeCopy(path string, key [keySize]byte) error {
	err := errors.Join(overwrite(path, os.O_CREATE, encode(key)), atomicfile.SyncDir(filepath.Dir(path)))
	if err != nil {
		// After a failed sync, the page cache would make the next Write skip this copy.
		_ = overwrite(path, 0, make([]byte, fileSize))
	}
	return err
}

// Erase overwrites both copies on the disk and then removes them. Missing copies are no error.
func Erase(stateDir string) error {
	for _, path := range paths(stateDir) {
		// mutant: remove the clear key without overwriting it
		err := overwrite(path, 0, make([]byte, fileSize))
		if err == nil {
			err = atomicfile.Remove(path)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("erase clear key: %w", err)
		}
	}
	return nil
}

func overwrite(path string, flag int, content []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|flag, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}
