package web

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
)

// oldDisks are disks with the data of a box.
type oldDisks struct {
	all   []datadisk.Target
	taken string
	fails error
}

func (d *oldDisks) Found() []datadisk.Target { return d.all }

func (d *oldDisks) GoOn(device string) (datadisk.Target, error) {
	if d.fails == nil {
		d.taken = device
	}
	return d.all[0], d.fails
}

// TestAFreshBoxOffersToGoOnWithADisk: to whoever may claim it, and only while it belongs
// to nobody.
func TestAFreshBoxOffersToGoOnWithADisk(t *testing.T) {
	disks := &oldDisks{}
	w := newWorldWith(t, func(c *Config) { c.Found = disks })
	b := w.browser()
	if body, _ := b.get("/"); strings.Contains(body, "/found") {
		t.Error("a disk is offered that is not there")
	}
	disks.all = []datadisk.Target{{Device: "/dev/sda", Name: "Extreme 55AE", Size: 1000204886016, Box: true}}
	body, _ := b.get("/")
	has(t, body, "Or go on with what is on the disk", "“Extreme 55AE” has the data of a box.")
	body, _ = b.get("/found")
	has(t, body, "Nothing on the disk is erased.", "Go on with “Extreme 55AE”, 1.0 TB", "Code of the box")
	twin := disks.all[0]
	twin.Device, twin.Kept, twin.Last = "/dev/sdb", 5e9, time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	disks.all = append(disks.all, twin)
	body, _ = b.get("/found")
	has(t, body, "More than one disk", "It holds 5.0 GB, and was last used on 1 March 2026.")
	r := httptest.NewRequest("POST", "/found", strings.NewReader("disk=/dev/sda&code=guess")) // from afar
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Origin", "http://"+b.host)
	body = b.body(b.do(r))
	if has(t, body, "That is not the code of this box."); disks.taken != "" {
		t.Fatal("taken without the code")
	}
	disks.fails = &flash.Refusal{Code: string(datadisk.Missing), About: []any{"device", "/dev/sda"}}
	body, _ = b.post("/found", "disk", "/dev/sda", "code", "hen-and-egg")
	has(t, body, "The disk /dev/sda is not there any more.")
	disks.fails = nil
	body, _ = b.post("/found", "disk", "/dev/sda", "code", "hen-and-egg")
	if has(t, body, "The box restarts now and goes on with “Extreme 55AE”."); disks.taken != "/dev/sda" {
		t.Errorf("%q was taken", disks.taken)
	}

	disks.taken = ""
	w.found()
	body, _ = b.post("/found", "disk", "/dev/sda", "code", "hen-and-egg")
	if has(t, body, "This box is taken."); disks.taken != "" {
		t.Error("a box that belongs to somebody goes on with another's disk")
	}
}
