package selftest

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"redhen/board"
	"redhen/board/boardtest"
	"redhen/board/kmsg"
	"redhen/board/wifi"
)

func TestQuickTest_HealthyPi(t *testing.T) {
	withBox(t, "pi5", func(b *fakeBox) {
		r := b.runTest(false)
		b.checkResults(r, map[Part]string{
			PartBoard: "board.ok", PartNetwork: "network.ok", PartRadio: "radio.joined", PartClock: "clock.ok", PartDisk: "disk.ok",
			PartFlush: "flush.ok", PartSpeed: "speed.ok", PartPower: "power.ok", PartHeat: "heat.ok", PartSlot: "skip.quick", PartWatchdog: "skip.quick",
		})
		if b.bootedSlots != "a" || b.cardFile("redhen/b/vmlinuz") != "" {
			t.Errorf("the quick test booted %q or wrote the second slot", b.bootedSlots)
		}
		if !strings.Contains(b.cardFile("redhen-report.txt"), r.Text()) {
			t.Errorf("the card has:\n%.500s", b.cardFile("redhen-report.txt"))
		}
	})
}

func (b *fakeBox) plugInCable(speed string) {
	for name, content := range map[string]string{"device/vendor": "0x8086", "carrier": "1", "speed": speed, "duplex": "full"} {
		b.set("sys/class/net/enx0242ac110002/"+name, content)
	}
}

func TestQuickTest_FindsPlantedFaults(t *testing.T) {
	type want = map[Part]string
	const temperature = "sys/devices/virtual/thermal/thermal_zone0/temp"
	for _, c := range []struct {
		name, board string
		plant       func(*fakeBox)
		want        want
	}{
		{"little memory", "vm", func(b *fakeBox) { b.set("proc/meminfo", "MemTotal: 240000 kB\n") }, want{PartBoard: "board.memory"}},
		{"network card without a driver", "vm", func(b *fakeBox) { b.set("sys/bus/pci/devices/0000:00:05.0/class", "0x020000\n") }, want{PartBoard: "board.driver"}},
		{"boot fault", "vm", func(b *fakeBox) { b.set("run/redhen/trouble", `{"code":"no-settings"}`) }, want{PartBoard: "board.boot"}},
		{"no link", "vm", func(b *fakeBox) {
			b.network.HasAddress, b.radio = false, wifi.State{VisibleNetworks: make([]wifi.ScanResult, 2)}
		}, want{PartNetwork: "network.no-link", PartRadio: "radio.scans"}},
		{"no DHCP server", "vm", func(b *fakeBox) { b.network.HasAddress = false; b.plugInCable("1000") }, want{PartNetwork: "network.no-address"}},
		{"bad cable", "vm", func(b *fakeBox) { b.plugInCable("10") }, want{PartNetwork: "network.slow"}},
		{"no name server", "vm", func(b *fakeBox) { b.clockErr = &net.DNSError{} }, want{PartNetwork: "network.no-internet", PartClock: "clock.alone"}},
		{"no Wi-Fi firmware", "vm", func(b *fakeBox) { b.radio = wifi.State{JoinFailure: wifi.FailureNoFirmware} }, want{PartRadio: "radio.no-firmware"}},
		{"wrong Wi-Fi password", "vm", func(b *fakeBox) { b.radio = wifi.State{JoinFailure: wifi.FailureRejected} }, want{PartRadio: "radio.no-join"}},
		{"weak signal", "vm", func(b *fakeBox) { b.radio.CurrentLink.SignalStrength = -8100 }, want{PartRadio: "radio.weak"}},
		{"no antenna", "vm", func(b *fakeBox) { b.radio = wifi.State{} }, want{PartRadio: "radio.deaf"}},
		{"clock ahead", "vm", func(b *fakeBox) { b.clockOffset = -time.Hour }, want{PartClock: "clock.wrong"}},
		{"clock behind the other box, NTP blocked", "vm", func(b *fakeBox) {
			b.clockErr, b.network.PeerClocks = os.ErrDeadlineExceeded, []time.Time{time.Now().Add(time.Hour)}
		}, want{PartClock: "clock.wrong"}},
		{"one of two other clocks is wrong", "vm", func(b *fakeBox) {
			b.clockErr, b.network.PeerClocks = os.ErrDeadlineExceeded, []time.Time{time.Now().Add(time.Hour), time.Now()}
		}, want{PartClock: "clock.ok"}},
		{"slow disk", "vm", func(b *fakeBox) { b.disk.blockTime = time.Second }, want{PartDisk: "disk.slow", PartFlush: "flush.ok"}},
		{"write error", "vm", func(b *fakeBox) { b.disk.syncErr = syscall.EIO }, want{PartDisk: "disk.failed", PartFlush: "skip.unsafe", PartSpeed: "skip.unsafe"}},
		{"counterfeit card", "vm", func(b *fakeBox) { b.disk.realBlocks = 8 }, want{PartDisk: "disk.corrupt"}},
		{"full disk", "vm", func(b *fakeBox) { b.freeBytes-- }, want{PartDisk: "disk.full", PartSpeed: "disk.full"}},
		{"file system errors", "vm", func(b *fakeBox) {
			b.set("proc/self/mountinfo", "1 1 254:4 / / rw - ext4 /dev/vda4 rw\n")
			b.set("sys/fs/ext4/vda4/lifetime_write_kbytes", "1")
			b.set("sys/fs/ext4/vda4/errors_count", "2")
		}, want{PartDisk: "disk.errors"}},
		{"slow flushes", "vm", func(b *fakeBox) { b.disk.syncTime = 150 * time.Millisecond }, want{PartDisk: "disk.ok", PartFlush: "flush.slow"}},
		{"short voltage drop under load", "pi5", func(b *fakeBox) {
			monitor := boardtest.NewVoltageMonitor("pi5")
			monitor.Files, b.machine = b.files, linkedMonitor{monitor}
			time.AfterFunc(25*time.Second, func() { monitor.DropVoltage(10 * time.Millisecond) })
		}, want{PartPower: "power.low", PartHeat: "skip.load"}},
		{"earlier voltage drop, and heat", "pi5", func(b *fakeBox) {
			b.kernelLog = []kmsg.Record{{Level: 2, Text: "hwmon hwmon1: " + board.UnderVoltageLogMessage}}
			b.set(temperature, "85000")
		}, want{PartPower: "power.was-low", PartHeat: "heat.hot"}},
		{"USB over-current, and heat", "pi5", func(b *fakeBox) {
			b.set("proc/device-tree/chosen/power/usb_over_current_detected", "\x00\x00\x00\x01")
			b.set(temperature, "85000")
		}, want{PartPower: "power.usb", PartHeat: "heat.hot"}},
		{"heat", "pi5", func(b *fakeBox) { b.set(temperature, "85000") }, want{PartPower: "skip.load", PartHeat: "heat.hot"}},
		{"no watchdog", "vm", func(b *fakeBox) { delete(b.files, "proc/1/fd/7") }, want{PartWatchdog: "watchdog.none"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			withBox(t, c.board, func(b *fakeBox) {
				c.plant(b)
				b.checkResults(b.runTest(false), c.want)
			})
		})
	}
}

// linkedMonitor adds symbolic links to a VoltageMonitor.
type linkedMonitor struct{ *boardtest.VoltageMonitor }

func (m linkedMonitor) ReadLink(name string) (string, error)   { return m.Files.ReadLink(name) }
func (m linkedMonitor) Lstat(name string) (fs.FileInfo, error) { return m.Files.Lstat(name) }

func TestFullTest_InstalledBoxSkipsWhatTheSystemManages(t *testing.T) {
	withBox(t, "vm", func(b *fakeBox) {
		b.isInstalled = true
		r := b.runTest(true)
		b.checkResults(r, map[Part]string{PartDisk: "disk.ok", PartRadio: "skip.installed", PartSlot: "skip.installed", PartWatchdog: "skip.installed"})
		if !strings.Contains(r.Text(), "may not read the kernel log") {
			t.Errorf("the report hides that the kernel log is unreadable:\n%s", r.Text())
		}
	})
}

func TestStart_RefusesSecondTest(t *testing.T) {
	withBox(t, "vm", func(b *fakeBox) {
		b.startProgram()
		b.must(b.tester.Start(false))
		if err := b.tester.Start(true); !errors.Is(err, ErrRunning) {
			t.Errorf("got %v, want ErrRunning", err)
		}
	})
}

func TestScratchFile_ReturnsDataAndLeavesNoFile(t *testing.T) {
	dir, pattern := t.TempDir(), newTestPattern()
	f, err := createScratchFile(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	blocks, err := pattern.write(t.Context(), f, 2)
	if err := errors.Join(err, pattern.verify(t.Context(), f, blocks)); err != nil || blocks != 2 {
		t.Errorf("%d blocks: %v", blocks, err)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("the directory has %v", left)
	}
}
