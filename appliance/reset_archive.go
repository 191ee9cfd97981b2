package appliance

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/seed"
	"redhen/provision/statedir"
)

// A keeper can manually reset a degraded box that does not recover. Nobody can log in to such a
// box, so the request comes from a file on the SD card or through the local socket. Nobody can see
// what data the box still holds either, so the data is archived rather than deleted.

// errResetNotNeeded means that the box has no problem that a reset would fix.
var errResetNotNeeded = errors.New("the box need not begin anew")

// archiveStagingDir is the directory in which the circle data is collected while it is being
// archived. Its existence means that an archiving reset is pending.
const archiveStagingDir = statedir.PreResetDirPrefix + "next"

// ArchiveAndReset orders a degraded box to move everything that it has from its circle into an
// archive directory. Run then returns [raftnode.ErrRestartRequired], and the next start brings up
// an unclaimed box.
func (a *Appliance) ArchiveAndReset() error {
	if !a.DegradedReason().IsFixedByReset() {
		return errResetNotNeeded
	}
	if err := errors.Join(os.MkdirAll(filepath.Join(a.cfg.Dir, archiveStagingDir), 0o700), atomicfile.SyncDir(a.cfg.Dir)); err != nil {
		return fmt.Errorf("set aside: %w", err)
	}
	a.signalReset()
	return nil
}

func isArchivingResetPending(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, archiveStagingDir))
	return err == nil && info.IsDir()
}

// finishPendingArchivingReset carries out a pending archiving reset, or completes one that a power cut
// interrupted. No file in the state directory may be open.
func finishPendingArchivingReset(dir string, log *slog.Logger) error {
	if !isArchivingResetPending(dir) {
		return nil
	}
	to := filepath.Join(dir, archiveStagingDir)
	for _, name := range circleFileNames(dir) {
		if strings.HasPrefix(name, statedir.PreResetDirPrefix) {
			continue
		}
		if err := os.Rename(filepath.Join(dir, name), uniquePath(filepath.Join(to, name))); err != nil {
			return fmt.Errorf("set aside: %w", err)
		}
	}
	archiveDir := uniquePath(filepath.Join(dir, statedir.PreResetDirPrefix+time.Now().UTC().Format(time.DateOnly)))
	err := errors.Join(atomicfile.SyncDir(to), atomicfile.SyncDir(dir), clearCircleSettings(seed.FileStore(filepath.Join(dir, statedir.SeedConfigFile))))
	if err == nil {
		err = atomicfile.Rename(to, archiveDir)
	}
	if err != nil {
		return fmt.Errorf("set aside: %w", err)
	}
	log.Info("all of the old circle is set aside", "kept", archiveDir)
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

// handleSDCardResetRequest resets the box if a flag file on the SD card requests a reset and the box
// is still degraded after a short delay. The file is always removed, and is removed first, so that
// it cannot trigger a reset on some later day.
func (a *Appliance) handleSDCardResetRequest(ctx context.Context) error {
	if a.cfg.BootDir == "" {
		return nil
	}
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(2 * a.cfg.RetryDelay):
	}
	requested, err := seed.ConsumeBoxResetFlag(seed.DirVolume(a.cfg.BootDir))
	if requested && err == nil {
		err = a.ArchiveAndReset()
	}
	if requested && err != nil {
		a.log.Warn("card asks to begin anew, which is not done", "err", err)
	}
	return nil
}
