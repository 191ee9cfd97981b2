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

// maxNote bounds a note whose reader's limit is not known, in bytes.
const maxNote = 32 << 20

func sparePath(path string) string { return path + statedir.DotNew }

// Keep is Replace for a note, which gets a spare if there is room for one.
func Keep(path string, content []byte) error {
	if err := Replace(path, content); err != nil {
		return err
	}
	_ = writeSpare(path, content) // the note is kept, and half a spare counts as none
	return nil
}

// Kept is Read for a note: what its spare has, else what it has itself. A note that is missing is missing.
func Kept(path string, limit int64) ([]byte, error) {
	if b, ok := Checked(path, limit); ok {
		return b, nil
	}
	return Read(path, limit)
}

// Checked is Kept for a note that had better be forgotten than be wrong: false without a whole spare.
func Checked(path string, limit int64) (content []byte, ok bool) {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil, false
	}
	return readSpare(path, limit)
}

// Drop is Remove for a note and its spare.
func Drop(path string) error {
	if err := Remove(sparePath(path)); err != nil {
		return err
	}
	return Remove(path)
}

func writeSpare(path string, content []byte) error {
	sum := sha256.Sum256(content)
	return writeInPlace(sparePath(path), append(sum[:], content...))
}

func readSpare(path string, limit int64) (content []byte, ok bool) {
	b, err := Read(sparePath(path), sha256.Size+limit)
	if err != nil || len(b) < sha256.Size || sha256.Sum256(b[sha256.Size:]) != [sha256.Size]byte(b) {
		return nil, false
	}
	return b[sha256.Size:], true
}

// writeInPlace is for one of two files that make each other good, should the power go.
func writeInPlace(path string, content []byte) error {
	if err := write(path, content); err != nil {
		return err
	}
	return SyncNames(filepath.Dir(path))
}

// MendNotes makes the notes of a state directory what their spares say, and returns those that
// were not. It goes on after an error. Nobody may write a note meanwhile.
func MendNotes(dir string) (mended []string, err error) {
	for _, k := range statedir.Kinds() {
		for _, name := range notesOf(dir, k) {
			did, failed := mend(filepath.Join(dir, name), k.Note)
			if failed != nil {
				err = errors.Join(err, fmt.Errorf("mend note: %w", failed))
			} else if did {
				mended = append(mended, name)
			}
		}
	}
	return mended, err
}

// notesOf returns the names of the notes of a kind at which to look; they need not be there.
func notesOf(dir string, k statedir.Kind) (names []string) {
	switch k.Note {
	case statedir.Lasting:
		return []string{k.Pattern}
	case statedir.ForAWhile:
		spares, _ := fs.Glob(os.DirFS(dir), sparePath(k.Pattern)) // the patterns are good ones
		for _, spare := range spares {
			names = append(names, strings.TrimSuffix(spare, statedir.DotNew))
		}
	}
	return names
}

func mend(path string, note statedir.Note) (mended bool, err error) {
	is, unread := Read(path, maxNote)
	want, spared := readSpare(path, maxNote)
	switch {
	case note == statedir.ForAWhile && errors.Is(unread, fs.ErrNotExist): // a release without spares may have removed it
		return false, Remove(sparePath(path))
	case spared && (unread != nil || !bytes.Equal(is, want)):
		return true, writeInPlace(path, want)
	case !spared && unread == nil && note == statedir.Lasting:
		return false, writeSpare(path, is)
	}
	return false, nil
}
