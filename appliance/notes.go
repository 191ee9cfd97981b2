package appliance

import (
	"errors"
	"io/fs"
	"strings"

	"redhen/provision/onefile"
)

// mendNotes puts the notes right that have gone bad, before anybody reads them.
func (a *Appliance) mendNotes() {
	var err error
	if a.mendedNotes, err = onefile.MendNotes(a.cfg.Dir); err != nil {
		a.log.Warn("notes", "err", err) // each reader gets along
	}
	if len(a.mendedNotes) > 0 {
		a.log.Warn("notes had gone bad, and are mended", "files", a.mendedNotes)
	}
}

// switchedOn reads a switch that is on until a keeper sets it. One that cannot be read
// is off: somebody set it, and damage gives no consent.
func switchedOn(path string) bool {
	b, err := onefile.Kept(path, 16)
	return errors.Is(err, fs.ErrNotExist) || strings.TrimSpace(string(b)) == "on"
}

func setSwitch(path string, on bool) error {
	return onefile.Keep(path, []byte(map[bool]string{true: "on\n", false: "off\n"}[on]))
}
