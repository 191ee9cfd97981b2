//go:build e2e

package clients

import (
	"context"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/monitor"
)

// TestFullDisk_KeepsTrashUntilItIsErased fills the real disks of three houses, and checks that a
// file that was just deleted makes space for a new one only when its owner erases it.
func TestFullDisk_KeepsTrashUntilItIsErased(t *testing.T) {
	t.Parallel()
	dir, disks := t.TempDir(), map[string]func(int){}
	for _, name := range []string{"box-1", "box-2", "box-3"} {
		disks[name] = mountSmallDisk(t, filepath.Join(dir, name), 256)
	}
	c := startUnclaimedBoxes(t, dir, 3)
	c.bootstrap()
	c.waitUntilReplicated(0)
	c.putDurable(0, "old.mkv", 1, 12<<20)
	if a, err := c.davRequest(c.ctx, 0, http.MethodDelete, "old.mkv", nil); err != nil || a.statusCode != http.StatusNoContent {
		t.Fatalf("%v, %v", a, err)
	}
	c.waitUntilReplicated(0)
	for name, resize := range disks {
		d, err := monitor.ReadDiskSpace(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		resize(int((d.Total - d.Free + facts.DiskReserveBytes) >> 20))
	}
	a, err := c.davRequest(c.ctx, 0, http.MethodPut, "huge.mkv", newSeededReader(2, 100_000), "X-Expected-Entity-Length", strconv.Itoa(1<<30))
	if err != nil || a.statusCode != http.StatusInsufficientStorage {
		t.Errorf("what will not fit anyway: %v, %v", a, err)
	}
	a, err = c.davRequest(c.ctx, 0, http.MethodPut, "new.mkv", newSeededReader(3, 6<<20))
	if err != nil || a.statusCode != http.StatusInsufficientStorage {
		t.Errorf("while the deleted file is protected: %v, %v", a, err)
	}
	owner := c.newKeeperSession(t)
	owner.submit("/login", url.Values{"login": {testUser}, "password": {testPassword}})
	page, _ := owner.submit("/removed/"+testUser+"/all", nil)
	seen := regexp.MustCompile(`name="seen" value="(\w+)"`).FindStringSubmatch(page)
	owner.submit("/removed/"+testUser+"/all", url.Values{"seen": {seen[1]}, "password": {testPassword}})
	written := c.putDurable(0, "new.mkv", 3, 6<<20)
	c.eventually("the file is listed", func(ctx context.Context) error { // a full box may never settle
		_, err := c.downloadHash(ctx, 2, "new.mkv")
		return err
	})
	c.wantFile(2, "new.mkv", written.hash)
}
