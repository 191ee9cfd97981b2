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

// repairStateFiles repairs corrupt state files from their backup copies before any component reads
// them.
func (a *Appliance) repairStateFiles() {
	var err error
	if a.repairedStateFiles, err = atomicfile.RepairStateFiles(a.cfg.Dir); err != nil {
		a.log.Warn("notes", "err", err) // each reader copes with a corrupt file
	}
	if len(a.repairedStateFiles) > 0 {
		a.log.Warn("notes had gone bad, and are mended", "files", a.repairedStateFiles)
	}
}

// readBoolSetting reads a boolean setting that is on until a keeper changes it. An unreadable file means
// off, because someone has changed the setting and corruption must not count as consent.
func readBoolSetting(path string) bool {
	b, err := atomicfile.ReadWithBackup(path, 16)
	return errors.Is(err, fs.ErrNotExist) || strings.TrimSpace(string(b)) == "on"
}

func writeBoolSetting(path string, on bool) error {
	return atomicfile.WriteWithBackup(path, []byte(map[bool]string{true: "on\n", false: "off\n"}[on]))
}

// resetMarkerText is the text of the reset marker file. A release of format level 1 writes only
// this text, without a box ID.
const resetMarkerText = "everything of the old circle is removed\n"

func resetMarker(box ident.BoxID) []byte { return []byte(string(box) + ": " + resetMarkerText) }

// isResetMarkerValid reports whether the reset marker is meant for the box in dir. A marker that is
// corrupt, or has reappeared from before an earlier reset, must not delete anything.
//
// A reset deletes the key files first. If there are none, the deletion has therefore begun, unless
// a replica's state shows that the data belongs to another box that has lost its keys.
func isResetMarkerValid(dir string) bool {
	marker, _ := atomicfile.Read(filepath.Join(dir, statedir.PendingResetFile), 1<<10) // an unreadable marker names no box
	deletionStarted := true
	for _, name := range []string{statedir.KeyFile, statedir.BackupKeyFile} {
		b, err := atomicfile.Read(filepath.Join(dir, name), 4<<10)
		deletionStarted = deletionStarted && errors.Is(err, fs.ErrNotExist)
		if key, err := keyfile.Decode(b); err == nil && bytes.Equal(marker, resetMarker(key.BoxID())) {
			return true
		}
	}
	if nameless := string(marker) == resetMarkerText; nameless || !deletionStarted {
		return nameless
	}
	for owner := range recovery.StateFileOwnerBoxes(dir) {
		return bytes.Equal(marker, resetMarker(owner))
	}
	return bytes.HasSuffix(marker, []byte(resetMarkerText))
}
