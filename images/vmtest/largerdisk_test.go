//go:build night

package vmtest

import (
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"redhen/images/layout"
	"redhen/provision/testtier"
)

// TestDataDisk_MovesToLargerDisks copies a box's card to a larger card. It then moves the data to a
// disk, and on to a 3 TB disk with 4096-byte sectors. That disk is unplugged during the move, and the
// power is cut in both phases. Finally the new disk gets an enclosure with 512-byte sectors, and the
// keeper erases the old one.
func TestDataDisk_MovesToLargerDisks(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	small, large := newSparseFile(t, 1<<30), newSparseFile(t, 3_000_592_982_016)
	c, m := startClaimedBox(t, Config{ExtraQEMUArgs: usbArgs("", "")})
	const files = 8
	for i := range files {
		putFile(t, m, testFileName(i), largeFileContent(i))
	}
	restart := func(devices ...string) {
		m.CutPower()
		c.ExtraQEMUArgs = append(usbArgs("", ""), devices...)
		c.Dir = t.TempDir() // the firmware forgets its boot order, which depends on the devices
		m = startMachine(t, c)
	}
	anna := func() *testUser { return newUser(t, m, "anna", testPassword) }
	waitForDataOn := func(disk string) {
		t.Helper()
		waitUntil(t, m, "the data is on "+disk, func() bool {
			_, later, hasMoved := strings.Cut(m.ConsoleOutput(), "moved the data to "+disk)
			return hasMoved && strings.Contains(later, "up in")
		})
		waitForPage(t, m, "/healthz", "ok")
	}
	moveTo := func(disk string) {
		t.Helper()
		anna().logIn().submitForm("/box/disk", url.Values{"disk-name": {disk}, "disk-password": {testPassword}})
	}
	waitForActivity := func(want string) {
		t.Helper()
		waitUntil(t, m, "the box is "+want, func() bool {
			var s struct{ Activity string }
			anna().callAPI(http.MethodGet, "/v1/disks/status", nil, &s)
			return s.Activity == want
		})
	}

	m.CutPower()
	if err := os.Truncate(c.DiskImagePath, 2304<<20); err != nil {
		t.Fatal(err)
	}
	restart(usbEnclosureArgs("Small", small, "512", "")...)
	waitForPage(t, m, "/healthz", "ok")
	checkConsole(t, m, "grew the data partition to 1787 MiB")
	if out, err := exec.Command(testtier.RequireTool(t, "sgdisk"), "--verify", c.DiskImagePath).CombinedOutput(); !strings.Contains(string(out), "No problems found") {
		t.Errorf("sgdisk: %v\n%s", err, out)
	}
	moveTo("QEMU Small")
	waitForDataOn("QEMU Small")
	putFile(t, m, "on the small disk.txt", "second")

	// The large disk is slow, so that each phase of the move can be interrupted.
	both := append(usbEnclosureArgs("Small", small, "512", ""), usbEnclosureArgs("Large", large, "4096", ",throttling.bps-read=1000000")...)
	restart(both...)
	waitForPage(t, m, "/healthz", "ok")
	moveTo("QEMU Large")
	waitForActivity("copying")
	runMonitorCommands(t, m, "device_del Large")
	waitForActivity("waiting")
	putFile(t, m, "during the move.txt", "third")
	restart(both...)
	waitUntil(t, m, "init copies the rest", func() bool {
		page, _ := m.GetPage(t.Context(), "/")
		return strings.Contains(page, "Moving the last of this box")
	})
	if strings.Contains(m.ConsoleOutput(), "moved the data") {
		t.Error("the power cut comes too late")
	}
	restart(both...)
	waitForDataOn("QEMU Large")
	putFile(t, m, "on the large disk.txt", "fourth")

	restart(usbEnclosureArgs("Small", small, "512", "")...)
	waitUntil(t, m, "the box refuses to run from the old disk", func() bool {
		page, _ := m.GetPage(t.Context(), "/login")
		return strings.Contains(page, "“QEMU Large”, which is not plugged in")
	})
	restart(append(usbEnclosureArgs("Small", small, "512", ""), usbEnclosureArgs("Large", large, "512", "")...)...)
	waitForPage(t, m, "/healthz", "ok")
	for i := range files {
		checkFile(t, m, testFileName(i), largeFileContent(i))
	}
	for name, content := range map[string]string{"on the small disk.txt": "second", "during the move.txt": "third", "on the large disk.txt": "fourth"} {
		checkFile(t, m, name, content)
	}
	anna().logIn().submitForm("/box/disk/erase", url.Values{"old-disk-name": {"QEMU Small"}, "old-disk-password": {testPassword}})
	waitForActivity("erased")
	pressPowerButton(t, m)
	if err := exec.Command("cmp", "--bytes", "1GiB", small, "/dev/zero").Run(); err != nil {
		t.Errorf("the old disk is not blank: %v", err)
	}
	checkCleanFileSystem(t, large, 1<<20)
	checkCleanFileSystem(t, c.DiskImagePath, layout.DataPartitionOffset)
}

func newSparseFile(t *testing.T, size int64) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "disk")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, size); err != nil {
		t.Fatal(err)
	}
	return path
}

// usbEnclosureArgs returns the QEMU arguments for a USB disk whose device ID and model are name.
func usbEnclosureArgs(name, image, sectorSize, driveOptions string) []string {
	return []string{
		"-drive", driveArg(name+"-drive", image) + ",discard=unmap,detect-zeroes=unmap" + driveOptions, "-device", "usb-bot,id=" + name,
		"-device", "scsi-hd,bus=" + name + ".0,drive=" + name + "-drive,product=" + name + ",logical_block_size=" + sectorSize + ",physical_block_size=4096",
	}
}
