package selftest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/i18n"
	"redhen/appliance/system/update"
	"redhen/images/layout"
)

func TestFullTest_RollsBackConfirmsAndResets(t *testing.T) {
	withBox(t, "vm", func(b *fakeBox) {
		b.writeCardFile("Redhen-Test.txt.txt", "")
		b.writeCardFile("redhen/b/leftover", "of the last release")
		b.startProgram()
		r := b.runUntilSettled()
		b.checkResults(r, map[Part]string{PartSlot: "slot.ok", PartWatchdog: "watchdog.ok"})
		if b.bootedSlots != "ababb" || b.holdsLease {
			t.Errorf("booted %q, want ababb; still holds the update lease: %t", b.bootedSlots, b.holdsLease)
		}
		root, _ := os.ReadFile(b.rootDevice(layout.SlotB))
		if string(root) != "this release" || b.cardFile("redhen/b/overlays/one.dtbo") != "overlay" || b.cardFile("redhen/b/leftover") != "" {
			t.Errorf("slot b is not a copy of slot a; its root is %q", root)
		}
		if got, want := b.cardFile("redhen/b/cmdline.txt"), layout.Cmdline(layout.ARM64, layout.SlotB, "tty1")+"\n"; got != want {
			t.Errorf("slot b has the command line %q, want %q", got, want)
		}
		b.startProgram()
		if again := b.runUntilSettled(); again.Text() != r.Text() || b.bootedSlots != "ababb" {
			t.Errorf("the next start booted %q and reports:\n%s", b.bootedSlots, again.Overview())
		}
	})
}

func TestFullTest_EndsAfterEveryFault(t *testing.T) {
	for _, c := range []struct {
		name                  string
		plant                 func(*fakeBox)
		boots, slot, watchdog string
	}{
		{"second slot cannot be written", func(b *fakeBox) { b.must(os.Remove(b.rootDevice(layout.SlotB))) }, "aa", "slot.unwritable", "watchdog.ok"},
		{"second slot loses writes", func(b *fakeBox) {
			b.must(errors.Join(os.Remove(b.rootDevice(layout.SlotB)), os.Symlink("/dev/zero", b.rootDevice(layout.SlotB))))
		}, "aa", "slot.unwritable", "watchdog.ok"},
		{"firmware ignores tryboot", func(b *fakeBox) { b.firmware = func() layout.Slot { return layout.SlotA } }, "aaa", "slot.no-start", "watchdog.ok"},
		{"firmware never goes back", func(b *fakeBox) { b.firmware = func() layout.Slot { return layout.SlotB } }, "abb", "slot.no-rollback", "skip.unsafe"},
		{"copy never becomes healthy", func(b *fakeBox) { b.healthErr = errors.New("not serving") }, "ababaa", "slot.unconfirmed", "watchdog.ok"},
		{"watchdog does not fire", func(b *fakeBox) { b.isWatchdogDead = true }, "abab", "slot.ok", "watchdog.silent"},
		{"no watchdog", func(b *fakeBox) { delete(b.files, "proc/1/fd/7") }, "abab", "slot.ok", "watchdog.none"},
		{"another box is updating", func(b *fakeBox) { b.leaseErr = errors.New("taken") }, "a", "skip.update", "skip.update"},
		{"the request reappears on the card", func(b *fakeBox) { b.onStart = func() { b.writeCardFile("redhen-test.txt", "") } }, "ababb", "slot.ok", "watchdog.ok"},
		{"the state cannot be saved", func(b *fakeBox) { b.stateDir = filepath.Join(b.stateDir, "missing") }, "a", "skip.unsafe", "skip.unsafe"},
		{"another release boots", func(b *fakeBox) {
			b.onStart = func() { b.releaseNumber = 7 + uint64(len(b.bootedSlots)/2) }
		}, "ab", "skip.update", "skip.update"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withBox(t, "vm", func(b *fakeBox) {
				c.plant(b)
				b.checkResults(b.runTest(true), map[Part]string{PartSlot: c.slot, PartWatchdog: c.watchdog})
				if b.bootedSlots != c.boots {
					t.Errorf("booted %q, want %q", b.bootedSlots, c.boots)
				}
			})
		})
	}
}

func TestFullTest_DoesNotRestartWithFaultyDiskOrPower(t *testing.T) {
	withBox(t, "vm", func(b *fakeBox) {
		b.disk.realBlocks = 1
		b.checkResults(b.runTest(true), map[Part]string{PartDisk: "disk.corrupt", PartSlot: "skip.unsafe", PartWatchdog: "skip.unsafe"})
	})
	withBox(t, "pi5", func(b *fakeBox) {
		b.set("sys/devices/platform/soc@107c000000/soc@107c000000:firmware/raspberrypi-hwmon/hwmon/hwmon3/in0_lcrit_alarm", "1")
		b.checkResults(b.runTest(true), map[Part]string{PartPower: "power.low", PartSlot: "skip.unsafe", PartWatchdog: "skip.unsafe"})
	})
}

func TestFullTest_LeavesRealUpdateAlone(t *testing.T) {
	for name, prepare := range map[string]func(*fakeBox){
		"on trial": func(b *fakeBox) {
			b.writeCardFile(layout.ConfigTxt, "os_prefix=redhen/b/\n") // slot b is the one to go back to
			b.healthErr = errors.New("not caught up yet")
			b.startProgram()
		},
		"waiting for its restart": func(b *fakeBox) { b.startProgram(); b.updater.RequestRestart() },
		"being installed": func(b *fakeBox) {
			b.startProgram()
			go b.updater.Install(b.t.Context(), stalledDownload{b.t.Context()})
			synctest.Wait()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withBox(t, "vm", func(b *fakeBox) {
				b.writeCardFile("redhen/b/vmlinuz", "other kernel")
				prepare(b)
				b.must(b.tester.Start(true))
				b.must(b.runProgram())
				r, _ := b.tester.Report()
				b.checkResults(r, map[Part]string{PartSlot: "skip.update", PartWatchdog: "skip.update"})
				if root, _ := os.ReadFile(b.rootDevice(layout.SlotB)); r.Running || string(root) != "last release" || b.cardFile("redhen/b/vmlinuz") != "other kernel" {
					t.Errorf("the test changed the other slot, or is still running: %t", r.Running)
				}
			})
		})
	}
}

// stalledDownload is an update file whose first byte never arrives.
type stalledDownload struct{ ctx context.Context }

func (d stalledDownload) Read([]byte) (int, error) {
	<-d.ctx.Done()
	return 0, d.ctx.Err()
}

func TestFullTest_BlocksUpdatesUntilItsRestart(t *testing.T) {
	withBox(t, "vm", func(b *fakeBox) {
		b.startProgram()
		b.must(b.tester.Start(true))
		restart := b.runProgram()
		if _, err := b.updater.Install(b.t.Context(), strings.NewReader("")); !errors.Is(restart, update.ErrRestartRequired) || !errors.Is(err, update.ErrInstallInProgress) {
			t.Errorf("the test returned %v, and an installation %v", restart, err)
		}
	})
}

func TestRun_ReportsCrashAndDoesNotRepeatTheCheck(t *testing.T) {
	withBox(t, "vm", func(b *fakeBox) {
		var atCrash []byte
		b.disk.onSync = func() {
			if atCrash == nil {
				atCrash, _ = os.ReadFile(b.tester.statePath())
				if got := b.cardFile("redhen-report.txt"); !strings.Contains(got, "Checking: Storage") {
					t.Errorf("the card does not name the check in progress:\n%.500s", got)
				}
			}
		}
		b.runTest(false)
		b.must(os.WriteFile(b.tester.statePath(), atCrash, 0o600))
		b.boot(layout.SlotA)
		b.startProgram()
		b.checkResults(b.runUntilSettled(), map[Part]string{PartClock: "clock.ok", PartDisk: "crashed", PartFlush: "skip.stopped", PartSlot: "skip.stopped"})
	})
}

func TestRun_ShutdownIsNoProblem(t *testing.T) {
	withBox(t, "vm", func(b *fakeBox) {
		b.startProgram()
		b.must(b.tester.Start(true))
		ctx, cancel := context.WithTimeout(b.t.Context(), 2*time.Second)
		defer cancel()
		b.must(b.tester.Run(ctx))
		b.startProgram()
		report := b.runUntilSettled()
		b.checkResults(report, map[Part]string{PartDisk: "skip.stopped", PartWatchdog: "skip.stopped"})
		if got, want := report.Summary(i18n.English()), "The test was interrupted."; got != want {
			b.t.Errorf("summary %q, want %q", got, want)
		}
	})
}
