// Package slot decides which of a card's two systems starts: the one that is known to
// work, and once, or a few times, one that is on trial. It changes a few small files on
// the card's FAT, each by a rename, in an order in which a cut at any moment leaves the
// system that works.
package slot

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"redhen/images/layout"
)

// Loader is the boot loader of a box.
type Loader interface {
	// RunningSlot is the slot that runs.
	RunningSlot() layout.Slot
	// OnTrial reports whether the running slot has yet to be confirmed.
	OnTrial() (bool, error)
	// DiscardFailedTrial is to be called once after each start of a slot that is not on trial: what was
	// tried before, and did not do well, is started by no later restart.
	DiscardFailedTrial() error
	// CheckTrialSupport says why this board cannot start a slot on trial; nil: it can.
	CheckTrialSupport() error
	// DisableInactiveSlot has the slot that does not run start no more, so that it can be written.
	DisableInactiveSlot() error
	// ScheduleTrial has the slot that does not run, with its kernel and command line in place,
	// start at the next Restart. Unless it confirms itself, the other one is back then.
	ScheduleTrial(release, cmdline string) error
	// Confirm has the running slot start from now on.
	Confirm() error
	// Restart restarts the box, whose programs have been put down. A slot that is on
	// trial is given up by it: the other one starts.
	Restart() error
}

// ErrFirmwareTooOld says that the firmware of the board itself starts no slot on trial.
var ErrFirmwareTooOld = errors.New("the firmware of this board is too old to start a slot on trial")

// ErrNoSlots says that this computer does not run from a card with slots.
var ErrNoSlots = errors.New("this computer does not run from a redhen card")

// Open returns the loader of the running box. The error is ErrNoSlots on other computers.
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

// reboot restarts the computer at once.
func reboot(command string) error {
	syscall.Sync()
	if command == "" {
		return syscall.Reboot(syscall.LINUX_REBOOT_CMD_RESTART)
	}
	return rebootWithCommand(command)
}
