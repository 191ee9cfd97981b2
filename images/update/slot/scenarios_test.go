package slot

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"redhen/images/layout"
	"redhen/provision/testtier"
)

// firmwareModel models the firmware or boot loader of a board.
type firmwareModel interface {
	// boot simulates a power-on, or a reboot with the given command. It returns false if it finds
	// nothing to boot. If cut is not nil, it may simulate a power cut on the way.
	boot(command string, cut *rand.Rand) (bootedKernel, bool)
}

// bootedKernel describes the kernel that the firmware has booted.
type bootedKernel struct {
	kernel, cmdline string
	hasWatchdog     bool // the board reboots if the kernel hangs
}

// powerCut is the panic value that simulates a power cut.
type powerCut struct{}

// fakeRelease describes the release in a slot. It is stored as the content of the slot's kernel
// file.
type fakeRelease struct {
	Kind     string
	Number   int
	IsLegacy bool // uses the loader code of the first release
}

// The kinds of releases.
const (
	kindGood      = "good"
	kindUnhealthy = "ill"     // runs, but never becomes healthy
	kindCrashes   = "crashes" // crashes before it does anything; the kernel reboots the box
	kindHangs     = "hangs"   // hangs before it does anything
	kindPartial   = "half"    // was not written completely
)

// scenario simulates one box through a random sequence of updates, reboots and power cuts.
type scenario struct {
	partition        *fakeFAT
	rng              *rand.Rand
	board            layout.Board
	model            firmwareModel
	newLoader        func(*scenario, layout.Slot, fakeRelease) Loader
	trialBeforeWrite bool // injected bug: the trial is scheduled before the slot is written

	rebootCommand     string // argument of the last reboot
	workingRelease    fakeRelease
	trialNumber       int // number of the release that may boot instead of the working one
	lastReleaseNumber int
	runningSlot       layout.Slot
}

func (s *scenario) reboot(command string) error {
	s.rebootCommand = command
	return nil
}

// runUntilPowerCut calls do and reports whether a simulated power cut interrupted it.
func (s *scenario) runUntilPowerCut(do func() error) (cut bool, err error) {
	defer func() {
		s.partition.changesUntilCut = -1
		if p := recover(); p == any(powerCut{}) {
			cut, s.rebootCommand = true, ""
		} else if p != nil {
			panic(p)
		}
	}()
	return false, do()
}

// writeSlot writes release r into a slot.
func (s *scenario) writeSlot(to layout.Slot, r fakeRelease) {
	for name := range s.partition.contents {
		if path.Dir(name) == to.KernelDir() {
			s.partition.remove(name)
		}
	}
	for _, kind := range []string{kindPartial, r.Kind} {
		s.partition.replace(path.Join(to.KernelDir(), layout.KernelFile), fmt.Appendf(nil, "%s %d %t", kind, r.Number, r.IsLegacy))
	}
	s.partition.replace(path.Join(to.KernelDir(), deviceTreeFile), nil)
}

// install has the running release install a new release of the given kind, and boots the box. If
// cuts is true, the power may be cut at random points.
func (s *scenario) install(kind string, cuts bool) error {
	s.lastReleaseNumber++
	r, l, other := fakeRelease{Kind: kind, Number: s.lastReleaseNumber}, s.newLoader(s, s.runningSlot, s.workingRelease), s.runningSlot.Other()
	if l.CheckTrialSupport() != nil {
		return nil
	}
	s.trialNumber = r.Number
	if cuts {
		s.partition.changesUntilCut = s.rng.IntN(12)
	}
	fill := func() error { s.writeSlot(other, r); return nil }
	try := func() error { return l.ScheduleTrial("1.0", layout.Cmdline(s.board, other, "tty1")) }
	if s.trialBeforeWrite {
		fill, try = try, fill
	}
	if _, err := s.runUntilPowerCut(func() error { return errors.Join(l.DisableInactiveSlot(), fill(), try(), l.Restart()) }); err != nil {
		return err
	}
	if err := s.bootUntilServing(cuts); err != nil {
		return err
	}
	if kind == kindGood && !cuts && s.workingRelease.Number != r.Number {
		return fmt.Errorf("release %d does well, and did not start", r.Number)
	}
	return nil
}

// bootUntilServing boots the box repeatedly until a release is up and running. If cuts is true, the
// power may be cut at random points.
func (s *scenario) bootUntilServing(cuts bool) error {
	for range 40 {
		var k bootedKernel
		var found bool
		var cut *rand.Rand
		if cuts && s.rng.IntN(8) == 0 {
			cut = s.rng
		}
		off, _ := s.runUntilPowerCut(func() error { k, found = s.model.boot(s.rebootCommand, cut); return nil })
		if off {
			continue
		}
		s.rebootCommand = ""
		if !found {
			return errors.New("the board finds nothing to start")
		}
		if serves, err := s.runRelease(k, cuts); serves || err != nil {
			return err
		}
	}
	return errors.New("the box restarts for ever")
}

// runRelease simulates what a release does after its kernel k has booted, and reports whether the
// release stays up and running. If cuts is true, the power may be cut at random points.
func (s *scenario) runRelease(k bootedKernel, cuts bool) (serves bool, err error) {
	var r fakeRelease
	fmt.Sscan(string(s.partition.contents[k.kernel]), &r.Kind, &r.Number, &r.IsLegacy)
	slot, _ := layout.SlotFromCmdline(k.cmdline)
	switch {
	case path.Dir(k.kernel) != slot.KernelDir():
		return false, fmt.Errorf("%s was started with %q", k.kernel, k.cmdline)
	case r.Number != s.workingRelease.Number && r.Number != s.trialNumber:
		return false, fmt.Errorf("release %d was started though nobody asks for it", r.Number)
	case r.Kind == kindPartial:
		return false, errors.New("half a release was started")
	case r.Kind == kindHangs && !k.hasWatchdog && s.board == layout.ARM64 && !s.workingRelease.IsLegacy:
		return false, errors.New("the box hangs until somebody pulls its plug")
	case r.Kind == kindHangs || r.Kind == kindCrashes:
		return false, nil
	}
	l := s.newLoader(s, slot, r)
	trial, err := l.OnTrial()
	if err != nil || trial && cuts && s.rng.IntN(4) == 0 {
		return false, err // a power cut before the release is healthy
	}
	if cuts {
		s.partition.changesUntilCut = s.rng.IntN(8)
	}
	if r.Kind == kindUnhealthy {
		if !trial {
			return false, fmt.Errorf("release %d does not do well, and was taken for good", r.Number)
		}
		_, err := s.runUntilPowerCut(l.Restart)
		return false, err
	}
	cut, err := s.runUntilPowerCut(map[bool]func() error{true: l.ConfirmRunningRelease, false: l.DiscardFailedTrial}[trial])
	if cut || err != nil {
		return false, err
	}
	s.workingRelease, s.runningSlot, s.trialNumber = r, slot, 0
	return true, nil
}

// play plays a random sequence of events, and then checks that a good release can still be
// installed.
func (s *scenario) play() error {
	if err := s.bootUntilServing(false); err != nil {
		return err
	}
	for range 8 {
		kind, cuts := []string{kindGood, kindGood, kindUnhealthy, kindCrashes, kindHangs}[s.rng.IntN(5)], s.rng.IntN(2) == 0
		before, err := s.workingRelease, error(nil)
		switch s.rng.IntN(6) {
		case 0:
			err = s.bootUntilServing(false) // boot after a power cut
		case 1:
			if !s.workingRelease.IsLegacy {
				err = errors.Join(s.newLoader(s, s.runningSlot, s.workingRelease).Restart(), s.bootUntilServing(false)) // an orderly reboot, as after a user has set up a data disk
			}
		default:
			if err = s.install(kind, cuts); s.workingRelease.Number > before.Number {
				before = s.workingRelease
			}
		}
		if err == nil && s.workingRelease != before {
			err = fmt.Errorf("release %d came after %d", s.workingRelease.Number, before.Number)
		}
		if err != nil {
			return err
		}
	}
	return s.install(kindGood, false)
}

// newScenario returns a scenario that starts with a new card. If legacy is true, the card holds the
// first release.
func newScenario(seed uint64, board layout.Board, legacy bool) *scenario {
	rng := rand.New(rand.NewPCG(seed, 16))
	s := &scenario{partition: &fakeFAT{map[string][]byte{}, rng, -1}, rng: rng, board: board, newLoader: loaderForRelease, runningSlot: layout.SlotA}
	s.workingRelease = fakeRelease{Kind: kindGood, IsLegacy: legacy}
	s.writeSlot(layout.SlotA, s.workingRelease)
	line := layout.Cmdline(board, layout.SlotA, "tty1")
	name, entry := EncodeBootEntry(layout.SlotA, "0.1", 1, line)
	config := string(DefaultPiConfig(layout.SlotA))
	if legacy {
		old, content := legacyBootEntry(line)
		name, entry, config = old, []byte(content), removeLines(config, watchdogConfigLines...)
	}
	for name, content := range map[string]string{
		path.Join(layout.BootEntriesDir, name): string(entry), "loader/loader.conf": "timeout 0\neditor no\nauto-entries no\n",
		layout.ConfigTxt: config, path.Join(layout.SlotA.KernelDir(), layout.CmdlineTxt): line + "\n",
	} {
		s.partition.contents[name] = []byte(content)
	}
	s.model = &piFirmwareModel{partition: s.partition}
	if board == layout.AMD64 {
		s.model = &systemdBootModel{partition: s.partition, afterV250: seed%4 == 0}
	}
	if board == layout.UEFIARM64 {
		s.model = &ubootModel{systemdBootModel{partition: s.partition, afterV250: seed%4 == 0}, seed%5 == 0}
	}
	return s
}

// loaderForRelease returns the boot loader control code that release r would use when it runs from
// the A/B slot at.
func loaderForRelease(s *scenario, at layout.Slot, r fakeRelease) Loader {
	if s.board != layout.ARM64 {
		u := &UEFILoader{bootFS: s.partition, runningSlot: at, reboot: s.reboot, underUBoot: s.board == layout.UEFIARM64}
		if r.IsLegacy {
			return legacyUEFILoader{u}
		}
		return u
	}
	p := &PiLoader{s.partition, at, s.reboot, s.model.(*piFirmwareModel).deviceTree()}
	if r.IsLegacy {
		return legacyPiLoader{p}
	}
	return p
}

// Whatever releases a box gets, and whenever its power is cut, it returns to a working release by
// itself, and the next good release boots.
func TestScenarios_AlwaysRecoverToWorkingRelease(t *testing.T) {
	testtier.LongOnly(t)
	for _, board := range layout.Boards() {
		t.Run(string(board), func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(1000) {
				if err := newScenario(seed, board, seed%3 == 0 && board != layout.UEFIARM64).play(); err != nil {
					t.Fatalf("story %d: %v", seed, err)
				}
			}
		})
	}
}

// The loader code of redhen's first release puts no generation number in the names of its boot
// entries. If a box's first update still has that code, the resulting entry for A/B slot b takes
// precedence over every entry for slot a, so the next update never boots. Once a user has chosen
// the new release in the boot menu, which the space bar opens, the box boots later updates by
// itself again.
func TestScenarios_StuckLegacyBoxRecoversViaBootMenu(t *testing.T) {
	for seed := range uint64(50) {
		s := newScenario(4*seed+1, layout.AMD64, true)
		first := s.newLoader
		s.newLoader = func(s *scenario, at layout.Slot, r fakeRelease) Loader {
			return first(s, at, fakeRelease{IsLegacy: r.Number < 2})
		}
		if err := errors.Join(s.bootUntilServing(false), s.install(kindGood, false)); err != nil {
			t.Fatal(err)
		}
		if err := s.install(kindGood, false); err == nil {
			t.Fatal("it came by itself: this test is not needed")
		}
		s.trialNumber = s.lastReleaseNumber
		s.model.(*systemdBootModel).oneShotEntry = "redhen-a*"
		if err := errors.Join(s.bootUntilServing(false), s.bootUntilServing(false)); err != nil || s.workingRelease.Number != 2 {
			t.Fatalf("story %d: release %d runs, %v", seed, s.workingRelease.Number, err)
		}
		if err := s.play(); err != nil {
			t.Fatalf("story %d: %v", seed, err)
		}
	}
}

// The scenarios detect each bug that earlier images had, and some others that are easy to
// introduce.
func TestScenarios_DetectInjectedBugs(t *testing.T) {
	pi := func(wrap func(*PiLoader) Loader) func(*scenario) {
		return func(s *scenario) {
			s.newLoader = func(s *scenario, at layout.Slot, r fakeRelease) Loader {
				return wrap(loaderForRelease(s, at, r).(*PiLoader))
			}
		}
	}
	for _, c := range []struct {
		name, want string
		board      layout.Board
		injectBug  func(*scenario)
	}{
		{"no generation in the names of entries", "does well, and did not start", layout.AMD64, func(s *scenario) {
			s.newLoader = func(s *scenario, at layout.Slot, r fakeRelease) Loader {
				return legacyUEFILoader{loaderForRelease(s, at, r).(*UEFILoader)}
			}
		}},
		{"a slot on trial asks for itself", "restarts for ever", layout.ARM64, pi(func(p *PiLoader) Loader { return legacyPiLoader{p} })},
		{"tryboot.txt stays", "nobody asks for it", layout.ARM64, pi(func(p *PiLoader) Loader { return staleTrybootPiLoader{p} })},
		{"no watchdog", "pulls its plug", layout.ARM64, pi(func(p *PiLoader) Loader { return noWatchdogPiLoader{p} })},
		{"old firmware is not asked", "does well, and did not start", layout.ARM64, func(s *scenario) {
			s.model.(*piFirmwareModel).lacksTryboot = true
			s.newLoader = func(s *scenario, at layout.Slot, r fakeRelease) Loader {
				p := loaderForRelease(s, at, r).(*PiLoader)
				p.deviceTree = nil
				return p
			}
		}},
		{"config.txt is written in place", "finds nothing", layout.ARM64, pi(func(p *PiLoader) Loader { return nonAtomicPiLoader{p} })},
		{"tried before it is filled", "half a release", layout.AMD64, func(s *scenario) { s.trialBeforeWrite = true }},
	} {
		found := ""
		for seed := uint64(1); seed < 300 && !strings.Contains(found, c.want); seed++ {
			s := newScenario(seed, c.board, false)
			c.injectBug(s)
			if err := s.play(); err != nil {
				found = err.Error()
			}
		}
		if !strings.Contains(found, c.want) {
			t.Errorf("%s: found %q, want %q", c.name, found, c.want)
		}
	}
}

// staleTrybootPiLoader is a deliberately faulty loader that does not remove tryboot.txt after an
// update has failed, so a restart boots the failed update again.
type staleTrybootPiLoader struct{ *PiLoader }

func (staleTrybootPiLoader) DiscardFailedTrial() error { return nil }

// nonAtomicPiLoader is a faulty loader that overwrites config.txt in place, although the firmware
// needs that file to boot.
type nonAtomicPiLoader struct{ *PiLoader }

func (p nonAtomicPiLoader) ConfirmRunningRelease() error {
	b, err := p.configForSlot(p.runningSlot)
	return errors.Join(err, p.create(layout.ConfigTxt, b), p.remove(layout.TrybootTxt))
}

// deviceTree returns the device tree that the firmware passes to the kernel.
func (p *piFirmwareModel) deviceTree() fstest.MapFS {
	built := []byte{0x60, 0x8a, 0xda, 0x6d} // 2021-04-29
	if p.lacksTryboot {
		built = []byte{0x5f, 0x50, 0xf8, 0x50} // 2020-09-03
	}
	return fstest.MapFS{"compatible": {Data: []byte("raspberrypi,4-model-b\x00brcm,bcm2711\x00")}, "chosen/bootloader/build-timestamp": {Data: built}}
}

// The model orders entries as systemd-boot 250.5 did in a virtual machine. Its menu showed these
// names in this order, and the last one boots.
func TestSystemdBootModel_MatchesRealOrder(t *testing.T) {
	want := []string{
		"redhen-4-b+0-3", "redhen-9-a+0-3", "redhen-a", "redhen-a+3", "redhen-b", "redhen-1-a",
		"redhen-2-b", "redhen-2-b+3", "redhen-3-a+2-1", "redhen-10-b", "redhen-10-b+1-2",
	}
	contents := map[string][]byte{
		"redhen/k": nil, layout.BootEntriesDir + "/redhen-99-a.conf": []byte("title half\noptions x\n"), layout.BootEntriesDir + "/.redhen-99-b.conf": []byte("linux /redhen/k\n"),
	}
	for _, name := range want {
		contents[layout.BootEntriesDir+"/"+name+".conf"] = []byte("sort-key redhen\nversion 1\noptions x\nlinux /redhen/k\n")
	}
	got := []string{}
	for _, i := range (&systemdBootModel{partition: &fakeFAT{contents: contents}}).menuEntries() {
		got = append(got, strings.TrimSuffix(i.id, ".conf"))
	}
	slices.Reverse(got)
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
