//go:build night

package vmtest

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"redhen/images/layout"
	"redhen/provision/testtier"
)

// maxRecoveryTime is the limit on the time from plugging a disk in again to the next acknowledged
// write.
const maxRecoveryTime = time.Minute

// TestDiskDropout_Alone moves the data of a box to a USB disk, and unplugs the disk twice while a
// user writes files. The second time, the disk returns at once. The box recovers without a reboot,
// keeps every acknowledged file and counts the dropouts. Its power button then leaves both file
// systems clean.
func TestDiskDropout_Alone(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	ssd := newUSBDisk(t)
	c, m := startClaimedBox(t, Config{ExtraQEMUArgs: usbArgs(ssd, "")})
	d := &dropoutFixture{testUser: newUser(t, m, "anna", testPassword), image: ssd}
	d.moveDataToDisk()
	boots := bootCount(m, layout.SlotA)
	d.dropOutUnderLoad(d.expectDisconnectedPage)
	d.dropOutUnderLoad(func() {})
	d.expectFault("was disconnected 2 times")
	if n := bootCount(m, layout.SlotA) - boots; n != 0 {
		t.Errorf("the box rebooted %d times", n)
	}

	pressPowerButton(t, m)
	checkCleanFileSystem(t, ssd, 1<<20)
	checkCleanFileSystem(t, c.DiskImagePath, layout.DataPartitionOffset)
	c.DirectBoot = true
	d.machine = startMachine(t, c)
	d.waitAtMost(3*time.Minute, "the box starts", d.isHealthy)
	d.expectFault("was disconnected 2 times")
}

// TestDiskDropout_WithFriend unplugs the data disk of a box whose circle has a second house. The
// box keeps every acknowledged file, reconnects to its friend and reports that the data is safe.
func TestDiskDropout_WithFriend(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	houses, ssd := newHouses(t, 2), newUSBDisk(t)
	c, m := startClaimedBox(t, Config{HouseNetwork: houses[0], ExtraQEMUArgs: usbArgs(ssd, "")})
	d := &dropoutFixture{testUser: newUser(t, m, "anna", testPassword), image: ssd}
	d.moveDataToDisk()
	pressPowerButton(t, m) // only a direct boot can shorten the ten minutes before a second house counts
	c.DirectBoot, c.ExtraKernelParams = true, layout.VoterPromotionDelayKernelArg(2*time.Second)
	d.machine = startMachine(t, c)
	d.waitAtMost(3*time.Minute, "the box starts", d.isHealthy)
	d.logIn().waitForPublicAddr(houses[0])
	d.addPeerProcess(houses[1])
	d.dropOutUnderLoad(d.expectDisconnectedPage)
	d.expectFault("was disconnected once")
	d.waitForStatus("the data is safe", stepTimeout, func(r statusReport) bool { return r.Safe == "yes" })
}

// TestDiskDropout_BootDisk unplugs the USB disk from which a box has booted. The box explains the
// problem without its root file system, and reboots when the disk returns.
func TestDiskDropout_BootDisk(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	c, m := startClaimedBox(t, Config{DirectBoot: true, BootFromUSB: true, ExtraQEMUArgs: []string{"-no-reboot"}})
	d := &dropoutFixture{testUser: newUser(t, m, "anna", testPassword), image: c.DiskImagePath}
	d.dropOutUnderLoad(d.expectDisconnectedPage)
	d.expectFault("was disconnected once")
}

// newUSBDisk returns the path of an empty disk image.
func newUSBDisk(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "ssd")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, 3<<30); err != nil {
		t.Fatal(err)
	}
	return path
}

// dropoutFixture is the keeper of a box with a USB disk that QEMU knows as usbDiskID.
type dropoutFixture struct {
	*testUser
	image        string       // the disk's image file
	acknowledged atomic.Int64 // the test files below this number were acknowledged
}

// waitAtMost waits until cond returns true, and returns how long that took.
func (d *dropoutFixture) waitAtMost(limit time.Duration, what string, cond func() bool) time.Duration {
	d.t.Helper()
	begin := time.Now()
	ctx, cancel := context.WithTimeout(d.t.Context(), limit)
	defer cancel()
	if err := d.machine.WaitUntil(ctx, cond); err != nil {
		page, _ := d.machine.GetPage(d.t.Context(), "/")
		d.t.Fatalf("wait until %s: %v; the page says: %.1000s", what, err, visibleText(page))
	}
	d.t.Logf("%s after %.1f s", what, time.Since(begin).Seconds())
	return time.Since(begin)
}

func (d *dropoutFixture) isHealthy() bool {
	_, ok := d.machine.GetPage(d.t.Context(), "/healthz")
	return ok
}

// writeNextFile uploads the next test file and reports whether the box has acknowledged it.
func (d *dropoutFixture) writeNextFile(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, maxRecoveryTime)
	defer cancel()
	n := int(d.acknowledged.Load())
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, d.machine.URL()+"/dav/"+d.login+"/"+url.PathEscape(testFileName(n)), strings.NewReader(testFileContent(n)))
	if err != nil {
		return false
	}
	req.SetBasicAuth(d.login, d.password)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return false
	}
	d.acknowledged.Add(1)
	return true
}

// moveDataToDisk writes a file, moves the box's data to the USB disk, and waits until the box runs
// from that disk. The machine must not use DirectBoot, because the box asks its boot loader whether
// it may restart.
func (d *dropoutFixture) moveDataToDisk() {
	d.t.Helper()
	d.waitAtMost(2*time.Minute, "the box stores a file on its card", func() bool { return d.writeNextFile(d.t.Context()) })
	var disks []struct{ Device, Name string }
	if d.callAPI(http.MethodGet, "/v1/disks", nil, &disks); len(disks) != 1 {
		d.t.Fatalf("disks: %+v", disks)
	}
	boots, begin := bootCount(d.machine, layout.SlotA), time.Now()
	d.callAPI(http.MethodPost, "/v1/disks", map[string]string{"device": disks[0].Device, "typed": disks[0].Name}, &struct{}{})
	d.t.Logf("the disk was formatted in %.1f s", time.Since(begin).Seconds())
	d.waitAtMost(stepTimeout, "the box runs from the disk", func() bool { return bootCount(d.machine, layout.SlotA) >= boots+2 && d.isHealthy() })
	if console := d.machine.ConsoleOutput(); strings.Contains(console, "recovery complete") {
		d.t.Error("a reboot has left a journal to replay")
	}
}

// dropOutUnderLoad unplugs the disk while files are being written, calls whileUnplugged, and plugs
// the disk in again. It checks the time until the next write succeeds, and all acknowledged files.
func (d *dropoutFixture) dropOutUnderLoad(whileUnplugged func()) {
	d.t.Helper()
	ctx, stopLoad := context.WithCancel(d.t.Context())
	defer stopLoad()
	loadStopped, before := make(chan struct{}), d.acknowledged.Load()
	go func() { // exits when ctx is done
		defer close(loadStopped)
		for ctx.Err() == nil {
			if !d.writeNextFile(ctx) {
				time.Sleep(pollInterval)
			}
		}
	}()
	d.waitAtMost(2*time.Minute, "the box is under load", func() bool { return d.acknowledged.Load() >= before+10 })
	dropouts := func() int { return strings.Count(d.machine.ConsoleOutput(), "disk was disconnected") }
	earlierDropouts := dropouts()
	runMonitorCommands(d.t, d.machine, "device_del "+usbDiskID)
	whileUnplugged()
	drive := fmt.Sprint("replugged", earlierDropouts) // QEMU releases the old drive and its lock asynchronously
	runMonitorCommands(d.t, d.machine, "drive_add 0 "+driveArg(drive, d.image)+",file.locking=off", "device_add usb-storage,id="+usbDiskID+",drive="+drive)
	took := d.waitAtMost(maxRecoveryTime, "init has noticed the dropout", func() bool { return dropouts() > earlierDropouts })
	if d.machine.BootFromUSB {
		took += d.rebootInNewQEMU()
	}
	before = d.acknowledged.Load()
	took += d.waitAtMost(2*maxRecoveryTime, "the box accepts writes", func() bool { return d.acknowledged.Load() > before+1 }) // the first may have been in flight
	if d.t.Logf("serving again %.1f s after the disk returned", took.Seconds()); took > maxRecoveryTime {
		d.t.Errorf("the limit is %v", maxRecoveryTime)
	}
	stopLoad()
	<-loadStopped
	d.checkAcknowledgedFiles()
}

// rebootInNewQEMU waits until the box reboots, which ends a QEMU with -no-reboot. It then starts QEMU
// again, and returns how long it has waited. In the same QEMU process, a second boot would take about
// 20 seconds longer than the first, and the test would measure the emulator.
func (d *dropoutFixture) rebootInNewQEMU() time.Duration {
	d.t.Helper()
	begin, m := time.Now(), d.machine
	select {
	case <-m.exited:
	case <-time.After(maxRecoveryTime):
		d.t.Fatal("the box does not reboot")
	}
	d.t.Logf("the box reboots after %.1f s", time.Since(begin).Seconds())
	if err := m.startQEMU(exec.CommandContext(d.t.Context(), m.cmd.Path, m.cmd.Args[1:]...)); err != nil {
		d.t.Fatal(err)
	}
	return time.Since(begin)
}

// expectDisconnectedPage checks that the box reports the missing disk, and never advises a reset on
// the way there.
func (d *dropoutFixture) expectDisconnectedPage() {
	d.t.Helper()
	d.waitAtMost(time.Minute, "the page reports the disk", func() bool {
		page, _ := d.machine.GetPage(d.t.Context(), "/")
		text := visibleText(page)
		if strings.Contains(text, "reset th") || strings.Contains(text, "missing or damaged") {
			d.t.Fatalf("the page says: %s", text)
		}
		return strings.Contains(text, "was disconnected") && strings.Contains(text, "Nothing is lost")
	})
	time.Sleep(5 * time.Second) // the message has to last
	if page, ok := d.machine.GetPage(d.t.Context(), "/healthz"); ok || !strings.Contains(page, "was disconnected") {
		d.t.Errorf("/healthz says %q", page)
	}
}

func (d *dropoutFixture) checkAcknowledgedFiles() {
	d.t.Helper()
	for i := range int(d.acknowledged.Load()) {
		if got := d.davRequest(http.MethodGet, url.PathEscape(testFileName(i)), nil); string(got) != testFileContent(i) {
			d.t.Fatalf("%s has %d bytes, want %d", testFileName(i), len(got), len(testFileContent(i)))
		}
	}
	d.t.Logf("all %d acknowledged files are intact", d.acknowledged.Load())
}

// expectFault checks that the status has a fault with the text that names the power supply and the
// cable.
func (d *dropoutFixture) expectFault(text string) {
	d.t.Helper()
	var status struct {
		Faults []struct{ Code, What, Do string }
	}
	d.callAPI(http.MethodGet, "/v1/status", nil, &status)
	for _, f := range status.Faults {
		if strings.Contains(f.What, text) && strings.Contains(f.Do, "power supply and the cable") {
			d.t.Logf("faults: %+v", status.Faults)
			return
		}
	}
	d.t.Errorf("no fault says %q: %+v", text, status.Faults)
}

// pressPowerButton presses the power button and waits until the machine is off.
func pressPowerButton(t *testing.T, m *Machine) {
	t.Helper()
	runMonitorCommands(t, m, "system_powerdown")
	select {
	case <-m.exited:
	case <-time.After(2 * time.Minute):
		t.Fatal("the power button does not switch the box off")
	}
}

// checkCleanFileSystem checks that the ext4 file system at a byte offset of a disk image was
// unmounted, and that e2fsck finds no errors in it.
func checkCleanFileSystem(t *testing.T, image string, offset int64) {
	t.Helper()
	const incompatFeaturesOffset, needsRecovery = 1024 + 0x60, 4 // Documentation/filesystems/ext4/super.rst
	f, err := os.Open(image)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var features [4]byte
	if _, err := f.ReadAt(features[:], offset+incompatFeaturesOffset); err != nil || binary.LittleEndian.Uint32(features[:])&needsRecovery != 0 {
		t.Errorf("%s was not unmounted (%v)", filepath.Base(image), err)
	}
	if out, err := exec.Command(testtier.RequireTool(t, "e2fsck"), "-fn", fmt.Sprintf("%s?offset=%d", image, offset)).CombinedOutput(); err != nil {
		t.Errorf("e2fsck: %v\n%s", err, out)
	}
}
