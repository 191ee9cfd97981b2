package selftest

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"redhen/appliance/health/facts"
	"redhen/appliance/i18n"
	"redhen/appliance/system/update"
	"redhen/board/boardtest"
	"redhen/board/clock"
	"redhen/board/kmsg"
	"redhen/board/wifi"
	"redhen/images/layout"
	"redhen/images/update/slot"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

func TestMain(m *testing.M) { os.Exit(testtier.RunSimulations(m)) }

// fakeBox is a healthy Raspberry Pi in which a test can plant faults. It has the real Updater and
// the real boot loader code, on a card that is a directory.
type fakeBox struct {
	t        *testing.T
	files    fstest.MapFS
	machine  fs.FS // nil means files
	stateDir string
	bootDir  string
	rootDir  string // holds one file for each root partition

	network     Network
	radio       wifi.State
	clockOffset time.Duration
	clockErr    error
	kernelLog   []kmsg.Record
	freeBytes   int64
	disk        fakeDisk
	healthErr   error // keeps the Updater from confirming a slot
	leaseErr    error // another box holds the update lease
	holdsLease  bool
	isInstalled bool // runs on an ordinary Linux system

	connectToSelf func() (client, server net.Conn, err error)

	// firmware returns the slot that boots after an orderly restart.
	firmware       func() layout.Slot
	isWatchdogDead bool
	onStart        func() // called before each start of the program
	releaseNumber  uint64
	slot           layout.Slot
	bootedSlots    string
	updater        *update.Updater
	tester         *Tester
}

// withBox runs fn in simulated time, with a box that has the /sys and /proc of the named board.
func withBox(t *testing.T, boardName string, fn func(*fakeBox)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Unix(clock.MinValidUnixTime, 0).Add(time.Hour)))
		b := &fakeBox{
			t: t, files: boardtest.NewFS(boardName), stateDir: t.TempDir(), bootDir: t.TempDir(), rootDir: t.TempDir(),
			network:   Network{HasAddress: true},
			radio:     wifi.State{CurrentLink: wifi.Link{SSID: "Henhouse", SignalStrength: -5000}},
			freeBytes: facts.DiskFullBytes + 2*minTestBlocks*blockSize, disk: fakeDisk{syncTime: 5 * time.Millisecond}, releaseNumber: 7,
		}
		b.firmware = b.piFirmware
		b.connectToSelf = ConnectInMemory
		b.link("proc/1/fd/7", "/dev/watchdog")
		b.writeCardFile(layout.ConfigTxt, string(slot.DefaultPiConfig(layout.SlotA)))
		b.writeCardFile("redhen/a/vmlinuz", "kernel")
		b.writeCardFile("redhen/a/overlays/one.dtbo", "overlay")
		b.writeCardFile("redhen/a/cmdline.txt", layout.Cmdline(layout.ARM64, layout.SlotA, "tty1")+"\n")
		b.must(os.WriteFile(b.rootDevice(layout.SlotA), []byte("this release"), 0o600))
		b.must(os.WriteFile(b.rootDevice(layout.SlotB), []byte("last release"), 0o600))
		b.boot(layout.SlotA)
		fn(b)
	})
}

func (b *fakeBox) must(err error) { b.t.Helper(); testkit.Must(b.t, err) }

func (b *fakeBox) set(name, content string) { boardtest.SetFile(b.files, name, content) }

func (b *fakeBox) link(name, target string) {
	b.files[name] = &fstest.MapFile{Data: []byte(target), Mode: fs.ModeSymlink}
}

func (b *fakeBox) rootDevice(s layout.Slot) string { return filepath.Join(b.rootDir, string(s)) }

func (b *fakeBox) writeCardFile(name, content string) {
	b.must(os.MkdirAll(filepath.Dir(filepath.Join(b.bootDir, name)), 0o755))
	b.must(os.WriteFile(filepath.Join(b.bootDir, name), []byte(content), 0o600))
}

// cardFile returns the content of a file on the card, or "" if the file is missing.
func (b *fakeBox) cardFile(name string) string {
	content, _ := os.ReadFile(filepath.Join(b.bootDir, name))
	return string(content)
}

func (b *fakeBox) loader() *slot.PiLoader { return slot.NewPiLoader(b.bootDir, b.slot) }

func (b *fakeBox) isOnTrial() bool {
	trial, err := b.loader().OnTrial()
	b.must(err)
	return trial
}

// slotNamedIn returns the slot that a firmware configuration boots.
func (b *fakeBox) slotNamedIn(file string) layout.Slot {
	_, rest, _ := strings.Cut(b.cardFile(file), "os_prefix=redhen/")
	return layout.Slot(rest[:1])
}

// piFirmware follows [slot.PiLoader.Restart] and "Fail-safe OS updates" in the Raspberry Pi
// documentation: tryboot.txt applies to one boot, and only if the restart asks for it.
func (b *fakeBox) piFirmware() layout.Slot {
	if b.cardFile(layout.TrybootTxt) != "" && !b.isOnTrial() {
		return b.slotNamedIn(layout.TrybootTxt)
	}
	return b.slotNamedIn(layout.ConfigTxt)
}

// boot starts the kernel of a slot, and does what images/init does for a slot that is not on trial.
func (b *fakeBox) boot(s layout.Slot) {
	b.slot, b.bootedSlots = s, b.bootedSlots+string(s)
	b.set("proc/sys/kernel/random/boot_id", fmt.Sprint(len(b.bootedSlots)))
	if !b.isOnTrial() {
		b.must(b.loader().DiscardFailedTrial())
	}
}

// startProgram creates the components of a new redhen process.
func (b *fakeBox) startProgram() {
	if b.onStart != nil {
		b.onStart()
	}
	card := update.SDCardInstallTarget{Loader: b.loader(), BootDir: b.bootDir, RootDevice: b.rootDevice}
	b.updater = update.New(update.Config{
		InstallTarget: card, RunningRelease: layout.ReleaseInfo{ReleaseName: "1.0", ReleaseNumber: b.releaseNumber},
		CheckHealth: func(context.Context) error { return b.healthErr },
		SetUpdateLease: func(_ context.Context, acquire bool) error {
			b.holdsLease = acquire && b.leaseErr == nil
			return b.leaseErr
		},
	})
	cfg := Config{
		StateDir: b.stateDir, BootDir: b.bootDir, MachineFS: b.files, Updater: b.updater, Card: &card, Logger: slog.New(slog.DiscardHandler),
		FreeSpace:           func() (int64, error) { return b.freeBytes, nil },
		Network:             func() Network { return b.network },
		ConnectToSelf:       b.connectToSelf,
		Wifi:                func() (wifi.State, bool) { return b.radio, true },
		InternetClockOffset: func(context.Context) (time.Duration, error) { return b.clockOffset, b.clockErr },
		KernelLog:           func() ([]kmsg.Record, error) { return b.kernelLog, nil },
		PrivateNames:        func() []string { return []string{"Anna", "Anna Lee", "Mühlweg", "Henhouse"} },
	}
	if b.machine != nil {
		cfg.MachineFS = b.machine
	}
	if b.isInstalled {
		cfg.BootDir, cfg.Updater, cfg.Card, cfg.Wifi, cfg.InternetClockOffset = "", nil, nil, nil, nil
		cfg.KernelLog = func() ([]kmsg.Record, error) { return nil, fs.ErrPermission }
	}
	b.tester = New(cfg)
	b.tester.loadCPU = func(context.Context) {}
	b.tester.speedBlocks = 1
	b.tester.openScratch = func() (scratchFile, error) { f := b.disk; return &f, nil }
}

// runProgram runs the Tester and the Updater until the Tester asks for a restart, or for as long as
// init lets a slot be on trial.
func (b *fakeBox) runProgram() error {
	ctx, cancel := context.WithTimeout(b.t.Context(), layout.DefaultTrialTimeout)
	var updater sync.WaitGroup
	defer updater.Wait()
	defer cancel()
	updater.Go(func() { b.updater.Run(ctx) })
	synctest.Wait() // the Updater confirms a healthy slot first, unless the Tester has prevented that
	return b.tester.Run(ctx)
}

// runTest starts a test and returns its report.
func (b *fakeBox) runTest(full bool) Report {
	b.startProgram()
	b.must(b.tester.Start(full))
	return b.runUntilSettled()
}

// runUntilSettled runs the program that was started last, restarts the box as often as is asked,
// and returns the final report.
func (b *fakeBox) runUntilSettled() Report {
	b.t.Helper()
	for range 10 {
		switch err := b.runProgram(); {
		case errors.Is(err, ErrAwaitWatchdog) && b.isWatchdogDead: // only the program restarts
		case errors.Is(err, ErrAwaitWatchdog):
			b.boot(b.slotNamedIn(layout.ConfigTxt))
		case errors.Is(err, update.ErrRestartRequired), b.isOnTrial():
			b.boot(b.firmware())
		default:
			b.must(err)
			r, _ := b.tester.Report()
			b.checkComplete(r)
			return r
		}
		b.startProgram()
	}
	b.t.Fatalf("the box keeps restarting: %s", b.bootedSlots)
	return Report{}
}

// checkComplete checks what must hold after every test.
func (b *fakeBox) checkComplete(r Report) {
	b.t.Helper()
	if r.Running || len(r.Results) != len(Parts()) {
		b.t.Errorf("the test is not complete:\n%s", r.Overview())
	}
	for _, x := range r.Results {
		for _, tr := range i18n.Languages() {
			text := x.Part.Title(tr) + x.Verdict.Title(tr) + x.Message(tr) + x.Advice(tr)
			if strings.Contains(text, "selftest.") || strings.Contains(text, "{") || (x.Advice(tr) != "") != (x.Verdict == Problem) {
				b.t.Errorf("%s lacks a message or a value, or only a problem may have advice: %s", x.Part, text)
			}
		}
	}
}

// checkResults checks that the report has the messages in want, and no other problems.
func (b *fakeBox) checkResults(r Report, want map[Part]string) {
	b.t.Helper()
	for _, x := range r.Results {
		if key, listed := want[x.Part]; listed && x.MessageKey != "selftest."+key || !listed && x.Verdict == Problem {
			b.t.Errorf("%s: got %s, want %q", x.Part, x.MessageKey, key)
		}
	}
}

// fakeDisk is a scratch file behind a page cache. A read returns what was written until the cache
// is dropped, and afterwards what the medium holds (posix_fadvise(2), POSIX_FADV_DONTNEED).
type fakeDisk struct {
	blockTime, syncTime time.Duration
	syncErr             error
	// realBlocks makes the addresses wrap around, like those of a counterfeit card (the documentation
	// of F3, "wraparound"). Zero means that the disk is genuine.
	realBlocks int64
	onSync     func()

	cache, medium map[int64][]byte
}

func (d *fakeDisk) address(at int64) int64 {
	if d.realBlocks > 0 {
		return at % (d.realBlocks * blockSize)
	}
	return at
}

func (d *fakeDisk) WriteAt(p []byte, at int64) (int, error) {
	if d.medium == nil {
		d.cache, d.medium = map[int64][]byte{}, map[int64][]byte{}
	}
	time.Sleep(d.blockTime * time.Duration(len(p)) / blockSize)
	d.cache[at] = append([]byte(nil), p...)
	d.medium[d.address(at)] = d.cache[at]
	return len(p), nil
}

func (d *fakeDisk) ReadAt(p []byte, at int64) (int, error) {
	if cached, ok := d.cache[at]; ok {
		return copy(p, cached), nil
	}
	time.Sleep(time.Second)
	d.cache[at] = d.medium[d.address(at)]
	return copy(p, d.cache[at]), nil
}

func (d *fakeDisk) Sync() error {
	if time.Sleep(d.syncTime); d.onSync != nil {
		d.onSync()
	}
	return d.syncErr
}

func (d *fakeDisk) DropCache()   { clear(d.cache) }
func (d *fakeDisk) Close() error { return nil }
