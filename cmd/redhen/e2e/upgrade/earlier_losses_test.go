//go:build e2e && night

package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/images/layout"
	"redhen/provision/statedir"
)

// Under the previous release, a circle has lost a house, was moved to another disk, and has lost the
// content of a file. The update must not take these for new losses, which would pause the sync apps.
func TestPreviousRelease_EarlierLossesPauseNoApp(t *testing.T) {
	t.Parallel()
	old, current := buildAtCommit(t, previousReleaseCommit, "redhen"), buildCurrent(t, "")
	c := createCircle(t, old, 2)
	c.takeOver()
	c.boxes = c.boxes[:1]
	c.moveToAnotherDisk(0)
	c.waitUntil("the box has recorded a restore and a new era", func() bool {
		const query = `<propfind xmlns="DAV:"><prop><data-fingerprint xmlns="http://owncloud.org/ns"/></prop></propfind>`
		root := c.newDAVClient(0, 0).requestURL("PROPFIND", c.boxes[0].URL()+"/remote.php/webdav/", query, "Depth", "0")
		return reply{body: root.body}.want("-era", "-restored") == nil
	})
	devices := c.connectDevices(0)

	devices.checkUnaffectedBy(0, func() {
		c.destroyLargeChunks(0)
		c.restartBox(0, old)
		if r := c.newDAVClient(0, 0).requestFile("GET", laptopVideo, ""); r.statusCode == http.StatusOK {
			t.Fatal("the video is not lost")
		}
		c.restartBox(0, current)
		c.waitForLevel(layout.FormatLevel, c.boxes...)
	})
	devices.checkUnaffectedBy(0, func() { c.restartBox(0, current) })

	c.waitForLostFiles(1)
	video := devices.laptop.read(laptopVideo)
	devices.changeFile(0, "PUT", laptopVideo, video)
	devices.waitForFile(0, laptopVideo, video)
	c.waitForLostFiles(0)
}

// moveToAnotherDisk restarts box i from a copy of its state directory, which it takes for a restore.
func (c *testCircle) moveToAnotherDisk(i int) {
	b := c.boxes[i]
	b.Stop()
	must(c.t, os.Rename(b.StateDir, b.StateDir+".old"))
	runCommand(c.t, "", "cp", "-a", b.StateDir+".old", b.StateDir)
	c.restartBox(i, b.BinaryPath)
}

// destroyLargeChunks stops box i, and deletes the content of its large files.
func (c *testCircle) destroyLargeChunks(i int) {
	c.boxes[i].Stop()
	chunks, err := filepath.Glob(filepath.Join(c.boxes[i].StateDir, statedir.ChunksDir, "??", "*"))
	must(c.t, err)
	for _, path := range chunks {
		info, err := os.Stat(path)
		must(c.t, err)
		if info.Size() >= 1<<20 {
			must(c.t, os.Remove(path))
		}
	}
}

// waitForLostFiles waits until box 0 reports the given number of files whose content no box has.
func (c *testCircle) waitForLostFiles(want int) {
	c.t.Helper()
	c.retryUntilOK(func() error {
		report, err := boxapi.GetStatus.Get(c.t.Context(), c.boxes[0].Client)
		count := 0
		for _, space := range report.Spaces {
			count += space.LostFileCount
		}
		if err == nil && count != want {
			return fmt.Errorf("%d files are lost, want %d: %+v", count, want, report)
		}
		return err
	})
}
