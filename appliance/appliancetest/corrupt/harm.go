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

// Harm is what happens to a file.
type Harm string

// The harms, as the table calls them.
const (
	Flipped Harm = "flipped"
	Cut     Harm = "cut"
	Emptied Harm = "emptied"
	Missing Harm = "missing"
	Old     Harm = "old"
)

// Harms returns all harms.
func Harms() []Harm { return []Harm{Flipped, Cut, Emptied, Missing, Old} }

// Card is the state directory of a box that is off.
type Card struct {
	Dir       string
	Yesterday string // an earlier copy of it
	Mark      string // a text that states, log and journals have in what is in use: there bytes are flipped
}

// Suffer harms all files of some kinds, and reports whether anything is different by that. Of a kind that
// a box at rest does not have, a file is left over from another day first; see plant. Without kinds the whole card is old.
func (c Card) Suffer(h Harm, kinds []string) (changed bool, err error) {
	if len(kinds) == 0 {
		return true, errors.Join(os.RemoveAll(c.Dir), Copy(c.Dir, c.Yesterday))
	}
	for _, kind := range kinds {
		files := filesOf(c.Dir, kind)
		if len(files) == 0 {
			if err := c.plant(kind); err != nil {
				return false, err
			}
			if files = filesOf(c.Dir, kind); len(files) == 0 {
				return false, fmt.Errorf("the card has no %q, and none can be planted", kind)
			}
			if changed = true; h == Old {
				continue // it is
			}
		}
		for _, file := range files {
			did, err := c.harm(h, file)
			if err != nil {
				return false, err
			}
			changed = changed || did
		}
	}
	return changed, nil
}

func (c Card) harm(h Harm, file string) (changed bool, err error) {
	path := filepath.Join(c.Dir, file)
	was, err := os.ReadFile(path)
	if err != nil {
		return false, err
	}
	var is []byte
	switch h {
	case Flipped:
		is = c.flipped(was)
	case Cut:
		is = was[:middle(was)]
	case Old:
		is, err = os.ReadFile(filepath.Join(c.Yesterday, file))
	}
	if h == Missing || errors.Is(err, fs.ErrNotExist) {
		return true, os.Remove(path)
	}
	return !bytes.Equal(is, was), errors.Join(err, os.WriteFile(path, is, 0o600))
}

// flipped turns a bit of the mark wherever it stands, since only its owner knows which is in use; else one in the middle.
func (c Card) flipped(b []byte) []byte {
	mark := []byte(c.Mark)
	if bytes.Contains(b, mark) {
		return bytes.ReplaceAll(b, mark, append([]byte{mark[0] ^ 1}, mark[1:]...))
	}
	if b = slices.Clone(b); len(b) > 0 {
		b[middle(b)] ^= 1
	}
	return b
}

// middle returns where half of the bytes that are not zero have been: files are padded.
func middle(b []byte) int {
	left := (len(b) - bytes.Count(b, []byte{0})) / 2
	return max(0, slices.IndexFunc(b, func(c byte) bool {
		if c != 0 {
			left--
		}
		return left < 0
	}))
}

// filesOf returns the files of a kind, by their paths below a state directory.
func filesOf(dir, kind string) (files []string) {
	fs.WalkDir(os.DirFS(dir), ".", func(file string, e fs.DirEntry, err error) error {
		if k, _ := statedir.KindOf(file); err == nil && e.Type().IsRegular() && k.Name == kind {
			files = append(files, file)
		}
		return nil
	})
	return files
}

// Copy copies the state directory of a box that is off. The zeros at the end of its files take no room.
func Copy(to, from string) error {
	return fs.WalkDir(os.DirFS(from), ".", func(file string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		return copyFile(filepath.Join(to, file), filepath.Join(from, file))
	})
}

func copyFile(to, from string) error {
	b, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	used := b
	for zeros := make([]byte, 4096); bytes.HasSuffix(used, zeros); {
		used = used[:len(used)-len(zeros)]
	}
	return errors.Join(write(to, used), os.Truncate(to, int64(len(b))))
}

func write(path string, content []byte) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600))
}
