package slot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"time"

	"redhen/images/layout"
)

// PiLoader is the firmware of a Raspberry Pi: config.txt names the folder of the system that
// starts, tryboot.txt that of the one that a restart with the argument "0 tryboot"
// starts, once
// (https://www.raspberrypi.com/documentation/computers/raspberry-pi.html, "fail-safe OS updates").
//
// This half was not tried on hardware: no emulator has this firmware. The stories of the
// tests run it on a model made from that documentation.
type PiLoader struct {
	bootFS
	running    layout.Slot
	reboot     func(command string) error
	deviceTree fs.FS // the device tree; nil: it is not asked
}

var _ Loader = (*PiLoader)(nil)

// NewPiLoader returns the loader whose FAT is mounted at dir.
func NewPiLoader(dir string, running layout.Slot) *PiLoader {
	return &PiLoader{bootFS: mountedFAT(dir), running: running, reboot: reboot}
}

// osPrefixKey is the key in config.txt that says which slot starts.
const osPrefixKey = "os_prefix="

// watchdogConfigLines has the firmware start the board's watchdog before the kernel: one that hangs, or
// whose first program does not take the watchdog over in time, is restarted. The first is for
// the firmware of before July 2025. The time is long: before, a first start writes up to a
// gigabyte for the file system of a large card.
var watchdogConfigLines = []string{"dtparam=watchdog=on", "kernel_watchdog_timeout=300"}

// pcieConfigLines switches on the PCIe connector of a Raspberry Pi 5, for NVMe disks: the firmware does
// that only for boards that say what they are (HAT+). It stands first in config.txt, where no filter
// or overlay is in force, and where whatever people write comes after it and so counts.
const pcieConfigLines = "[pi5]\ndtparam=pciex1=on\n[all]\n"

// pcieSettingRegexp finds a line that switches the connector on or off, by either of its names.
var pcieSettingRegexp = regexp.MustCompile(`(?m)^\s*dtparam=(.*,)?(pciex1|nvme)\b`)

// DefaultPiConfig returns the config.txt of a new card.
func DefaultPiConfig(s layout.Slot) []byte {
	return fmt.Appendf([]byte(pcieConfigLines), "# redhen changes the next line when it updates itself; what you add below it stays.\n"+
		"%s%s/\n%s\nkernel=%s\narm_64bit=1\narm_control=0x200\nenable_uart=1\ndisable_splash=1\n",
		osPrefixKey, s.KernelDir(), strings.Join(watchdogConfigLines, "\n"), layout.KernelFile)
}

// minTrybootFirmwareDate is the first firmware of a Raspberry Pi 4 that was made for everybody and
// starts a slot on trial (raspberrypi/rpi-eeprom, release notes of firmware-2711, 2021-04-19).
var minTrybootFirmwareDate = time.Date(2021, 3, 18, 0, 0, 0, 0, time.UTC)

// CheckTrialSupport implements Loader. Only the Pi 4 can have firmware of its own that is too old: what
// older ones start from is on the card, and newer ones were never without it.
func (p *PiLoader) CheckTrialSupport() error {
	if !p.hasChip("bcm2711") {
		return nil
	}
	built, err := fs.ReadFile(p.deviceTree, "chosen/bootloader/build-timestamp")
	if err != nil || len(built) != 4 {
		return ErrFirmwareTooOld // the oldest do not say
	}
	if at := time.Unix(int64(binary.BigEndian.Uint32(built)), 0); at.Before(minTrybootFirmwareDate) {
		return fmt.Errorf("%w: it is from %s", ErrFirmwareTooOld, at.UTC().Format(time.DateOnly))
	}
	return nil
}

// hasChip reports whether the board is known to have a processor.
func (p *PiLoader) hasChip(name string) bool {
	if p.deviceTree == nil {
		return false
	}
	compatible, err := fs.ReadFile(p.deviceTree, "compatible")
	return err == nil && strings.Contains(string(compatible), "brcm,"+name)
}

// RunningSlot implements Loader.
func (p *PiLoader) RunningSlot() layout.Slot { return p.running }

// OnTrial implements Loader.
func (p *PiLoader) OnTrial() (bool, error) {
	b, err := fs.ReadFile(p, layout.ConfigTxt)
	if err != nil {
		return false, fmt.Errorf("look at the slots: %w", err)
	}
	for line := range strings.Lines(string(b)) {
		if v, ok := strings.CutPrefix(strings.TrimSpace(line), osPrefixKey); ok {
			return v != p.running.KernelDir()+"/", nil
		}
	}
	return false, nil
}

// DiscardFailedTrial implements Loader: while tryboot.txt is there, each restart asks for it.
func (p *PiLoader) DiscardFailedTrial() error {
	if err := p.remove(layout.TrybootTxt); err != nil {
		return fmt.Errorf("forget the slot that was tried: %w", err)
	}
	return nil
}

// DisableInactiveSlot implements Loader.
func (p *PiLoader) DisableInactiveSlot() error {
	if err := p.remove(layout.TrybootTxt); err != nil {
		return fmt.Errorf("clear slot: %w", err)
	}
	if trial, err := p.OnTrial(); err != nil || trial {
		return errors.Join(errors.New("clear slot: it is the one that starts"), err)
	}
	return nil
}

// ScheduleTrial implements Loader.
func (p *PiLoader) ScheduleTrial(_, cmdline string) error {
	other := p.running.Other()
	if err := p.create(path.Join(other.KernelDir(), layout.CmdlineTxt), []byte(cmdline+"\n")); err != nil {
		return fmt.Errorf("try slot: %w", err)
	}
	b, err := p.configForSlot(other)
	if err == nil {
		err = p.create(layout.TrybootTxt, b)
	}
	if err != nil {
		return fmt.Errorf("try slot: %w", err)
	}
	return nil
}

// configForSlot returns config.txt as it is, but for the slot, and with the watchdog and a Pi 5's
// connector where they were not decided upon.
func (p *PiLoader) configForSlot(s layout.Slot) ([]byte, error) {
	b, err := fs.ReadFile(p, layout.ConfigTxt)
	if err != nil {
		return nil, err
	}
	var out strings.Builder
	if p.hasChip("bcm2712") && !pcieSettingRegexp.Match(b) {
		out.WriteString(pcieConfigLines)
	}
	found := false
	for line := range strings.Lines(string(b)) {
		if !strings.HasPrefix(strings.TrimSpace(line), osPrefixKey) {
			out.WriteString(line)
			continue
		}
		out.WriteString(osPrefixKey + s.KernelDir() + "/\n")
		if !found {
			out.WriteString(missingWatchdogLines(string(b)))
		}
		found = true
	}
	if !found {
		return nil, fmt.Errorf("%s names no slot", layout.ConfigTxt)
	}
	return []byte(out.String()), nil
}

// missingWatchdogLines are the lines about the watchdog that a config.txt lacks.
func missingWatchdogLines(config string) (lines string) {
	for _, line := range watchdogConfigLines {
		if key := line[:strings.LastIndex(line, "=")+1]; !strings.Contains(config, key) {
			lines += line + "\n"
		}
	}
	return lines
}

// Confirm implements Loader.
func (p *PiLoader) Confirm() error {
	trial, err := p.OnTrial()
	if err != nil || !trial {
		return err
	}
	b, err := p.configForSlot(p.running)
	if err == nil {
		err = p.replace(layout.ConfigTxt, b)
	}
	if err == nil {
		err = p.remove(layout.TrybootTxt)
	}
	if err != nil {
		return fmt.Errorf("confirm slot: %w", err)
	}
	return nil
}

// Restart implements Loader. A slot on trial does not ask for itself again.
func (p *PiLoader) Restart() error {
	_, statErr := fs.Stat(p, layout.TrybootTxt)
	if trial, err := p.OnTrial(); statErr != nil || err != nil || trial {
		return p.reboot("")
	}
	return p.reboot("0 tryboot")
}
