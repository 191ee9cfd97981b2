// Package corrupt damages the state directory of a box in the ways that a failing SD card does. It
// also parses the damage table in raftnode/DESIGN.md, which specifies how a box behaves after each
// kind of damage. It is for tests.
package corrupt

import (
	"bytes"
	"crypto/aes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"redhen/provision/statedir"
)

// Damage is a way in which a file can be corrupted.
type Damage string

// The kinds of damage. The values are the words that the damage table uses.
const (
	BitFlipped            Damage = "flipped"
	Truncated             Damage = "cut"
	Emptied               Damage = "emptied"
	Deleted               Damage = "missing"
	RevertedToEarlierCopy Damage = "old"
)

// AllDamages returns all kinds of damage.
func AllDamages() []Damage {
	return []Damage{BitFlipped, Truncated, Emptied, Deleted, RevertedToEarlierCopy}
}

// StateDir is the state directory of a stopped box.
type StateDir struct {
	Path           string
	EarlierCopyDir string // an earlier copy of Dir
	BitFlipMarker  string // text that occurs in the live data of replica states, the Raft log and journals; bits are flipped there
}

// ApplyDamage applies the damage to all files of the given kinds (names from [statedir.FileKinds]), and
// reports whether that changed anything. Some kinds of file do not exist on an idle box. For those,
// ApplyDamage first creates a file with createLeftover. If kinds is empty, it reverts the whole
// directory to EarlierCopyDir.
func (d StateDir) ApplyDamage(damage Damage, kinds []string) (changed bool, err error) {
	if len(kinds) == 0 {
		return true, errors.Join(os.RemoveAll(d.Path), CopyStateDir(d.Path, d.EarlierCopyDir))
	}
	for _, kind := range kinds {
		files := filesOfKind(d.Path, kind)
		if len(files) == 0 {
			if err := d.createLeftover(kind); err != nil {
				return false, err
			}
			if files = filesOfKind(d.Path, kind); len(files) == 0 {
				return false, fmt.Errorf("the card has no file of kind %q, and none can be created", kind)
			}
			if changed = true; damage == RevertedToEarlierCopy {
				continue // createLeftover has just created this file as a stand-in for an old one, so there is nothing to revert
			}
		}
		for _, file := range files {
			fileChanged, err := d.damageFile(damage, file)
			if err != nil {
				return false, err
			}
			changed = changed || fileChanged
		}
	}
	return changed, nil
}

func (d StateDir) damageFile(damage Damage, file string) (changed bool, err error) {
	path := filepath.Join(d.Path, file)
	original, err := os.ReadFile(path)
	if err != nil {
		return false, err
	}
	var damaged []byte
	switch damage {
	case BitFlipped:
		damaged = d.flipBits(original)
		if strings.HasPrefix(file, statedir.EncryptedDir+"/") {
			garbleCipherBlocks(damaged, original)
		}
	case Truncated:
		damaged = original[:nonZeroMidpoint(original)]
	case RevertedToEarlierCopy:
		damaged, err = os.ReadFile(filepath.Join(d.EarlierCopyDir, file))
	}
	if damage == Deleted || errors.Is(err, fs.ErrNotExist) {
		return true, os.Remove(path)
	}
	return !bytes.Equal(damaged, original), errors.Join(err, os.WriteFile(path, damaged, 0o600))
}

// flipBits returns a copy of the file content b with one bit flipped in every occurrence of
// BitFlipMarker. The file may also contain obsolete copies of the data, and only the code that owns
// it knows which occurrence is in use. If b does not contain the marker, flipBits flips one bit in
// the middle.
func (d StateDir) flipBits(b []byte) []byte {
	marker := []byte(d.BitFlipMarker)
	if bytes.Contains(b, marker) {
		return bytes.ReplaceAll(b, marker, append([]byte{marker[0] ^ 1}, marker[1:]...))
	}
	if b = slices.Clone(b); len(b) > 0 {
		b[nonZeroMidpoint(b)] ^= 1
	}
	return b
}

// garbleCipherBlocks replaces each 16-byte block of damaged that differs from original with noise.
// That is what AES-XTS decrypts from a block with a flipped bit (IEEE 1619).
func garbleCipherBlocks(damaged, original []byte) {
	for block := range slices.Chunk(damaged, aes.BlockSize) {
		if !bytes.HasPrefix(original, block) {
			noise := sha256.Sum256(block)
			copy(block, noise[:])
		}
		original = original[len(block):]
	}
}

// nonZeroMidpoint returns the offset before which half of the non-zero bytes lie. It ignores zeros
// because files are padded with them.
func nonZeroMidpoint(b []byte) int {
	remaining := (len(b) - bytes.Count(b, []byte{0})) / 2
	return max(0, slices.IndexFunc(b, func(c byte) bool {
		if c != 0 {
			remaining--
		}
		return remaining < 0
	}))
}

// filesOfKind returns the paths, relative to the state directory dir, of all files of the given
// kind.
func filesOfKind(dir, kind string) (files []string) {
	fs.WalkDir(os.DirFS(dir), ".", func(file string, e fs.DirEntry, err error) error {
		if k, _ := statedir.KindOf(file); err == nil && e.Type().IsRegular() && k.Name == kind {
			files = append(files, file)
		}
		return nil
	})
	return files
}

// CopyStateDir copies the state directory of a stopped box. It writes sparse files, so trailing
// zeros use no disk space.
func CopyStateDir(to, from string) error {
	return fs.WalkDir(os.DirFS(from), ".", func(file string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		return copySparseFile(filepath.Join(to, file), filepath.Join(from, file))
	})
}

func copySparseFile(to, from string) error {
	b, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	used := b
	for zeros := make([]byte, 4096); bytes.HasSuffix(used, zeros); {
		used = used[:len(used)-len(zeros)]
	}
	return errors.Join(writeFileWithParents(to, used), os.Truncate(to, int64(len(b))))
}

func writeFileWithParents(path string, content []byte) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
}
