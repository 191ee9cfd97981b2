package reset

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/bootconfig"
	"redhen/provision/statedir"
)

// RequestArchive requests a reset that moves all circle data in the state directory dir into an
// archive directory instead of deleting it. The reset is carried out at the next start.
func RequestArchive(dir string) error {
	if err := errors.Join(os.MkdirAll(filepath.Join(dir, ArchiveStagingDir), 0o700), atomicfile.SyncDir(dir)); err != nil {
		return fmt.Errorf("archive old circle data: %w", err)
	}
	return nil
}

// ArchiveStagingDir is the directory in which the circle data is collected while it is being
// archived. Its existence means that an archiving reset is pending.
const ArchiveStagingDir = statedir.PreResetDirPrefix + "next"

// IsArchivePending reports whether a request of [RequestArchive] has yet to be carried out.
func IsArchivePending(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, ArchiveStagingDir))
	return err == nil && info.IsDir()
}

// finishPendingArchivingReset carries out a reset that [RequestArchive] has requested, by moving
// the circle's data in the state directory dir into an archive directory. It also completes such a
// reset if a power cut interrupted it. No file in the state directory may be open.
func finishPendingArchivingReset(dir string, log *slog.Logger) error {
	if !IsArchivePending(dir) {
		return nil
	}
	to := filepath.Join(dir, ArchiveStagingDir)
	// An archive needs neither reserved space nor the keys of other boxes.
	for _, name := range []string{statedir.WipeDir, statedir.EncryptedStagingDir, statedir.PeerKeysFile + statedir.SuffixNew, statedir.PeerKeysFile} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("archive old circle data: %w", err)
		}
	}
	for _, name := range circleFileNames(dir) {
		if strings.HasPrefix(name, statedir.PreResetDirPrefix) {
			continue
		}
		if err := os.Rename(filepath.Join(dir, name), uniquePath(filepath.Join(to, name))); err != nil {
			return fmt.Errorf("archive old circle data: %w", err)
		}
	}
	archiveDir := uniquePath(filepath.Join(dir, statedir.PreResetDirPrefix+time.Now().UTC().Format(time.DateOnly)))
	err := errors.Join(atomicfile.SyncDir(to), atomicfile.SyncDir(dir), clearCircleSettings(bootconfig.FileStore(filepath.Join(dir, statedir.BootConfigFile))))
	if err == nil {
		err = atomicfile.Rename(to, archiveDir)
	}
	if err != nil {
		return fmt.Errorf("archive old circle data: %w", err)
	}
	log.Info("archived all data of the old circle", "kept", archiveDir)
	return nil
}

// uniquePath returns path, with a numeric suffix if a file of that name already exists.
func uniquePath(path string) string {
	for candidate, n := path, 2; ; candidate, n = fmt.Sprintf("%s-%d", path, n), n+1 {
		if _, err := os.Lstat(candidate); err != nil {
			return candidate
		}
	}
}
