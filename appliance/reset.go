package appliance

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"redhen/appliance/circle"
	"redhen/provision/atomicfile"
	"redhen/provision/seed"
	"redhen/provision/statedir"
	"redhen/raftnode"
)

// A box that has left its circle, or is the only member, can be reset. A reset deletes everything
// that the box has from its circle and leaves the box as it was after its first start. The box key
// is deleted too, because the old circle knows it as the key of a box that has left.

// FactoryReset orders the deletion of all circle data on a box that is no longer in its circle or
// is the only member. Run then returns [raftnode.ErrRestartRequired], and the next start brings up
// an unclaimed box. If the box is in a circle with other boxes, FactoryReset returns
// [circle.ErrInCircle] and changes nothing.
func (a *Appliance) FactoryReset() error {
	if !a.circle.HasRetired() && !a.circle.IsExcluded() && !a.circle.IsOnlyMember() {
		return circle.ErrInCircle
	}
	if err := atomicfile.Replace(filepath.Join(a.cfg.Dir, statedir.PendingResetFile), resetMarker(a.id)); err != nil {
		return fmt.Errorf("begin anew: %w", err)
	}
	a.signalReset()
	return nil
}

// signalReset makes Run return so that the box can be reset.
func (a *Appliance) signalReset() {
	a.log.Info("box begins anew")
	select {
	case a.factoryResetSignal <- struct{}{}:
	default: // a reset has already been signalled
	}
}

// waitForReset returns [raftnode.ErrRestartRequired] when a reset is requested, or nil when ctx is
// done.
func (a *Appliance) waitForReset(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-a.factoryResetSignal:
		return raftnode.ErrRestartRequired
	}
}

// finishPendingReset deletes the circle data if a reset is pending. It also completes a reset that
// a power cut interrupted. No file in the state directory may be open.
func finishPendingReset(dir string, log *slog.Logger) error {
	markerPath := filepath.Join(dir, statedir.PendingResetFile)
	if _, err := os.Stat(markerPath); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("begin anew: %w", err)
	}
	if !isResetMarkerValid(dir) {
		log.Warn("note to begin anew is not for this box", "err", atomicfile.Remove(markerPath))
		return nil
	}
	for _, name := range circleFileNames(dir) {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("begin anew: %w", err)
		}
	}
	if err := clearCircleSettings(seed.FileStore(filepath.Join(dir, statedir.SeedConfigFile))); err != nil {
		return fmt.Errorf("begin anew: %w", err)
	}
	err := atomicfile.SyncDir(dir) // the deletions must be durable before the marker is removed
	if err == nil {
		err = atomicfile.Remove(markerPath)
	}
	if err != nil {
		return fmt.Errorf("begin anew: %w", err)
	}
	log.Info("nothing of the old circle is left")
	return nil
}

// circleFileNames returns the names of the entries in the state directory that the box has from its
// circle. The key files come first.
func circleFileNames(dir string) (names []string) {
	for _, pattern := range statedir.ScopeCircle.TopLevelPatterns() {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // fails only for a malformed pattern
		names = append(names, found...)
		if _, err := os.Lstat(filepath.Join(dir, pattern+statedir.SuffixNew)); err == nil {
			names = append(names, pattern+statedir.SuffixNew) // a backup copy would restore its state file
		}
	}
	return names
}

// clearCircleSettings reduces the settings taken from the SD card to those that belong to the
// machine.
func clearCircleSettings(data seed.Store) error {
	current, err := seed.Load(data)
	if retained := machineSettings(current); err != nil || !retained.Equal(current) {
		return seed.Save(data, retained)
	}
	return nil
}

// machineSettings returns the settings that describe the machine rather than the circle. They
// survive a reset.
func machineSettings(s seed.Seed) seed.Seed {
	return seed.Seed{TimeZone: s.TimeZone, Country: s.Country, Wifi: s.Wifi, HotspotPassword: s.HotspotPassword}
}
