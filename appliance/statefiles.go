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

// repairStateFiles puts the notes right that have gone bad, before anybody reads them.
func (a *Appliance) repairStateFiles() {
	var err error
	if a.repairedStateFiles, err = atomicfile.RepairStateFiles(a.cfg.Dir); err != nil {
		a.log.Warn("notes", "err", err) // each reader gets along
	}
	if len(a.repairedStateFiles) > 0 {
		a.log.Warn("notes had gone bad, and are mended", "files", a.repairedStateFiles)
	}
}

// readToggle reads a switch that is on until a keeper sets it. One that cannot be read
// is off: somebody set it, and damage gives no consent.
func readToggle(path string) bool {
	b, err := atomicfile.ReadWithBackup(path, 16)
	return errors.Is(err, fs.ErrNotExist) || strings.TrimSpace(string(b)) == "on"
}

func writeToggle(path string, on bool) error {
	return atomicfile.WriteWithBackup(path, []byte(map[bool]string{true: "on\n", false: "off\n"}[on]))
}

// resetMarkerText is all that a release of level 1 notes when a box begins anew.
const resetMarkerText = "everything of the old circle is removed\n"

func resetMarker(box ident.BoxID) []byte { return []byte(string(box) + ": " + resetMarkerText) }

// isResetMarkerValid reports whether the note to begin anew is for the box that is here. One that is back from
// an earlier life, or damaged, removes nothing. The keys go first: without any, the removing has begun,
// unless a state says that it is another box, which has lost them.
func isResetMarkerValid(dir string) bool {
	marker, _ := atomicfile.Read(filepath.Join(dir, statedir.PendingResetFile), 1<<10) // what cannot be read names no box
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
	for owner := range recovery.ReplicaOwners(dir) {
		return bytes.Equal(marker, resetMarker(owner))
	}
	return bytes.HasSuffix(marker, []byte(resetMarkerText))
}
