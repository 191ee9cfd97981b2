package statedir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// Files and directories for encryption at rest. [FileKinds] describes the files.
const (
	EncryptedDir        = "encrypted"              // holds every kind for which IsEncrypted is true
	EncryptedStagingDir = EncryptedDir + SuffixNew // incomplete, and may be deleted at any start
	WipeDir             = "wipe"

	KeySlotsFile       = "key-slots"
	KeySlotNamesFile   = "key-slot-names"
	PeerKeysFile       = "peer-keys"
	ClearKeyFile       = "clear-key"
	BackupClearKeyFile = "clear-key.backup"
	LockStateFile      = "encryption-state"
	DiskKeyFile        = "disk-key"
	EncryptionStepFile = "encryption-step"
)

// DataDir returns the directory that holds the circle's data: [EncryptedDir] if the state directory
// has one, and otherwise the state directory itself. After an I/O error it returns the former, so
// that a failing disk cannot make an encrypted box look empty.
func DataDir(stateDir string) string {
	encrypted := filepath.Join(stateDir, EncryptedDir)
	if _, err := os.Lstat(encrypted); errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return stateDir
	}
	return encrypted
}

// IsEncrypted reports whether files of this kind belong in [DataDir]. All other kinds stay in the
// state directory itself, where a locked box can read them.
func (k FileKind) IsEncrypted() bool { return k.ResetScope == ScopeCircle && !k.isNeededWhileLocked }

// isMisplaced reports whether a file of an encrypted box is on the wrong side of [EncryptedDir].
// Chunks and archives may be on either side, because they are migrated in the background.
func isMisplaced(file string) bool {
	k, _ := KindOf(strings.TrimSuffix(file, SuffixNew))
	if strings.HasPrefix(file, EncryptedDir+"/") {
		return !k.IsEncrypted()
	}
	return k.IsEncrypted() && k.Name != "chunk" && k.Name != "chunk aside" && k.Name != "former"
}
