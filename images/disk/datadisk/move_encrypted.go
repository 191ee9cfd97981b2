package datadisk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"redhen/board/disk/fscrypt"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
)

var errKeyMissing = errors.New("is locked, and its key is not on the card")

// unlockForCopy unlocks the encrypted directories of a state directory and of its archives, each
// with the clear key next to it, and returns the keys by path. If diskKey is not nil, it replaces the
// clear key of the state directory. The kernel gives no access to ciphertext, so a directory without
// its key cannot be copied, and is an error.
func unlockForCopy(state string, diskKey *fscrypt.Key) (map[string]fscrypt.Key, error) {
	archived, _ := fs.Glob(os.DirFS(state), statedir.PreResetDirPrefix+"*/"+statedir.EncryptedDir) // the pattern is valid
	keys := map[string]fscrypt.Key{}
	for _, name := range append(archived, statedir.EncryptedDir) {
		dir := filepath.Join(state, name)
		key, _ := clearkey.Read(filepath.Dir(dir)) // Unlock rejects the zero key
		if name == statedir.EncryptedDir && diskKey != nil {
			key = *diskKey
		}
		switch err := (fscrypt.Kernel{}).Unlock(dir, key); {
		case err == nil:
			keys[dir] = key
		case errors.Is(err, fscrypt.ErrWrongKey):
			return nil, fmt.Errorf("the folder %s %w", name, errKeyMissing)
		case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fscrypt.ErrNotEncrypted):
			return nil, err
		}
	}
	return keys, nil
}

// unlockOrEncrypt makes dir an unlocked directory that is encrypted with key. It fails if dir holds
// anything else.
func unlockOrEncrypt(dir string, key fscrypt.Key) error {
	if err := (fscrypt.Kernel{}).Unlock(dir, key); !errors.Is(err, fscrypt.ErrNotEncrypted) {
		return err
	}
	return fscrypt.Kernel{}.Encrypt(dir, key)
}

// isSkipped reports whether the copy of the state directory leaves out a relative path. It skips the
// temporary files of the encryption, which can fill the card, and the clear key.
func isSkipped(name string) bool {
	switch name {
	case statedir.WipeDir, statedir.EncryptedStagingDir, statedir.ClearKeyFile, statedir.BackupClearKeyFile:
		return true
	}
	return false
}

// copyClearKey copies the clear key, if there is one. It is the last step of a copy, so that a disk
// that fails halfway and is thrown away reveals no encrypted file.
func copyClearKey(from, to string) error {
	if key, ok := clearkey.Read(from); ok {
		return clearkey.Write(to, key)
	}
	return nil
}
