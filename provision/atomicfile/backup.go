package atomicfile

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"redhen/provision/statedir"
)

// The small files in which a box stores its state have formats that every release can read, and
// those formats have no checksum. A flipped byte can therefore turn one valid value into another.
// To detect that, each state file has a backup copy, which holds the same content with a checksum.
// If the two differ and the backup is intact, the backup is correct.
//
// Invariant: a backup never outlives the content that it is a copy of, because a stale backup would
// override newer content. To ensure this, the backup has the name that Replace uses for its
// temporary file. Even a release that does not know about backups therefore destroys the backup
// when it replaces the file.

// maxStateFileSize is the size limit in bytes for reading a state file and its backup during
// repair. The repair code does not know the specific limit of each file.
const maxStateFileSize = 32 << 20

func backupPath(path string) string { return path + statedir.SuffixNew }

// WriteWithBackup is like [Replace] for a state file, but also writes a checksummed backup copy if
// there is space for one.
func WriteWithBackup(path string, content []byte) error {
	if err := Replace(path, content); err != nil {
		return err
	}
	_ = writeBackup(path, content) // the main file is already safe, and readers ignore a partial backup
	return nil
}

// OverwriteWithBackup is like [WriteWithBackup] for a file that changes often and is read only with
// [ReadVerified]. If the size stays the same, it overwrites both copies in place, which writes a
// tenth of what the file system's journal needs for new files. A power cut may leave the file
// without a valid backup, as with WriteWithBackup.
func OverwriteWithBackup(path string, content []byte) error {
	sum := sha256.Sum256(content)
	backup := append(sum[:], content...)
	// The backup is invalidated first, or else a power cut would look like damage to the file.
	if overwrite(backupPath(path), make([]byte, len(backup))) && overwrite(path, content) && overwrite(backupPath(path), backup) {
		return nil
	}
	return WriteWithBackup(path, content)
}

// overwrite durably replaces the content of a file that has the same size, and reports success.
func overwrite(path string, content []byte) bool {
	f, err := os.OpenFile(path, os.O_WRONLY|syscall.O_DSYNC, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || info.Size() != int64(len(content)) {
		return false
	}
	_, err = f.Write(content)
	return err == nil
}

// ReadWithBackup is like [Read] for a state file. It returns the content of the backup copy if that
// is intact, and otherwise the content of the file itself. A missing file is reported as missing
// even if it has a backup.
func ReadWithBackup(path string, limit int64) ([]byte, error) {
	if b, ok := ReadVerified(path, limit); ok {
		return b, nil
	}
	return Read(path, limit)
}

// ReadVerified reads a state file from its checksummed backup copy. It returns false if the file is
// missing, or if the copy is missing or corrupt. Use it instead of [ReadWithBackup] if losing the
// content is better than reading wrong content.
func ReadVerified(path string, limit int64) (content []byte, ok bool) {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil, false
	}
	return readBackup(path, limit)
}

// RemoveWithBackup is like [Remove], but removes both a state file and its backup copy.
func RemoveWithBackup(path string) error {
	if err := Remove(backupPath(path)); err != nil {
		return err
	}
	return Remove(path)
}

func writeBackup(path string, content []byte) error {
	sum := sha256.Sum256(content)
	return writeInPlace(backupPath(path), append(sum[:], content...))
}

func readBackup(path string, limit int64) (content []byte, ok bool) {
	b, err := Read(backupPath(path), sha256.Size+limit)
	if err != nil || len(b) < sha256.Size || sha256.Sum256(b[sha256.Size:]) != [sha256.Size]byte(b) {
		return nil, false
	}
	return b[sha256.Size:], true
}

// writeInPlace overwrites a file durably but not atomically. It is meant for a state file or its
// backup, each of which can be repaired from the other after a power cut.
func writeInPlace(path string, content []byte) error {
	if err := writeAndSync(path, content); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// RepairStateFiles restores the state files in the state directory dir from their backup copies,
// and returns the names of those that it had to repair. It continues after an error. No state file
// may be written while it runs.
func RepairStateFiles(dir string) (repaired []string, err error) {
	for _, k := range statedir.FileKinds() {
		for _, name := range stateFileNames(dir, k) {
			changed, repairErr := repairFile(filepath.Join(dir, name), k.BackupPolicy)
			if repairErr != nil {
				err = errors.Join(err, fmt.Errorf("repair state file: %w", repairErr))
			} else if changed {
				repaired = append(repaired, name)
			}
		}
	}
	return repaired, err
}

// stateFileNames returns the names of the state files of kind k in dir that RepairStateFiles must
// compare with their backup copies. The files do not necessarily exist.
func stateFileNames(dir string, k statedir.FileKind) (names []string) {
	switch k.BackupPolicy {
	case statedir.BackedUpPermanent:
		return []string{k.PathPattern}
	case statedir.BackedUpRemovable:
		backups, _ := fs.Glob(os.DirFS(dir), backupPath(k.PathPattern)) // Glob fails only for invalid patterns
		for _, backup := range backups {
			names = append(names, strings.TrimSuffix(backup, statedir.SuffixNew))
		}
	}
	return names
}

// repairFile reconciles one state file with its backup copy, and reports whether it had to rewrite
// the state file.
func repairFile(path string, policy statedir.BackupPolicy) (repaired bool, err error) {
	current, readErr := Read(path, maxStateFileSize)
	want, hasBackup := readBackup(path, maxStateFileSize)
	switch {
	case policy == statedir.BackedUpRemovable && errors.Is(readErr, fs.ErrNotExist): // an older release may have deleted the file but not its backup
		return false, Remove(backupPath(path))
	case hasBackup && (readErr != nil || !bytes.Equal(current, want)):
		return true, writeInPlace(path, want)
	case !hasBackup && readErr == nil && policy == statedir.BackedUpPermanent:
		return false, writeBackup(path, current)
	}
	return false, nil
}
