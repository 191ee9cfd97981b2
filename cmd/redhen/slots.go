package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"redhen/appliance/system/update"
	"redhen/images/layout"
	"redhen/images/update/slot"
)

// slotUpdateConfig returns where this computer has its slots, nil when the box is not the one
// that the card is for, or there is no card.
func (a *app) slotUpdateConfig() *update.Config {
	if dir, err := filepath.Abs(a.stateDir); err != nil || dir != layout.StateDir || os.Getuid() != 0 {
		return nil
	}
	cfg, err := update.LocalConfig()
	if errors.Is(err, slot.ErrNoSlots) {
		return nil
	}
	if err != nil {
		// The box runs all the same: better without updates than not at all.
		fmt.Fprintln(a.stderr, "redhen: updates do not work:", err)
		return nil
	}
	return &cfg
}

// restartIfUpdated has the next release start where the box ended for that, and everything is put down.
func restartIfUpdated(err error, cfg *update.Config) error {
	if !errors.Is(err, update.ErrRestartRequired) {
		return err
	}
	if card, ok := cfg.CardSystem(); ok {
		return card.Restart()
	}
	return nil // the starter does
}
