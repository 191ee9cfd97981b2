package datadisk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"redhen/images/layout"
	"redhen/provision/atomicfile"
	"redhen/provision/bootconfig"
	"redhen/provision/statedir"
)

// The files of a state directory that this package knows about.
const (
	settingsFileName   = statedir.BootConfigFile
	replicaFilesGlob   = statedir.ShardsDir + "/*" + statedir.SuffixDB // a box has such files once it is in a circle
	raftLogFilesGlob   = statedir.RaftLogDir + "/*"                    // written on every change
	encryptedFilesGlob = statedir.EncryptedDir + "/*"                  // the names are unreadable while the box is locked
)

// adoptedMarkerSuffix is the suffix of a marker file next to the state directory on a data disk.
// The marker says that a box with a different SD card has taken over the directory, so that
// the unfinished move of an older release does not overwrite it.
const adoptedMarkerSuffix = ".taken-up"

// CompleteAdoption makes this box take over the data of another box that is stored on the disk
// named by o. Everything on this box's SD card becomes obsolete, except that its Wi-Fi settings are
// copied to the disk. The parameters card and diskDir are the mount points of the SD card and the
// disk. CompleteAdoption returns the updated assignment. It fails if the disk holds no box's data,
// or if this box has joined a circle since the user selected the disk.
func (a DiskAssignment) CompleteAdoption(card, diskDir string) (DiskAssignment, error) {
	cardState, state := filepath.Join(card, layout.DataDiskStateDir), filepath.Join(diskDir, layout.DataDiskStateDir)
	if err := checkHasBoxData(diskDir); err != nil {
		return a, err
	}
	if isInCircle(cardState) {
		return a, errors.New("this box has joined a circle in the meantime")
	}
	if err := copyWifiSettings(bootconfig.FileStore(filepath.Join(cardState, settingsFileName)), bootconfig.FileStore(filepath.Join(state, settingsFileName))); err != nil {
		return a, err
	}
	if err := atomicfile.Replace(state+adoptedMarkerSuffix, []byte("another card went on with this disk\n")); err != nil {
		return a, err
	}
	completed := DiskAssignment{PartitionID: a.PartitionID, DiskName: a.DiskName, MoveComplete: true}
	if err := completed.Write(card); err != nil {
		return a, err
	}
	return completed, nil
}

// checkHasBoxData returns nil if the partition mounted at dir holds the data of a box, and
// otherwise an error that says why not.
func checkHasBoxData(dir string) error {
	hasState := isInCircle(filepath.Join(dir, layout.DataDiskStateDir))
	if o, _, _ := ReadAssignment(dir); o.MoveComplete && !(o.NeedsRename && hasState) { // the data has moved to another disk, so any copy left here is stale and must not be used
		return fmt.Errorf("the data of that card has moved to “%s”", o.DiskName)
	}
	if !hasState {
		return errors.New("the disk contains no box data")
	}
	return nil
}

// isInCircle reports whether a state directory belongs to a box that is in a circle, even if the
// box has lost its key or its replicas, or is locked.
func isInCircle(state string) bool {
	replicaFiles, _ := fs.Glob(os.DirFS(state), replicaFilesGlob) // fails only for a malformed pattern
	encryptedFiles, _ := fs.Glob(os.DirFS(state), encryptedFilesGlob)
	_, err := os.Stat(filepath.Join(state, statedir.FallbackMembersFile))
	return len(replicaFiles) > 0 || len(encryptedFiles) > 0 || err == nil
}

// copyWifiSettings copies the Wi-Fi settings from a new SD card into the settings on a disk whose
// data this box takes over. The box then stays on the network through which the user has just
// reached it. The disk's own settings may not work, because its previous machine may have used a
// cable or stood in another home.
func copyWifiSettings(from, to bootconfig.SettingsStore) error {
	fresh, _ := bootconfig.Load(from) // if the settings are damaged, use what is readable
	if len(fresh.WifiNetworks) == 0 {
		return nil
	}
	old, _ := bootconfig.Load(to)
	return bootconfig.Save(to, bootconfig.Settings{WifiNetworks: fresh.WifiNetworks, WifiCountry: fresh.WifiCountry}.MergeOver(old))
}

// StateDirLastUsedAt returns when the box with the given state directory last recorded a change, or the zero
// time if it never did.
func StateDirLastUsedAt(state string) (last time.Time) {
	dir := os.DirFS(state)
	var names []string
	for _, pattern := range []string{raftLogFilesGlob, encryptedFilesGlob, encryptedFilesGlob + "/*"} {
		matches, _ := fs.Glob(dir, pattern) // fails only for a malformed pattern
		names = append(names, matches...)
	}
	// After a power cut, the modification times of the Raft log files on an SD card may be older
	// than their last write. The modification time of the file in which the box records its uptime
	// is therefore checked too.
	for _, name := range append(names, statedir.UptimeFile) {
		if st, err := fs.Stat(dir, name); err == nil && st.ModTime().After(last) {
			last = st.ModTime()
		}
	}
	return last
}
