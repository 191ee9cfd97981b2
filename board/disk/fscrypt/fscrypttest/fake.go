// Package fscrypttest provides a fake of file system encryption, and real ext4 volumes for tests
// that run as root.
package fscrypttest

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"redhen/board/disk/fscrypt"
)

const (
	fakePrefix = ".fscrypt-"
	policyFile = fakePrefix + "policy" // holds the hash of the key
	lockedDir  = fakePrefix + "locked" // holds all files while the directory is locked
)

// Fake is a [fscrypt.Driver] for any file system. It keeps its state in the directory, so a copy of
// the directory behaves like a copy of the disk. Lock simulates a restart of the machine.
//
// The behaviour comes from the sections "User API" and "Access semantics" of the kernel's
// fscrypt.rst, and one conformance test runs against both. Unlike the kernel, the fake encrypts
// nothing, and allows a rename into the directory. It cannot prevent the creation of a file in a
// locked directory either, but the next Unlock then fails.
type Fake struct {
	Unsupported error // if not nil, Encrypt returns it
}

// IsFakeFile reports whether a path is part of the state of a [Fake], or is hidden by it.
func IsFakeFile(path string) bool { return strings.Contains(path, fakePrefix) }

// Encrypt implements [fscrypt.Driver].
func (f Fake) Encrypt(dir string, key fscrypt.Key) error {
	if entries, err := os.ReadDir(dir); f.Unsupported != nil || err != nil || len(entries) > 0 {
		return cmp.Or(f.Unsupported, err, error(syscall.ENOTEMPTY))
	}
	id := sha256.Sum256(key[:])
	return os.WriteFile(filepath.Join(dir, policyFile), id[:], 0o600)
}

// Unlock implements [fscrypt.Driver].
func (f Fake) Unlock(dir string, key fscrypt.Key) error {
	locked, err := f.IsLocked(dir)
	if err != nil {
		return err
	}
	id := sha256.Sum256(key[:])
	if want, err := os.ReadFile(filepath.Join(dir, policyFile)); !bytes.Equal(id[:], want) {
		return cmp.Or(err, fscrypt.ErrWrongKey)
	}
	if !locked {
		return nil
	}
	if entries, _ := os.ReadDir(dir); len(entries) > 2 {
		return errors.New("a file was created in a locked directory")
	}
	hidden := filepath.Join(dir, lockedDir)
	return errors.Join(moveEntries(hidden, dir), os.Remove(hidden))
}

// Lock implements [fscrypt.Driver].
func (f Fake) Lock(dir string) error {
	if locked, err := f.IsLocked(dir); locked || err != nil {
		return err
	}
	hidden := filepath.Join(dir, lockedDir)
	return errors.Join(os.Mkdir(hidden, 0o700), moveEntries(dir, hidden))
}

// IsLocked implements [fscrypt.Driver].
func (Fake) IsLocked(dir string) (bool, error) {
	if _, err := os.Stat(dir); err != nil {
		return false, err
	}
	if _, err := os.Stat(filepath.Join(dir, policyFile)); errors.Is(err, fs.ErrNotExist) {
		return false, fscrypt.ErrNotEncrypted
	}
	_, err := os.Stat(filepath.Join(dir, lockedDir))
	return err == nil, nil
}

func moveEntries(from, to string) error {
	entries, err := os.ReadDir(from)
	for _, e := range entries {
		if !IsFakeFile(e.Name()) {
			err = errors.Join(err, os.Rename(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())))
		}
	}
	return err
}
