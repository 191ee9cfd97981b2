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

	"redhen/provision/statedir"
)

// Notes have formats that every release reads, without a checksum: a flipped byte may be
// another number. So a note has a spare: its content again, with a checksum. Where the two
// differ and the spare is whole, the spare is right.
//
// Invariant: no spare outlives the content that it is a copy of. It has the name under which
// Replace writes the next one, so that a release that knows no spares uses it up, too.

// maxStateFileSize bounds a note whose reader's limit is not known, in bytes.
const maxStateFileSize = 32 << 20

func backupPath(path string) string { return path + statedir.SuffixNew }

// WriteWithBackup is Replace for a note, which gets a spare if there is room for one.
func WriteWithBackup(path string, content []byte) error {
	if err := Replace(path, content); err != nil {
		return err
	}
	_ = writeBackup(path, content) // the note is kept, and half a spare counts as none
	return nil
}

// ReadWithBackup is Read for a note: what its spare has, else what it has itself. A note that is missing is missing.
func ReadWithBackup(path string, limit int64) ([]byte, error) {
	if b, ok := ReadVerified(path, limit); ok {
		return b, nil
	}
	return Read(path, limit)
}

// ReadVerified is Kept for a note that had better be forgotten than be wrong: false without a whole spare.
func ReadVerified(path string, limit int64) (content []byte, ok bool) {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil, false
	}
	return readBackup(path, limit)
}

// RemoveWithBackup is Remove for a note and its spare.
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

// writeInPlace is for one of two files that make each other good, should the power go.
func writeInPlace(path string, content []byte) error {
	if err := writeAndSync(path, content); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// RepairStateFiles makes the notes of a state directory what their spares say, and returns those that
// were not. It goes on after an error. Nobody may write a note meanwhile.
func RepairStateFiles(dir string) (repaired []string, err error) {
	for _, k := range statedir.Kinds() {
		for _, name := range stateFileNames(dir, k) {
			changed, repairErr := repairFile(filepath.Join(dir, name), k.Backup)
			if repairErr != nil {
				err = errors.Join(err, fmt.Errorf("mend note: %w", repairErr))
			} else if changed {
				repaired = append(repaired, name)
			}
		}
	}
	return repaired, err
}

// stateFileNames returns the names of the notes of a kind at which to look; they need not be there.
func stateFileNames(dir string, k statedir.Kind) (names []string) {
	switch k.Backup {
	case statedir.BackedUpPermanent:
		return []string{k.Pattern}
	case statedir.BackedUpRemovable:
		backups, _ := fs.Glob(os.DirFS(dir), backupPath(k.Pattern)) // the patterns are good ones
		for _, backup := range backups {
			names = append(names, strings.TrimSuffix(backup, statedir.SuffixNew))
		}
	}
	return names
}

func repairFile(path string, policy statedir.BackupPolicy) (repaired bool, err error) {
	current, readErr := Read(path, maxStateFileSize)
	want, hasBackup := readBackup(path, maxStateFileSize)
	switch {
	case policy == statedir.BackedUpRemovable && errors.Is(readErr, fs.ErrNotExist): // a release without spares may have removed it
		return false, Remove(backupPath(path))
	case hasBackup && (readErr != nil || !bytes.Equal(current, want)):
		return true, writeInPlace(path, want)
	case !hasBackup && readErr == nil && policy == statedir.BackedUpPermanent:
		return false, writeBackup(path, current)
	}
	return false, nil
}
