//go:build e2e

package clients

import (
	"context"
	"net/http"
	"path/filepath"
	"strconv"
	"testing"

	"redhen/appliance/health/status"
)

// TestRemovedFilesMakeRoom fills the real disks of three houses.
func TestRemovedFilesMakeRoom(t *testing.T) {
	t.Parallel()
	dir, disks := t.TempDir(), map[string]func(int){}
	for _, name := range []string{"box-1", "box-2", "box-3"} {
		disks[name] = smallDisk(t, filepath.Join(dir, name), 256)
	}
	c := newBoxes(t, dir, 3)
	c.found()
	c.awaitSafe(0)
	c.putSafe(0, "old.mkv", 1, 12<<20)
	if a, err := c.dav(c.ctx, 0, http.MethodDelete, "old.mkv", nil); err != nil || a.code != http.StatusNoContent {
		t.Fatalf("%v, %v", a, err)
	}
	c.awaitSafe(0)
	for name, resize := range disks {
		d, err := status.DiskOf(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		resize(int((d.Total - d.Free + status.ReserveBytes) >> 20))
	}
	a, err := c.dav(c.ctx, 0, http.MethodPut, "huge.mkv", drawn(2, 100_000), "X-Expected-Entity-Length", strconv.Itoa(1<<30))
	if err != nil || a.code != http.StatusInsufficientStorage {
		t.Errorf("what will not fit anyway: %v, %v", a, err)
	}
	written := c.putSafe(0, "new.mkv", 3, 6<<20)
	c.wait("the third house has heard of it", func(ctx context.Context) error { // two were enough for the answer
		_, err := c.get(ctx, 2, "new.mkv")
		return err
	})
	c.want(2, "new.mkv", written.sum)
}
