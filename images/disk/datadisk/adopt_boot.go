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

// What is known here of a state directory.
const (
	settingsFileName = statedir.SeedConfigFile
	replicaFilesGlob = statedir.ShardsDir + "/*" + statedir.SuffixDB // a box has some once it is in a circle
	raftLogFilesGlob = statedir.RaftLogDir + "/*"                    // written at every change
)

// adoptedMarkerSuffix ends the name of a file beside a state directory that a new card went on with.
const adoptedMarkerSuffix = ".taken-up"

// CompleteAdoption has the data that was found on a disk count, and nothing on the card any more but
// its way into the Wi-Fi; card and found are where both are mounted. It refuses when the disk
// has no box, or the card has got one of its own since the order.
func (o Assignment) CompleteAdoption(card, diskDir string) (Assignment, error) {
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
	completed := Assignment{PartitionID: o.PartitionID, DiskName: o.DiskName, MoveComplete: true}
	if err := completed.Write(card); err != nil {
		return o, err
	}
	return completed, nil
}

// checkHasBoxData says why what is mounted at dir is not the data of a box; nil: it is.
func checkHasBoxData(dir string) error {
	if o, _, _ := ReadAssignment(dir); o.MoveComplete { // what is left here is old, and must never run
		return fmt.Errorf("the data of that card has moved to “%s”", o.DiskName)
	}
	if !isInCircle(filepath.Join(dir, layout.DataDiskStateDir)) {
		return errors.New("the disk has no box's data")
	}
	return nil
}

// isInCircle reports whether a state directory is that of a box in a circle, be it one that has lost its key or its states.
func isInCircle(state string) bool {
	replicaFiles, _ := fs.Glob(os.DirFS(state), replicaFilesGlob) // fails for a bad pattern alone
	_, err := os.Stat(filepath.Join(state, statedir.MembersFile))
	return len(replicaFiles) > 0 || err == nil
}

// copyWifiSettings keeps a box on the network by which somebody reached it just now: the old board
// may have had a cable, or another home.
func copyWifiSettings(from, to seed.Store) error {
	fresh, _ := seed.Load(from) // of damaged settings, what can be read
	if len(fresh.Wifi) == 0 {
		return nil
	}
	old, _ := seed.Load(to)
	return seed.Save(to, seed.Seed{Wifi: fresh.Wifi, Country: fresh.Country}.MergeOver(old))
}

// LastUsed is when the box of a state directory last noted a change; zero: never.
func LastUsed(state string) (last time.Time) {
	dir := os.DirFS(state)
	names, _ := fs.Glob(dir, raftLogFilesGlob) // fails for a bad pattern alone
	// After a power cut the logs of a card may bear an earlier time.
	for _, name := range append(names, statedir.UptimeFile) {
		if st, err := fs.Stat(dir, name); err == nil && st.ModTime().After(last) {
			last = st.ModTime()
		}
	}
	return last
}
