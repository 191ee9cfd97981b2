package fscrypt

import (
	"cmp"
	"crypto/hkdf"
	"crypto/sha512"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"unsafe"

	"golang.org/x/sys/unix"
)

type keyID = [unix.FSCRYPT_KEY_IDENTIFIER_SIZE]byte

// masterKey expands a key to the 64 bytes that kernels before 5.16 require for AES-256-XTS. It is
// part of the disk format.
func masterKey(key Key) [sha512.Size]byte { return sha512.Sum512(key[:]) }

// identify derives a key's identifier as fs/crypto/hkdf.c does, so that a wrong key never has to be
// added to the kernel.
func identify(key Key) keyID {
	master := masterKey(key)
	id, _ := hkdf.Key(sha512.New, master[:], nil, "fscrypt\x00\x01", len(keyID{})) // fails only for invalid lengths
	return keyID(id)
}

// Encrypt implements [Driver].
func (Kernel) Encrypt(dir string, key Key) error {
	policy := unix.FscryptPolicyV2{
		Version: unix.FSCRYPT_POLICY_V2, Flags: unix.FSCRYPT_POLICY_FLAGS_PAD_32, Master_key_identifier: identify(key),
		Contents_encryption_mode: unix.FSCRYPT_MODE_AES_256_XTS, Filenames_encryption_mode: unix.FSCRYPT_MODE_AES_256_CTS,
	}
	err := addKey(dir, key)
	if err == nil {
		err = ioctl(dir, "set encryption policy of", unix.FS_IOC_SET_ENCRYPTION_POLICY, &policy)
	}
	if err == nil {
		err = probeCiphers(dir)
	}
	return explainUnsupported(dir, err)
}

// probeCiphers writes a file and reads it back. The kernel accepts a policy even if it lacks the
// ciphers, and fails only when a file needs them.
func probeCiphers(dir string) error {
	path := filepath.Join(dir, "probe")
	writeErr := os.WriteFile(path, []byte("probe"), 0o600)
	_, readErr := os.ReadFile(path)
	return cmp.Or(writeErr, readErr, os.Remove(path))
}

func isUnsupported(err error) bool {
	return errors.Is(err, unix.EOPNOTSUPP) || errors.Is(err, unix.ENOTTY)
}

// explainUnsupported replaces an error that means "not supported" with its cause.
func explainUnsupported(dir string, err error) error {
	var st unix.Statfs_t
	switch {
	case errors.Is(err, unix.ENOPKG):
		return ErrNoKernelSupport
	case !isUnsupported(err):
		return err
	case unix.Statfs(dir, &st) != nil || st.Type != unix.EXT4_SUPER_MAGIC:
		return ErrUnsupportedFileSystem
	case errors.Is(err, unix.ENOTTY) || unix.Access("/sys/fs/ext4/features/encryption", unix.F_OK) != nil:
		return ErrNoKernelSupport
	}
	return ErrFeatureOff
}

// Unlock implements [Driver].
func (Kernel) Unlock(dir string, key Key) error {
	spec, err := readKeySpecifier(dir)
	if err != nil {
		return err
	}
	if keyID(spec.U[:]) != identify(key) {
		return ErrWrongKey
	}
	return addKey(dir, key)
}

// Lock implements [Driver].
func (Kernel) Lock(dir string) error {
	spec, err := readKeySpecifier(dir)
	if err != nil {
		return err
	}
	arg := unix.FscryptRemoveKeyArg{Key_spec: spec}
	// The request goes to the parent, because an open dir would itself keep the key in use.
	err = ioctl(filepath.Dir(dir), "remove encryption key from", unix.FS_IOC_REMOVE_ENCRYPTION_KEY, &arg)
	if arg.Removal_status_flags != 0 {
		return fmt.Errorf("lock %s: a file is open, or another user has added the key", dir)
	}
	if errors.Is(err, unix.ENOKEY) {
		return nil
	}
	return err
}

// IsLocked implements [Driver].
func (Kernel) IsLocked(dir string) (bool, error) {
	spec, err := readKeySpecifier(dir)
	if err != nil {
		return false, err
	}
	arg := unix.FscryptGetKeyStatusArg{Key_spec: spec}
	err = ioctl(dir, "read key status of", unix.FS_IOC_GET_ENCRYPTION_KEY_STATUS, &arg)
	return arg.Status != unix.FSCRYPT_KEY_STATUS_PRESENT, err
}

// readKeySpecifier returns the reference to the key in the directory's policy.
func readKeySpecifier(dir string) (spec unix.FscryptKeySpecifier, err error) {
	arg := struct {
		size   uint64
		policy unix.FscryptPolicyV2
	}{size: uint64(unsafe.Sizeof(unix.FscryptPolicyV2{}))}
	err = ioctl(dir, "read encryption policy of", unix.FS_IOC_GET_ENCRYPTION_POLICY_EX, &arg)
	if (isUnsupported(err) || errors.Is(err, unix.ENODATA)) && !hasEncryptedAttribute(dir) {
		return spec, ErrNotEncrypted
	}
	spec.Type = unix.FSCRYPT_KEY_SPEC_TYPE_IDENTIFIER
	copy(spec.U[:], arg.policy.Master_key_identifier[:])
	return spec, explainUnsupported(dir, err)
}

// hasEncryptedAttribute recognizes an encrypted directory even on a kernel that cannot decrypt it.
func hasEncryptedAttribute(dir string) bool {
	var st unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, dir, 0, 0, &st) == nil && st.Attributes&unix.STATX_ATTR_ENCRYPTED != 0
}

func addKey(dir string, key Key) error {
	arg := struct {
		unix.FscryptAddKeyArg
		raw [sha512.Size]byte
	}{raw: masterKey(key)}
	arg.Key_spec.Type, arg.Raw_size = unix.FSCRYPT_KEY_SPEC_TYPE_IDENTIFIER, sha512.Size
	return ioctl(dir, "add encryption key to", unix.FS_IOC_ADD_ENCRYPTION_KEY, &arg)
}

func ioctl[T any](dir, op string, request uintptr, arg *T) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), request, uintptr(unsafe.Pointer(arg))); errno != 0 {
		return &os.PathError{Op: op, Path: dir, Err: errno}
	}
	return nil
}
