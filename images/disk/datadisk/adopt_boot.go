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
	"redhen/provision/seed"
	"redhen/provision/statedir"
)

// The files of a state directory that this package knows about.
const (
	settingsFileName = statedir.SeedConfigFile
	replicaFilesGlob = statedir.ShardsDir + "/*" + statedir.SuffixDB // a box has such files once it is in a circle
	raftLogFilesGlob = statedir.RaftLogDir + "/*"                    // written on every change
)

// adoptedMarkerSuffix is the suffix of a marker file next to a state directory. The marker says
// that a box with a new SD card has adopted the directory.
const adoptedMarkerSuffix = ".taken-up"

// CompleteAdoption makes the data that was found on a disk the box's data, and makes everything on
// the SD card obsolete except its Wi-Fi settings. card and diskDir are the mount points of the two.
// CompleteAdoption fails if the disk holds no box, or if the box on the SD card has joined a circle
// since the assignment was written.
func (o DiskAssignment) CompleteAdoption(card, diskDir string) (DiskAssignment, error) {
	cardState, state := filepath.Join(card, layout.DataDiskStateDir), filepath.Join(diskDir, layout.DataDiskStateDir)
	if err := checkHasBoxData(diskDir); err != nil {
		return o, err
	}
	if isInCircle(cardState) {
		return o, errors.New("this box has got into a circle meanwhile")
	}
	if err := copyWifiSettings(seed.FileStore(filepath.Join(cardState, settingsFileName)), seed.FileStore(filepath.Join(state, settingsFileName))); err != nil {
		return o, err
	}
	if err := atomicfile.Replace(state+adoptedMarkerSuffix, []byte("another card went on with this disk\n")); err != nil {
		return o, err
	}
	completed := DiskAssignment{PartitionID: o.PartitionID, DiskName: o.DiskName, MoveComplete: true}
	if err := completed.Write(card); err != nil {
		return o, err
	}
	return completed, nil
}

// checkHasBoxData returns nil if the partition mounted at dir holds the data of a box, and
// otherwise an error that says why not.
func checkHasBoxData(dir string) error {
	if o, _, _ := ReadAssignment(dir); o.MoveComplete { // any state left here is outdated and must never run
		return fmt.Errorf("the data of that card has moved to “%s”", o.DiskName)
	}
	if !isInCircle(filepath.Join(dir, layout.DataDiskStateDir)) {
		return errors.New("the disk has no box's data")
	}
	return nil
}

// isInCircle reports whether a state directory belongs to a box that is in a circle, even if the
// box has lost its key or its replicas.
func isInCircle(state string) bool {
	replicaFiles, _ := fs.Glob(os.DirFS(state), replicaFilesGlob) // fails only for a malformed pattern
	_, err := os.Stat(filepath.Join(state, statedir.MembersFile))
	return len(replicaFiles) > 0 || err == nil
}

// copyWifiSettings copies the Wi-Fi settings, so that the box stays on the network through which
// the user has just reached it. The old board may have used a cable, or may have been in another
// home.
func copyWifiSettings(from, to seed.Store) error {
	fresh, _ := seed.Load(from) // if the settings are damaged, use what is readable
	if len(fresh.Wifi) == 0 {
		return nil
	}
	old, _ := seed.Load(to)
	return seed.Save(to, seed.Seed{Wifi: fresh.Wifi, Country: fresh.Country}.MergeOver(old))
}

// LastUsed returns when the box with the given state directory last recorded a change, or the zero
// time if it never did.
func LastUsed(state string) (last time.Time) {
	dir := os.DirFS(state)
	names, _ := fs.Glob(dir, raftLogFilesGlob) // fails only for a malformed pattern
	// After a power cut, the logs on an SD card may have an earlier modification time, so the
	// uptime file is checked too.
	for _, name := range append(names, statedir.UptimeFile) {
		if st, err := fs.Stat(dir, name); err == nil && st.ModTime().After(last) {
			last = st.ModTime()
		}
	}
	return last
}
