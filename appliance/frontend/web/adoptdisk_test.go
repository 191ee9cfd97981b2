package web

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
)

// fakeDiskAdopter fakes the disks that hold the data of a box.
type fakeDiskAdopter struct {
	disks         []datadisk.CandidateDisk
	adoptedDevice string
	adoptErr      error
}

func (d *fakeDiskAdopter) AdoptableDisks() []datadisk.CandidateDisk { return d.disks }

func (d *fakeDiskAdopter) AdoptDisk(device string) (datadisk.CandidateDisk, error) {
	if d.adoptErr == nil {
		d.adoptedDevice = device
	}
	return d.disks[0], d.adoptErr
}

// TestAdoptDisk_RequiresUnclaimedBoxAndCode checks who may make a new box take over a disk with an
// earlier box's data. That is allowed only while the box has no keeper, and only for a client that
// may become its keeper.
func TestAdoptDisk_RequiresUnclaimedBoxAndCode(t *testing.T) {
	disks := &fakeDiskAdopter{}
	w := newTestEnvWith(t, func(c *testConfig) { c.DiskAdopter = disks })
	b := w.newBrowser()
	b.Get("/").WantNo("/found")
	disks.disks = []datadisk.CandidateDisk{{DevicePath: "/dev/sda", Name: "Extreme 55AE", Size: 1000204886016, HasDataPartition: true}}
	body := b.Get("/").Body
	pagetest.Want(t, body, "Restore from a disk", "@first-run.disk.text|disk=Extreme 55AE")
	body = b.Get("/found").Body
	pagetest.Want(t, body, "@found.text", "Use “Extreme 55AE” (1.0 TB)", "Setup code")
	twin := disks.disks[0]
	twin.DevicePath, twin.UsedBytes, twin.LastUsedAt = "/dev/sdb", 5e9, time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	disks.disks = append(disks.disks, twin)
	body = b.Get("/found").Body
	pagetest.Want(t, body, "@found.several", "@found.used|size=5.0 GB|at=1 March 2026")
	r := httptest.NewRequest("POST", "/found", strings.NewReader("disk=/dev/sda&code=guess")) // from outside the home network
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Origin", "http://"+b.Host)
	body = b.Send(r).Body
	if pagetest.Want(t, body, "@error.code"); disks.adoptedDevice != "" {
		t.Fatal("taken without the code")
	}
	disks.adoptErr = &flash.RefusedError{Code: string(datadisk.CodeDiskNotFound), Details: []any{"device", "/dev/sda"}}
	body = b.PostForm("/found", "disk", "/dev/sda", "code", "hen-and-egg").Body
	pagetest.Want(t, body, "Can’t find the disk /dev/sda.")
	disks.adoptErr = nil
	body = b.PostForm("/found", "disk", "/dev/sda", "code", "hen-and-egg").Body
	if pagetest.Want(t, body, "The box is restarting with “Extreme 55AE”."); disks.adoptedDevice != "/dev/sda" {
		t.Errorf("%q was taken", disks.adoptedDevice)
	}

	disks.adoptedDevice = ""
	w.createCircle()
	body = b.PostForm("/found", "disk", "/dev/sda", "code", "hen-and-egg").Body
	if pagetest.Want(t, body, "@claimed.title"); disks.adoptedDevice != "" {
		t.Error("a box that belongs to somebody goes on with another's disk")
	}
}
