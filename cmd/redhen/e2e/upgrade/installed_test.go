//go:build e2e

package upgrade

import (
	"bytes"
	"testing"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/boxproc"
	"redhen/images/update/selfupdate/updatetest"
)

// A box that is installed on an ordinary Linux system applies one release after another while users
// write. It rolls back by itself from a release that does not start, and it keeps the last good
// release when it is killed.
func TestInstalledBox_UpdatesAndRollsBack(t *testing.T) {
	t.Parallel()
	path, binary := buildUpdatable(t), readBinary(t, buildCurrent(t, ""))
	c := createCircle(t, path, 3)
	c.restartBox(1, path, "--updates")
	l := c.startWorkload()
	for _, r := range []struct {
		number, wantRunning uint64
		binary              []byte
		wantEvent           string
	}{
		{2, 2, binary, "was updated to version 0.2"},
		{3, 2, []byte("#!/bin/sh\nexit 1\n"), "had problems with version 0.3 and went back"},
		{4, 4, binary, "was updated to version 0.4"},
	} {
		file := updatetest.BuildUpdate(t, r.number, updatetest.StampedExecutable(t, r.number, r.binary))
		if _, err := boxapi.UploadUpdate(t.Context(), c.boxes[1].Client, bytes.NewReader(file)); err != nil {
			t.Fatal(err)
		}
		c.waitForOutput(c.boxes[0], r.wantEvent, "diary")
		c.waitForRelease(c.boxes[1], r.wantRunning)
	}
	l.stop()
	c.boxes[1].Kill()
	c.waitUntil("the box ends with its starter, and can start again", func() bool {
		if _, err := boxapi.GetBox.Get(t.Context(), c.boxes[1].Client); err == nil {
			return false
		}
		b, err := boxproc.Start(t.Context(), c.boxes[1].Config)
		if err == nil {
			c.boxes[1] = b
		}
		return err == nil
	})
	c.waitForRelease(c.boxes[1], 4)
	c.waitUntilSafe(3)
	l.stopAndVerify(c.boxes[1])
}
