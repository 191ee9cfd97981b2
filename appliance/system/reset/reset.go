// Package reset returns the state directory of a box to what it was after the first start. A request
// only leaves a marker. The next start deletes or archives the data, so that no file is open and a
// power cut cannot leave the work half done.
package reset

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"redhen/appliance/system/identity"
	"redhen/provision/atomicfile"
	"redhen/provision/bootconfig"
	"redhen/provision/ident"
	"redhen/provision/ident/keyfile"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
	"redhen/raftnode/replica/recovery"
)

// Request orders the deletion of all circle data of the box whose state directory is dir.
func Request(dir string, box ident.BoxID) error {
	if err := atomicfile.Replace(filepath.Join(dir, statedir.PendingResetFile), resetMarker(box)); err != nil {
		return fmt.Errorf("reset box: %w", err)
	}
	return nil
}

// FinishPending carries out the resets that were requested for a state directory. No file in the
// directory may be open.
func FinishPending(dir string, log *slog.Logger) error {
	if err := finishPendingReset(dir, log); err != nil {
		return err
	}
	return finishPendingArchivingReset(dir, log)
}

// finishPendingReset deletes the circle data if a reset is pending. It also completes a reset that
// a power cut interrupted. No file in the state directory may be open.
func finishPendingReset(dir string, log *slog.Logger) error {
	markerPath := filepath.Join(dir, statedir.PendingResetFile)
	if _, err := os.Stat(markerPath); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("reset box: %w", err)
	}
	if !isResetMarkerValid(dir) {
		log.Warn("reset marker is not valid for this box", "err", atomicfile.Remove(markerPath))
		return nil
	}
	if err := discardEncryptedDir(dir); err != nil {
		return fmt.Errorf("reset box: %w", err)
	}
	for _, name := range circleFileNames(dir) {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("reset box: %w", err)
		}
	}
	if err := clearCircleSettings(bootconfig.FileStore(filepath.Join(dir, statedir.BootConfigFile))); err != nil {
		return fmt.Errorf("reset box: %w", err)
	}
	err := atomicfile.SyncDir(dir) // the deletions must be durable before the marker is removed
	if err == nil {
		err = atomicfile.Remove(markerPath)
	}
	if err != nil {
		return fmt.Errorf("reset box: %w", err)
	}
	log.Info("deleted all data of the old circle")
	return nil
}

// discardEncryptedDir takes away all encrypted data with one rename, which needs no key, and then
// erases the clear key. An interrupted reset therefore never leaves a box locked.
func discardEncryptedDir(dir string) error {
	if data, staging := statedir.DataDir(dir), filepath.Join(dir, statedir.EncryptedStagingDir); data != dir {
		if err := errors.Join(os.RemoveAll(staging), atomicfile.Rename(data, staging)); err != nil {
			return err
		}
	}
	return clearkey.Erase(dir)
}

// circleFileNames returns the names of the entries in the state directory dir that hold data of the
// box's circle, and that a reset therefore removes. The key files come first.
func circleFileNames(dir string) (names []string) {
	for _, pattern := range append(statedir.ScopeCircle.TopLevelPatterns(), statedir.EncryptedDir) {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // fails only for a malformed pattern
		names = append(names, found...)
		if _, err := os.Lstat(filepath.Join(dir, pattern+statedir.SuffixNew)); err == nil {
			names = append(names, pattern+statedir.SuffixNew) // also list the backup copy, from which a deleted state file would be restored
		}
	}
	return names
}

// clearCircleSettings removes everything that concerns the circle from the stored settings that
// were imported from the SD card. Settings of the machine, such as the time zone and the Wi-Fi
// networks, are kept.
func clearCircleSettings(data bootconfig.SettingsStore) error {
	current, err := bootconfig.Load(data)
	if retained := keepOnlyMachineSettings(current); err != nil || !retained.Equal(current) {
		return bootconfig.Save(data, retained)
	}
	return nil
}

// keepOnlyMachineSettings returns the settings that describe the machine rather than the circle. They
// survive a reset.
func keepOnlyMachineSettings(s bootconfig.Settings) bootconfig.Settings {
	return bootconfig.Settings{TimeZone: s.TimeZone, WifiCountry: s.WifiCountry, WifiNetworks: s.WifiNetworks, HotspotPassword: s.HotspotPassword, Directories: s.Directories}
}

// resetMarkerText is the text of the marker file that orders a factory reset. Releases that support
// only data format level 1 write this text alone, without the box ID in front.
const resetMarkerText = "everything of the old circle is removed\n"

func resetMarker(box ident.BoxID) []byte { return []byte(string(box) + ": " + resetMarkerText) }

// isResetMarkerValid reports whether the marker file that orders a factory reset is meant for the
// box in the state directory dir. A marker that is corrupt, or has reappeared from before an
// earlier reset, must not delete anything.
//
// The box ID in the marker is normally compared with the key files. A reset deletes those first, so
// if there are none, the reset has already begun and must continue. The exception is when a
// replica's state file shows that the data belongs to another box, which has lost its keys. The
// key files of an encrypted box may be locked, so its signed identity record counts as well.
func isResetMarkerValid(dir string) bool {
	marker, _ := atomicfile.Read(filepath.Join(dir, statedir.PendingResetFile), 1<<10) // an unreadable marker names no box
	dataDir := statedir.DataDir(dir)
	if box := identity.ReadRecord(dir).Box; dataDir != dir && box != "" && bytes.Equal(marker, resetMarker(box)) {
		return true
	}
	deletionStarted := dataDir == dir
	for _, name := range []string{statedir.KeyFile, statedir.BackupKeyFile} {
		b, err := atomicfile.Read(filepath.Join(dataDir, name), 4<<10)
		deletionStarted = deletionStarted && errors.Is(err, fs.ErrNotExist)
		if key, err := keyfile.Decode(b); err == nil && bytes.Equal(marker, resetMarker(key.BoxID())) {
			return true
		}
	}
	if nameless := string(marker) == resetMarkerText; nameless || !deletionStarted {
		return nameless && dataDir == dir // no release that can encrypt writes a nameless marker
	}
	for owner := range recovery.StateFileOwnerBoxes(dir) {
		return bytes.Equal(marker, resetMarker(owner))
	}
	return bytes.HasSuffix(marker, []byte(resetMarkerText))
}
