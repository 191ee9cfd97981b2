package slot

import (
	"errors"
	"fmt"

	"redhen/images/layout"
)

// UEFILoader is systemd-boot with boot counting (https://systemd.io/AUTOMATIC_BOOT_ASSESSMENT):
// the name of an entry bears how often it may still be tried. Entries without tries left
// come last. Of the others, version 250 starts the one whose file name is the largest, and
// later ones that with the largest version, so that both bear the entry's generation.
type UEFILoader struct {
	bootFS
	running layout.Slot
	reboot  func(command string) error
}

var _ Loader = (*UEFILoader)(nil)

// maxTrialBoots is how often a slot on trial is started before it is given up: a power cut
// uses one up, too. systemd-boot 250 reads only one digit.
const maxTrialBoots = 3

// NewUEFILoader returns the loader whose FAT is mounted at dir.
func NewUEFILoader(dir string, running layout.Slot) *UEFILoader {
	return &UEFILoader{mountedFAT(dir), running, reboot}
}

func (u *UEFILoader) readEntries() (bootEntries, error) { return readBootEntries(u) }

// RunningSlot implements Loader.
func (u *UEFILoader) RunningSlot() layout.Slot { return u.running }

// CheckTrialSupport implements Loader.
func (u *UEFILoader) CheckTrialSupport() error { return nil }

// OnTrial implements Loader.
func (u *UEFILoader) OnTrial() (bool, error) {
	all, err := u.readEntries()
	if err != nil {
		return false, fmt.Errorf("look at the slots: %w", err)
	}
	return all.isOnTrial(u.running), nil
}

// DiscardFailedTrial implements Loader: of what did not do well, the tries are used up.
func (u *UEFILoader) DiscardFailedTrial() error { return nil }

// DisableInactiveSlot implements Loader.
func (u *UEFILoader) DisableInactiveSlot() error {
	all, err := u.readEntries()
	if err != nil {
		return fmt.Errorf("clear slot: %w", err)
	}
	if all.isOnTrial(u.running) {
		return errors.New("clear slot: it is the one that is known to work")
	}
	for _, e := range all {
		if e.slot != u.running {
			if err := u.remove(e.path()); err != nil {
				return fmt.Errorf("clear slot: %w", err)
			}
		}
	}
	return nil
}

// ScheduleTrial implements Loader.
func (u *UEFILoader) ScheduleTrial(release, cmdline string) error {
	if err := u.DisableInactiveSlot(); err != nil {
		return err
	}
	all, err := u.readEntries()
	if err != nil {
		return fmt.Errorf("try slot: %w", err)
	}
	trialEntry := newBootEntry(u.running.Other(), release, all.maxGeneration()+1, cmdline)
	trialEntry.bootCounter = fmt.Sprintf("+%d", maxTrialBoots)
	if err := u.create(trialEntry.path(), trialEntry.content); err != nil {
		return fmt.Errorf("try slot: %w", err)
	}
	return nil
}

// Confirm implements Loader. The slot gets a new entry before it loses the counted one.
func (u *UEFILoader) Confirm() error {
	all, err := u.readEntries()
	if err != nil || !all.isOnTrial(u.running) {
		return err
	}
	current := all.newestFor(u.running)
	if err := u.create(current.asConfirmed(all).path(), current.asConfirmed(all).content); err != nil {
		return fmt.Errorf("confirm slot: %w", err)
	}
	return u.removeTrialEntries(all, "")
}

// removeTrialEntries removes the entries of the running slot that are on trial, but for one.
func (u *UEFILoader) removeTrialEntries(all bootEntries, except string) error {
	for _, e := range all {
		if e.slot == u.running && e.bootCounter != "" && e.path() != except {
			if err := u.remove(e.path()); err != nil {
				return fmt.Errorf("remove entry: %w", err)
			}
		}
	}
	return nil
}

// Restart implements Loader.
func (u *UEFILoader) Restart() error {
	return errors.Join(u.abandonTrial(), u.reboot("")) // without the first its tries run out
}

// abandonTrial leaves the running slot no tries, if it is on trial.
func (u *UEFILoader) abandonTrial() error {
	all, err := u.readEntries()
	if err != nil || !all.isOnTrial(u.running) {
		return err
	}
	failed := all.newestFor(u.running)
	failed.bootCounter = fmt.Sprintf("+0-%d", maxTrialBoots)
	if err := u.create(failed.path(), failed.content); err != nil {
		return err
	}
	return u.removeTrialEntries(all, failed.path())
}
