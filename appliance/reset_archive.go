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

// A box that is stuck and does not heal begins anew by its keeper's hand. Nobody can log in there, so the word
// comes by the card or by the socket; and nobody can see what it still has, so all is set aside, not removed.

// errResetNotNeeded says that nothing is wrong with the box that beginning anew would mend.
var errResetNotNeeded = errors.New("the box need not begin anew")

// archiveStagingDir is the folder in which a former life is being gathered. That it is there is the order.
const archiveStagingDir = statedir.PreResetDirPrefix + "next"

// ArchiveAndReset has a box that is stuck put all that it has from its circle into a folder: Run ends with
// raftnode.ErrRestartRequired, and the next start finds a fresh box.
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

func isArchivePending(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, archiveStagingDir))
	return err == nil && info.IsDir()
}

// finishPendingArchive carries the order out, also after a power cut. Nothing in the state directory may be open.
func finishPendingArchive(dir string, log *slog.Logger) error {
	if !isArchivePending(dir) {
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

// uniquePath returns path, with a number where something has that name.
func uniquePath(path string) string {
	for candidate, n := path, 2; ; candidate, n = fmt.Sprintf("%s-%d", path, n), n+1 {
		if _, err := os.Lstat(candidate); err != nil {
			return candidate
		}
	}
}

// handleCardResetRequest begins anew where a file on the card asks for it, and the box is still stuck after a moment. The file
// goes in any case, and first: it must not wait there for a later day.
func (a *Appliance) handleCardResetRequest(ctx context.Context) error {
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
