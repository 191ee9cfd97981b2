//go:build night

package vmtest

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"redhen/images/layout"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

// TestBackup_ToUSBDisk pulls a disk out during a backup, plugs it in again, and starts the box with
// the disk plugged in. It then extracts the backup on the host.
func TestBackup_ToUSBDisk(t *testing.T) {
	requireEmulator(t, layout.AMD64)
	t.Parallel()
	dir := t.TempDir()
	fat, exfat, own := filepath.Join(dir, "fat"), filepath.Join(dir, "exfat"), filepath.Join(dir, "Taxes.txt")
	mustRun(t, exec.Command("mkfs.vfat", "-C", "-F", "32", "-n", "BACKUP", fat, "524288"))
	testkit.Must(t, os.WriteFile(own, []byte("mine"), 0o600))
	mustRun(t, exec.Command("mcopy", "-i", fat, own, "::"))
	mustRun(t, exec.Command("truncate", "--size", "512M", exfat))
	mustRun(t, exec.Command(testtier.RequireTool(t, "mkfs.exfat"), exfat))
	c, m := startClaimedBox(t, Config{DirectBoot: true, MemoryMiB: 512, ExtraQEMUArgs: usbArgs("", "")})
	anna, files, plugs := newUser(t, m, "anna", testPassword), map[string]string{}, 0
	addFile := func(name string, size int) {
		content := make([]byte, size)
		rand.Read(content)
		files[name] = string(content)
		if code, answer := mustDAVRequest(t, m, http.MethodPut, name, files[name]); code != http.StatusCreated {
			t.Fatalf("%d %s", code, answer)
		}
	}
	plugIn := func(image string) {
		plugs++
		id := fmt.Sprint("disk", plugs)
		runMonitorCommands(t, m, "drive_add 0 "+driveArg(id, image)+",throttling.bps-write=1000000", "device_add usb-storage,drive="+id+",id=usb-"+id)
	}
	unplug := func() { runMonitorCommands(t, m, fmt.Sprint("device_del usb-disk", plugs)) }
	waitForBackup := func(what string, cond func(backupStatus) bool) {
		waitUntil(t, m, what, func() bool {
			var report struct{ Backups []backupStatus }
			anna.callAPI("GET", "/v1/status", nil, &report)
			return len(report.Backups) > 0 && cond(report.Backups[len(report.Backups)-1])
		})
	}
	isDone := func(b backupStatus) bool { return b.DiskState == "removable" && b.Error == "" && b.Bytes > 0 }
	choose := func(image string) (code string) {
		plugIn(image)
		var disks []struct{ ID string }
		waitUntil(t, m, "the disk is offered", func() bool { anna.callAPI("GET", "/v1/backups/disks", nil, &disks); return len(disks) == 1 })
		var added struct {
			Code string `json:"backup_code"`
		}
		anna.callAPI("POST", "/v1/backups/disks", map[string]string{"id": disks[0].ID, "keeper": "anna", "password": testPassword}, &added)
		waitForBackup("the first backup is done", isDone)
		unplug()
		waitForBackup("the disk is gone", func(b backupStatus) bool { return b.DiskState == "unplugged" })
		return added.Code
	}
	addFile("first", 100_000)
	choose(exfat)
	code := choose(fat)

	addFile("second", 30<<20)
	plugIn(fat)
	waitForBackup("the backup is under way", func(b backupStatus) bool { return b.SentBytes > 1<<20 })
	unplug()
	waitForBackup("the box explains", func(b backupStatus) bool { return b.Error == "backup-disk-unplugged" })
	plugIn(fat)
	waitForBackup("the backup has resumed", isDone)

	addFile("third", 100_000)
	m.CutPower()
	c.ExtraQEMUArgs = usbArgs(fat, "")
	m = startMachine(t, c)
	waitForPage(t, m, "/healthz", "ok")
	anna = newUser(t, m, "anna", testPassword)
	waitForBackup("the backup has run after the boot", isDone)
	m.CutPower()

	copied, extracted := t.TempDir(), t.TempDir()
	mustRun(t, exec.Command("mcopy", "-s", "-i", fat, "::*", copied))
	extract := exec.Command(filepath.Join(rootTreePath(t, layout.AMD64), "user", "redhen"), "backup", "extract", "--from", copied, "--to", extracted)
	extract.Stdin = strings.NewReader(code + "\n")
	mustRun(t, extract)
	testkit.Must(t, filepath.WalkDir(extracted, func(path string, e os.DirEntry, err error) error {
		if content, _ := os.ReadFile(path); err == nil && files[e.Name()] == string(content) {
			delete(files, e.Name())
		}
		return err
	}))
	if content, _ := os.ReadFile(filepath.Join(copied, "Taxes.txt")); len(files) > 0 || string(content) != "mine" {
		t.Errorf("%d files are missing, and the disk's own file has %q", len(files), content)
	}
}

// backupStatus is the part of a backup's status that the test reads.
type backupStatus struct {
	DiskState string `json:"disk_state"`
	SentBytes int64  `json:"sent_bytes"`
	Bytes     int64
	Error     string
}
