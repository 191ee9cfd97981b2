package slot

import (
	"errors"
	"fmt"

	"redhen/images/layout"
)

// UEFI is systemd-boot with boot counting (https://systemd.io/AUTOMATIC_BOOT_ASSESSMENT):
// the name of an entry bears how often it may still be tried. Entries without tries left
// come last. Of the others, version 250 starts the one whose file name is the largest, and
// later ones that with the largest version, so that both bear the entry's generation.
type UEFI struct {
	files
	running layout.Slot
	reboot  func(command string) error
}

var _ Loader = (*UEFI)(nil)

// tries is how often a slot on trial is started before it is given up: a power cut
// uses one up, too. systemd-boot 250 reads only one digit.
const tries = 3

// NewUEFI returns the loader whose FAT is mounted at dir.
func NewUEFI(dir string, running layout.Slot) *UEFI {
	return &UEFI{fat(dir), running, reboot}
}

func (u *UEFI) entries() (entries, error) { return readEntries(u) }

// Running implements Loader.
func (u *UEFI) Running() layout.Slot { return u.running }

// CanTry implements Loader.
func (u *UEFI) CanTry() error { return nil }

// OnTrial implements Loader.
func (u *UEFI) OnTrial() (bool, error) {
	all, err := u.entries()
	if err != nil {
		return false, fmt.Errorf("look at the slots: %w", err)
	}
	return all.trial(u.running), nil
}

// Returned implements Loader: of what did not do well, the tries are used up.
func (u *UEFI) Returned() error { return nil }

// Clear implements Loader.
func (u *UEFI) Clear() error {
	all, err := u.entries()
	if err != nil {
		return fmt.Errorf("clear slot: %w", err)
	}
	if all.trial(u.running) {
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

// Try implements Loader.
func (u *UEFI) Try(release, line string) error {
	if err := u.Clear(); err != nil {
		return err
	}
	all, err := u.entries()
	if err != nil {
		return fmt.Errorf("try slot: %w", err)
	}
	fresh := newEntry(u.running.Other(), release, all.last()+1, line)
	fresh.count = fmt.Sprintf("+%d", tries)
	if err := u.create(fresh.path(), fresh.content); err != nil {
		return fmt.Errorf("try slot: %w", err)
	}
	return nil
}

// Confirm implements Loader. The slot gets a new entry before it loses the counted one.
func (u *UEFI) Confirm() error {
	all, err := u.entries()
	if err != nil || !all.trial(u.running) {
		return err
	}
	own := all.newest(u.running)
	if err := u.create(own.confirmed(all).path(), own.confirmed(all).content); err != nil {
		return fmt.Errorf("confirm slot: %w", err)
	}
	return u.removeCounted(all, "")
}

// removeCounted removes the entries of the running slot that are on trial, but for one.
func (u *UEFI) removeCounted(all entries, but string) error {
	for _, e := range all {
		if e.slot == u.running && e.count != "" && e.path() != but {
			if err := u.remove(e.path()); err != nil {
				return fmt.Errorf("remove entry: %w", err)
			}
		}
	}
	return nil
}

// Restart implements Loader.
func (u *UEFI) Restart() error {
	return errors.Join(u.giveUp(), u.reboot("")) // without the first its tries run out
}

// giveUp leaves the running slot no tries, if it is on trial.
func (u *UEFI) giveUp() error {
	all, err := u.entries()
	if err != nil || !all.trial(u.running) {
		return err
	}
	failed := all.newest(u.running)
	failed.count = fmt.Sprintf("+0-%d", tries)
	if err := u.create(failed.path(), failed.content); err != nil {
		return err
	}
	return u.removeCounted(all, failed.path())
}
