//go:build night

package clients

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/files/fileapi"
	"redhen/appliance/files/rewind"
	"redhen/appliance/health/facts"
	"redhen/appliance/health/monitor"
)

func rewindDocName(i int) string { return fmt.Sprintf("docs/%d/doc %d.bin", i/500, i) }

// mustRequest sends a WebDAV request to the first box, and returns an error unless it succeeds.
func (c *testCircle) mustRequest(method, file string, seed uint64, size int64, headers ...string) error {
	a, err := c.davRequest(c.ctx, 0, method, file, newSeededReader(seed, size), headers...)
	if err != nil || a.statusCode >= 300 {
		return fmt.Errorf("%s %s: %v, %v", method, file, a, err)
	}
	return nil
}

func (c *testCircle) forEachDoc(count int, fn func(i int, name string) error) {
	c.t.Helper()
	var group errgroup.Group
	group.SetLimit(32)
	for i := range count {
		group.Go(func() error { return fn(i, rewindDocName(i)) })
	}
	if err := group.Wait(); err != nil {
		c.t.Fatal(err)
	}
}

// uploadDocs creates count files of the given size.
func (c *testCircle) uploadDocs(count int, size int64) {
	c.makeFolder(c.t, "docs")
	for i := 0; i < count; i += 500 {
		c.makeFolder(c.t, filepath.Dir(rewindDocName(i)))
	}
	c.forEachDoc(count, func(i int, name string) error { return c.mustRequest(http.MethodPut, name, uint64(i), size) })
}

// scrambleDocs overwrites, renames, replaces or deletes each of the files, as ransomware does.
func (c *testCircle) scrambleDocs(count int, size int64) {
	c.forEachDoc(count, func(i int, name string) error {
		switch seed := uint64(count + i); i % 4 {
		case 0:
			return c.mustRequest(http.MethodPut, name, seed, size)
		case 1:
			return c.mustRequest("MOVE", name, 0, 0, "Destination", davURL(c.boxes[0])+"/"+strings.ReplaceAll(name, " ", "%20")+".locked")
		case 2:
			if err := c.mustRequest(http.MethodPut, name+".locked", seed, size); err != nil {
				return err
			}
		}
		return c.mustRequest(http.MethodDelete, name, 0, 0)
	})
}

// TestRewind_UndoesRansomwareOnFullDisks damages 2,000 files on disks that are three quarters full,
// and has an app empty the trash. The disks then have no space for files. The box that rewinds is
// killed midway, and another house finishes. A laptop that has synced the damage must converge.
func TestRewind_UndoesRansomwareOnFullDisks(t *testing.T) {
	const count, size = 2000, 20 << 10
	dir, disks := t.TempDir(), map[string]func(int){}
	for _, name := range []string{"box-1", "box-2", "box-3"} {
		disks[name] = mountSmallDisk(t, filepath.Join(dir, name), 512)
	}
	leaveFree := func(bytes int64) {
		for name, resize := range disks {
			d, err := monitor.ReadDiskSpace(filepath.Join(dir, name))
			if err != nil {
				t.Fatal(err)
			}
			resize(int((d.Total - d.Free + facts.DiskReserveBytes + bytes) >> 20))
		}
	}
	c := startUnclaimedBoxes(t, dir, 3)
	c.bootstrap()
	c.waitUntilReplicated(0)
	c.putDurable(0, "video.mkv", 1<<20, 110<<20)
	c.uploadDocs(count, size)
	c.waitUntilReplicated(0)
	leaveFree((110<<20 + count*size) / 3)
	laptop := c.newLaptop(t, "nextcloudcmd", 2, "docs")
	laptop.mustSync()
	original := laptop.fileHashes()

	c.scrambleDocs(count, size)
	req, _ := http.NewRequest(http.MethodDelete, c.boxes[0].URL()+"/remote.php/dav/trashbin/"+testUser+"/trash", nil) // the request is well-formed
	req.SetBasicAuth(testUser, c.appPassword)
	if resp, err := http.DefaultClient.Do(req); err != nil || resp.Body.Close() != nil || resp.StatusCode >= 300 {
		t.Fatalf("empty the trash: %v, %v", resp, err)
	}
	c.waitUntilReplicated(0)
	laptop.syncUntilSuccess()
	if got := len(laptop.fileHashes()); len(original)-got != count/4 {
		t.Fatalf("the laptop went from %d files to %d", len(original), got)
	}
	leaveFree(0)

	request := func(box int) rewind.Request {
		bursts, err := fileapi.ListBursts.Call(c.ctx, c.boxes[box].Client, fileapi.PathRequest{Space: testUser, Path: "/"})
		if err != nil || len(bursts) == 0 || bursts[len(bursts)-1].FileCount != count {
			t.Fatalf("bursts: %+v, %v", bursts, err)
		}
		return rewind.Request{To: bursts[len(bursts)-1].Before()}
	}
	_, err := fileapi.Rewind.Call(c.ctx, c.boxes[0].Client, fileapi.RewindRequest{Space: testUser, Request: request(0)}, func(p fileapi.RewindProgress) {
		if p.DoneCount > p.TotalCount/3 {
			c.boxes[0].Kill()
		}
	})
	if err == nil {
		t.Fatal("the rewind finished before the kill")
	}
	c.restartBox(0)
	c.waitUntilSettled(0, 1)
	out, err := c.runCLI(1, "", "rewind", testUser, request(1).To.Format(time.RFC3339Nano), "--yes")
	if err != nil || !strings.Contains(out, "To undo this") {
		t.Fatalf("%v\n%s", err, out)
	}
	c.waitUntilSettled(1, 2)
	laptop.syncUntilSuccess()
	laptop.wantFiles("after the rewind", original)
	if p, err := fileapi.PreviewRewind.Call(c.ctx, c.boxes[2].Client, fileapi.RewindRequest{Space: testUser, Request: request(2)}); err != nil || p.HasChanges {
		t.Errorf("after the laptop's sync: %+v, %v", p, err)
	}
}
