package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"redhen/appliance/feature/maintenance/selftest"
	"redhen/appliance/system/update"
	"redhen/board/clock"
	"redhen/images/layout"
	"redhen/images/update/slot"
)

// isImageBox reports whether this process is the box that a redhen image boots.
func (a *app) isImageBox() bool {
	dir, err := filepath.Abs(a.stateDir)
	return err == nil && dir == layout.StateDir && os.Getuid() == 0
}

// setImageClock sets the clock of a box that runs from an image, and saves the time for the next boot.
func setImageClock(t time.Time) error {
	if err := clock.Set(t); err != nil {
		return err
	}
	return clock.Save(t, layout.LastKnownTimeFile)
}

// slotUpdateConfig returns the configuration for installing updates into the A/B system partitions
// (slots) on this machine's SD card. It returns nil if there is no such card, or if this process is
// not the box that the card boots, which runs as root in the standard state directory.
func (a *app) slotUpdateConfig() *update.Config {
	if !a.isImageBox() {
		return nil
	}
	cfg, err := update.LocalConfig()
	if errors.Is(err, slot.ErrNoSlots) {
		return nil
	}
	if err != nil {
		// The box still starts: running without updates is better than not running at all.
		fmt.Fprintln(a.stderr, "redhen: updates are unavailable:", err)
		return nil
	}
	return &cfg
}

// restartIfUpdated starts the next release if err says that the box stopped for an update. It must
// be called after the box has shut down completely. Any other error is returned unchanged.
func restartIfUpdated(err error, cfg *update.Config) error {
	if errors.Is(err, selftest.ErrAwaitWatchdog) {
		return selftest.AwaitWatchdog()
	}
	if !errors.Is(err, update.ErrRestartRequired) {
		return err
	}
	if card, ok := cfg.SDCardInstallTarget(); ok {
		layout.RecordStopReason(layout.StopUpdate) // on error, the start report lacks the reason
		return card.Restart()
	}
	return nil // the supervising parent process restarts the box
}
