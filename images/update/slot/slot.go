// Package slot controls which of the two (A/B) systems on a card boots. Normally that is the
// confirmed slot, which is known to work. After an update the other slot is on trial: it boots once
// or a few times, and must confirm itself to stay.
//
// The package changes a few small files on the card's FAT boot partition. It orders the changes so
// that a power cut at any moment leaves the working system bootable.
package slot

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"redhen/images/layout"
)

// Loader controls the boot loader of a box.
type Loader interface {
	// RunningSlot returns the slot that the box has booted from.
	RunningSlot() layout.Slot
	// OnTrial reports whether the running slot still has to be confirmed.
	OnTrial() (bool, error)
	// DiscardFailedTrial ensures that no later restart boots a slot that has failed its trial. It
	// must be called once after each boot of a slot that is not on trial.
	DiscardFailedTrial() error
	// CheckTrialSupport returns an error if this board cannot boot a slot on trial.
	CheckTrialSupport() error
	// DisableInactiveSlot makes the slot that is not running unbootable, so that it can be
	// overwritten.
	DisableInactiveSlot() error
	// ScheduleTrial makes the inactive slot boot on trial at the next Restart, with the kernel
	// command line cmdline. The slot's kernel must already be in place. Unless the slot then
	// confirms itself, the box falls back to the slot that is running now.
	ScheduleTrial(release, cmdline string) error
	// Confirm makes the running slot the one that boots from now on.
	Confirm() error
	// Restart reboots the box. The caller must have shut down the box's programs. If the running
	// slot is on trial, Restart abandons it, and the other slot boots.
	Restart() error
}

// ErrFirmwareTooOld is returned if the board's own firmware cannot boot a slot on trial.
var ErrFirmwareTooOld = errors.New("the firmware of this board is too old to start a slot on trial")

// ErrNoSlots is returned if this computer did not boot from a card with slots.
var ErrNoSlots = errors.New("this computer does not run from a redhen card")

// Open returns the loader of the running box. On other computers it returns ErrNoSlots.
func Open() (Loader, error) {
	cmdline, err := os.ReadFile("/proc/cmdline")
	if err != nil {
		return nil, fmt.Errorf("find the slot: %w", err)
	}
	running, ok := layout.SlotFromCmdline(string(cmdline))
	if !ok {
		return nil, ErrNoSlots
	}
	if _, err := os.Stat("/sys/firmware/efi"); err == nil {
		return NewUEFILoader(layout.BootDir, running), nil
	}
	p := NewPiLoader(layout.BootDir, running)
	p.deviceTree = os.DirFS("/proc/device-tree")
	return p, nil
}

// reboot syncs the disks and reboots the computer immediately. A non-empty command is passed to the
// firmware.
func reboot(command string) error {
	syscall.Sync()
	if command == "" {
		return syscall.Reboot(syscall.LINUX_REBOOT_CMD_RESTART)
	}
	return rebootWithCommand(command)
}
