package slot

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"redhen/images/layout"
)

// legacyUEFILoader behaves like the UEFI loader code of redhen's first release, whose boot entry
// names have no generation number to order them. Boxes that run the first release install the
// current one as an update, so the test scenarios include such boxes.
type legacyUEFILoader struct{ *UEFILoader }

var legacyEntryNameRegexp = regexp.MustCompile(`^redhen-[ab](\+\d(-\d)?)?\.conf$`)

// knownEntries returns the entries that the first release recognizes.
func (u legacyUEFILoader) knownEntries() (all bootEntries) {
	list, err := u.readEntries()
	for _, e := range list {
		if legacyEntryNameRegexp.MatchString(e.fileNameStem + e.bootCounter + e.fileExtension) {
			all = append(all, e)
		}
	}
	if err != nil {
		panic(err)
	}
	return all
}

func (u legacyUEFILoader) runningEntry() (own bootEntry) {
	for _, e := range u.knownEntries() {
		if e.slot == u.runningSlot {
			return e
		}
	}
	return own
}

func (u legacyUEFILoader) OnTrial() (bool, error) { return u.runningEntry().bootCounter != "", nil }

func (u legacyUEFILoader) DisableInactiveSlot() error {
	for _, e := range u.knownEntries() {
		if e.slot != u.runningSlot {
			u.remove(e.path())
		}
	}
	return nil
}

func (u legacyUEFILoader) ScheduleTrial(release, cmdline string) error {
	u.DisableInactiveSlot()
	e := newBootEntry(u.runningSlot.Other(), release, u.knownEntries().maxGeneration()+1, cmdline)
	e.fileNameStem, e.bootCounter = "redhen-"+string(e.slot), "+3"
	return u.create(e.path(), e.content)
}

func (u legacyUEFILoader) ConfirmRunningRelease() error { return u.setBootCounter("") }

func (u legacyUEFILoader) setBootCounter(count string) error {
	e := u.runningEntry()
	from := e.path()
	e.bootCounter = count
	return errors.Join(u.create(e.path(), e.content), u.remove(from))
}

func (u legacyUEFILoader) Restart() error {
	if u.runningEntry().bootCounter != "" {
		u.setBootCounter("+0-3")
	}
	return u.reboot("")
}

// legacyPiLoader behaves like the Raspberry Pi loader of the first release. It requests a tryboot
// whenever tryboot.txt exists.
type legacyPiLoader struct{ *PiLoader }

func (p legacyPiLoader) DiscardFailedTrial() error { return nil }
func (p legacyPiLoader) CheckTrialSupport() error  { return nil }

func (p legacyPiLoader) ScheduleTrial(release, cmdline string) error {
	return noWatchdogPiLoader(p).ScheduleTrial(release, cmdline)
}

func (p legacyPiLoader) Restart() error {
	if _, err := fs.Stat(p, layout.TrybootTxt); err != nil {
		return p.reboot("")
	}
	return p.reboot("0 tryboot")
}

// noWatchdogPiLoader is a deliberately faulty loader that does not enable the hardware watchdog for
// the first boot of an update.
type noWatchdogPiLoader struct{ *PiLoader }

func (p noWatchdogPiLoader) ScheduleTrial(release, cmdline string) error {
	if err := p.PiLoader.ScheduleTrial(release, cmdline); err != nil {
		return err
	}
	b, err := fs.ReadFile(p, layout.TrybootTxt)
	return errors.Join(err, p.create(layout.TrybootTxt, []byte(removeLines(string(b), watchdogConfigLines...))))
}

func removeLines(config string, lines ...string) string {
	for _, line := range lines {
		config = strings.Replace(config, line+"\n", "", 1)
	}
	return config
}

// legacyBootEntry returns the boot entry of a card that was flashed with the first release.
func legacyBootEntry(cmdline string) (name, content string) {
	return "redhen-a.conf", fmt.Sprintf("title redhen 0.1\nsort-key redhen\nversion 1\nlinux /redhen/a/vmlinuz\noptions %s\n", cmdline)
}
