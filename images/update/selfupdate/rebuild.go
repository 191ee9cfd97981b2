package selfupdate

import (
	"fmt"
	"os"
	"path/filepath"

	"redhen/images/update/bundle"
	"redhen/provision/statedir"
)

// RebuildReleaseDir deletes the executables in a state directory, so that a more privileged user can run
// the box. If the last update file is newer than the installed executable and signed by a key that
// this executable trusts, its release is unpacked again, on trial. Otherwise the installed executable
// runs, and downloads the circle's release. The box must be stopped.
func RebuildReleaseDir(state, installedExePath string) error {
	if err := os.RemoveAll(filepath.Join(state, statedir.ProgramsDir)); err != nil {
		return fmt.Errorf("remove releases: %w", err)
	}
	installed, err := ReadStamp(installedExePath)
	if err != nil {
		return nil // such an executable accepts no updates
	}
	f, err := os.Open(filepath.Join(state, statedir.UpdatesDir, statedir.LastUpdateBundleFile))
	if err != nil {
		return nil // the box was never updated
	}
	defer f.Close()
	update, err := bundle.Open(f, installed.TrustedKeys...)
	if err != nil || update.ReleaseNumber <= installed.ReleaseNumber {
		return nil
	}
	dir := NewReleaseDir(state, installed.ReleaseNumber)
	if dir.WriteRelease(update) != nil {
		return nil // the file is damaged, or the disk is full
	}
	return dir.ScheduleTrial(update.Header)
}
