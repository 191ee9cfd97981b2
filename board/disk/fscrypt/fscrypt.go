// Package fscrypt encrypts directories with the file system encryption of Linux. It needs no
// privileges. The kernel's Documentation/filesystems/fscrypt.rst describes the interface.
//
// Every directory gets the same policy, so that a disk can move to any other machine: version 2,
// AES-256-XTS for contents, and AES-256-CTS for names, which are padded to 32 bytes.
package fscrypt

import (
	"crypto/rand"
	"errors"
	"os"
)

// Key is the secret that unlocks a directory.
type Key = [32]byte

// The errors of a [Driver]. The last three say why a directory cannot be encrypted.
var (
	ErrWrongKey              = errors.New("key does not match the encrypted directory")
	ErrNotEncrypted          = errors.New("directory is not encrypted")
	ErrFeatureOff            = errors.New("ext4 file system lacks the encrypt feature")
	ErrNoKernelSupport       = errors.New("kernel lacks file system encryption or its ciphers")
	ErrUnsupportedFileSystem = errors.New("file system does not support encryption")
)

// Driver is implemented by [Kernel] and by a fake for tests. All methods but Encrypt return
// [ErrNotEncrypted] for an ordinary directory.
type Driver interface {
	// Encrypt turns an empty directory into an encrypted one, and leaves it unlocked.
	Encrypt(dir string, key Key) error
	// Unlock makes the files accessible until Lock is called or the file system is unmounted. It
	// returns [ErrWrongKey] for any other key, even if the directory is already unlocked.
	Unlock(dir string, key Key) error
	// Lock makes the files inaccessible. None of them may be open.
	Lock(dir string) error
	// IsLocked reports whether the directory needs its key.
	IsLocked(dir string) (bool, error)
}

// Kernel is the [Driver] of the running operating system.
type Kernel struct{}

// CheckSupport returns nil if a directory at the path scratchDir can be encrypted. It deletes
// whatever is at that path.
func CheckSupport(d Driver, scratchDir string) error {
	if err := errors.Join(os.RemoveAll(scratchDir), os.Mkdir(scratchDir, 0o700)); err != nil {
		return err
	}
	defer os.RemoveAll(scratchDir)
	var key Key
	rand.Read(key[:])
	defer d.Lock(scratchDir) // the kernel limits the number of keys for each user
	return d.Encrypt(scratchDir, key)
}
