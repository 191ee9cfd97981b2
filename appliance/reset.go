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

// A box that has left its circle, or is alone in it, can be used anew: it removes what it
// has of its old life, and is as after its first start. The key goes, too: the old circle
// knows it as that of a box which left.

// FactoryReset has a box that is out of its circle, or alone in it, forget everything: Run ends
// with raftnode.ErrRestartRequired, and the next start finds a fresh box. It returns
// circle.ErrInCircle, and changes nothing, while there are others in the circle.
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

// signalReset ends Run, for the box to begin anew.
func (a *Appliance) signalReset() {
	a.log.Info("box begins anew")
	select {
	case a.resetSignal <- struct{}{}:
	default: // somebody was faster
	}
}

// waitForReset returns raftnode.ErrRestartRequired when the box is to begin anew.
func (a *Appliance) waitForReset(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-a.resetSignal:
		return raftnode.ErrRestartRequired
	}
}

// finishPendingReset removes the old life, if the box is to begin anew; after a power cut, what is
// left of it. Nothing in the state directory may be open.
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
	err := atomicfile.SyncDir(dir) // before the note goes
	if err == nil {
		err = atomicfile.Remove(markerPath)
	}
	if err != nil {
		return fmt.Errorf("begin anew: %w", err)
	}
	log.Info("nothing of the old circle is left")
	return nil
}

// circleFileNames returns the names in a state directory of what the box has from its circle, the keys first.
func circleFileNames(dir string) (names []string) {
	for _, pattern := range statedir.ScopeCircle.TopLevelPatterns() {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // fails for a bad pattern alone
		names = append(names, found...)
		if _, err := os.Lstat(filepath.Join(dir, pattern+statedir.SuffixNew)); err == nil {
			names = append(names, pattern+statedir.SuffixNew) // a spare would bring its note back
		}
	}
	return names
}

// clearCircleSettings leaves of the card's settings what belongs to the computer.
func clearCircleSettings(data seed.Store) error {
	current, err := seed.Load(data)
	if retained := machineSettings(current); err != nil || !retained.Equal(current) {
		return seed.Save(data, retained)
	}
	return nil
}

func machineSettings(s seed.Seed) seed.Seed {
	return seed.Seed{TimeZone: s.TimeZone, Country: s.Country, Wifi: s.Wifi, HotspotPassword: s.HotspotPassword}
}
