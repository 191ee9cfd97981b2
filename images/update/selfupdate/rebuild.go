package selfupdate

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"redhen/images/update/bundle"
	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
)

// ErrWouldDowngrade is returned if the box has updated itself to a release that cannot be unpacked again.
var ErrWouldDowngrade = errors.New("the box would go back to an older release")

// RebuildReleaseDir deletes the executables in a state directory, so that a more privileged user can run
// the box. If the last update file is newer than the installed executable and signed by a key that
// this executable trusts, its release is unpacked again. If the box would lose a confirmed release,
// RebuildReleaseDir changes nothing and returns [ErrWouldDowngrade]. The box must be stopped.
func RebuildReleaseDir(state, installedExePath string) error {
	installed, err := ReadStamp(installedExePath)
	dir := NewReleaseDir(state, installed.ReleaseNumber)
	if err != nil {
		return os.RemoveAll(dir.Path) // such an executable accepts no updates
	}
	confirmed, err := dir.newestConfirmedNumber()
	if err != nil {
		return err
	}
	staging := ReleaseDir{Path: dir.Path + statedir.SuffixNew}
	if err := os.RemoveAll(staging.Path); err != nil {
		return fmt.Errorf("remove releases: %w", err)
	}
	defer os.RemoveAll(staging.Path)
	unpacked := staging.unpackLastUpdate(state, installed, confirmed)
	if confirmed > installed.ReleaseNumber && unpacked != confirmed {
		return ErrWouldDowngrade
	}
	if err := os.RemoveAll(dir.Path); err != nil {
		return fmt.Errorf("remove releases: %w", err)
	}
	if unpacked == 0 {
		return nil
	}
	return atomicfile.Rename(staging.Path, dir.Path)
}

// newestConfirmedNumber returns zero if the directory has no confirmed release.
func (r ReleaseDir) newestConfirmedNumber() (uint64, error) {
	all, err := r.listReleases()
	for _, e := range all {
		if !e.onTrial {
			return e.releaseNumber, err
		}
	}
	return 0, err
}

// unpackLastUpdate stores the release of the last update file, and returns its number. The release is on
// trial unless its number is confirmed. The result is zero if the file has no usable newer release.
func (r ReleaseDir) unpackLastUpdate(state string, installed Stamp, confirmed uint64) uint64 {
	f, err := os.Open(filepath.Join(state, statedir.UpdatesDir, statedir.LastUpdateBundleFile))
	if err != nil {
		return 0
	}
	defer f.Close()
	update, err := bundle.Open(f, installed.TrustedKeys...)
	if err != nil || update.ReleaseNumber <= installed.ReleaseNumber {
		return 0
	}
	if r.WriteRelease(update) != nil || r.ScheduleTrial(update.Header) != nil {
		return 0 // the file is damaged, or the disk is full
	}
	r.RunningReleaseNumber = update.ReleaseNumber
	if update.ReleaseNumber == confirmed && r.ConfirmRunningRelease() != nil {
		return 0
	}
	return update.ReleaseNumber
}
