// Package corrupt does to a state directory what bad cards do, and reads from the table
// in raftnode/DESIGN.md what is to come of it. It is for tests.
package corrupt

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"redhen/provision/statedir"
)

// Damage is what happens to a file.
type Damage string

// The harms, as the table calls them.
const (
	BitFlipped Damage = "flipped"
	Truncated  Damage = "cut"
	Emptied    Damage = "emptied"
	Deleted    Damage = "missing"
	Outdated   Damage = "old"
)

// AllDamages returns all harms.
func AllDamages() []Damage { return []Damage{BitFlipped, Truncated, Emptied, Deleted, Outdated} }

// Disk is the state directory of a box that is off.
type Disk struct {
	Dir            string
	EarlierCopyDir string // an earlier copy of it
	Marker         string // a text that states, log and journals have in what is in use: there bytes are flipped
}

// ApplyDamage harms all files of some kinds, and reports whether anything is different by that. Of a kind that
// a box at rest does not have, a file is left over from another day first; see plant. Without kinds the whole card is old.
func (c Disk) ApplyDamage(damage Damage, kinds []string) (changed bool, err error) {
	if len(kinds) == 0 {
		return true, errors.Join(os.RemoveAll(c.Dir), CopyStateDir(c.Dir, c.EarlierCopyDir))
	}
	for _, kind := range kinds {
		files := filesOfKind(c.Dir, kind)
		if len(files) == 0 {
			if err := c.createLeftover(kind); err != nil {
				return false, err
			}
			if files = filesOfKind(c.Dir, kind); len(files) == 0 {
				return false, fmt.Errorf("the card has no %q, and none can be planted", kind)
			}
			if changed = true; damage == Outdated {
				continue // it is
			}
		}
		for _, file := range files {
			fileChanged, err := c.damageFile(damage, file)
			if err != nil {
				return false, err
			}
			changed = changed || fileChanged
		}
	}
	return changed, nil
}

func (c Disk) damageFile(damage Damage, file string) (changed bool, err error) {
	path := filepath.Join(c.Dir, file)
	original, err := os.ReadFile(path)
	if err != nil {
		return false, err
	}
	var damaged []byte
	switch damage {
	case BitFlipped:
		damaged = c.flipBits(original)
	case Truncated:
		damaged = original[:nonZeroMidpoint(original)]
	case Outdated:
		damaged, err = os.ReadFile(filepath.Join(c.EarlierCopyDir, file))
	}
	if damage == Deleted || errors.Is(err, fs.ErrNotExist) {
		return true, os.Remove(path)
	}
	return !bytes.Equal(damaged, original), errors.Join(err, os.WriteFile(path, damaged, 0o600))
}

// flipBits turns a bit of the mark wherever it stands, since only its owner knows which is in use; else one in the middle.
func (c Disk) flipBits(b []byte) []byte {
	marker := []byte(c.Marker)
	if bytes.Contains(b, marker) {
		return bytes.ReplaceAll(b, marker, append([]byte{marker[0] ^ 1}, marker[1:]...))
	}
	if b = slices.Clone(b); len(b) > 0 {
		b[nonZeroMidpoint(b)] ^= 1
	}
	return b
}

// nonZeroMidpoint returns where half of the bytes that are not zero have been: files are padded.
func nonZeroMidpoint(b []byte) int {
	remaining := (len(b) - bytes.Count(b, []byte{0})) / 2
	return max(0, slices.IndexFunc(b, func(c byte) bool {
		if c != 0 {
			remaining--
		}
		return remaining < 0
	}))
}

// filesOfKind returns the files of a kind, by their paths below a state directory.
func filesOfKind(dir, kind string) (files []string) {
	fs.WalkDir(os.DirFS(dir), ".", func(file string, e fs.DirEntry, err error) error {
		if k, _ := statedir.KindOf(file); err == nil && e.Type().IsRegular() && k.Name == kind {
			files = append(files, file)
		}
		return nil
	})
	return files
}

// CopyStateDir copies the state directory of a box that is off. The zeros at the end of its files take no room.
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
