package appliance

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/ident/keyfile"
	"redhen/provision/statedir"
	"redhen/raftnode/replica/recovery"
)

// mendNotes puts the notes right that have gone bad, before anybody reads them.
func (a *Appliance) mendNotes() {
	var err error
	if a.mendedNotes, err = atomicfile.MendNotes(a.cfg.Dir); err != nil {
		a.log.Warn("notes", "err", err) // each reader gets along
	}
	if len(a.mendedNotes) > 0 {
		a.log.Warn("notes had gone bad, and are mended", "files", a.mendedNotes)
	}
}

// switchedOn reads a switch that is on until a keeper sets it. One that cannot be read
// is off: somebody set it, and damage gives no consent.
func switchedOn(path string) bool {
	b, err := atomicfile.Kept(path, 16)
	return errors.Is(err, fs.ErrNotExist) || strings.TrimSpace(string(b)) == "on"
}

func setSwitch(path string, on bool) error {
	return atomicfile.Keep(path, []byte(map[bool]string{true: "on\n", false: "off\n"}[on]))
}

// anewText is all that a release of level 1 notes when a box begins anew.
const anewText = "everything of the old circle is removed\n"

func anewNote(box ident.BoxID) []byte { return []byte(string(box) + ": " + anewText) }

// meantAnew reports whether the note to begin anew is for the box that is here. One that is back from
// an earlier life, or damaged, removes nothing. The keys go first: without any, the removing has begun,
// unless a state says that it is another box, which has lost them.
func meantAnew(dir string) bool {
	note, _ := atomicfile.Read(filepath.Join(dir, statedir.Anew), 1<<10) // what cannot be read names no box
	begun := true
	for _, name := range []string{statedir.Key, statedir.SpareKey} {
		b, err := atomicfile.Read(filepath.Join(dir, name), 4<<10)
		begun = begun && errors.Is(err, fs.ErrNotExist)
		if key, err := keyfile.Decode(b); err == nil && bytes.Equal(note, anewNote(key.BoxID())) {
			return true
		}
	}
	if nameless := string(note) == anewText; nameless || !begun {
		return nameless
	}
	for owner := range recovery.Owners(dir) {
		return bytes.Equal(note, anewNote(owner))
	}
	return bytes.HasSuffix(note, []byte(anewText))
}
