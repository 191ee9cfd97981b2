//go:build e2e

package upgrade

import (
	"bytes"
	"testing"

	"redhen/cmd/redhen/boxproc"
	"redhen/images/update/selfupdate/updatetest"
)

// Rule: a box on an ordinary Linux takes one release after the other while people write, goes
// back by itself from one that does not start, and keeps the last good one when it is killed.
func TestAnInstalledBoxFollowsReleases(t *testing.T) {
	t.Parallel()
	path, code := installed(t), codeOf(t, build(t, ""))
	c := found(t, path, 3)
	c.runs(1, path, "--updates")
	l := c.load()
	for _, r := range []struct {
		number, runs uint64
		code         []byte
		diary        string
	}{
		{2, 2, code, "was updated to release 0.2"},
		{3, 2, []byte("#!/bin/sh\nexit 1\n"), "tried release 0.3, did not do well with it, and went back"},
		{4, 4, code, "was updated to release 0.4"},
	} {
		file := updatetest.Update(t, r.number, updatetest.Stamped(t, r.number, r.code))
		if _, err := c.boxes[1].SendUpdate(t.Context(), bytes.NewReader(file)); err != nil {
			t.Fatal(err)
		}
		c.prints(c.boxes[0], r.diary, "diary")
		c.hasRelease(c.boxes[1], r.runs)
	}
	l.stop()
	c.boxes[1].Kill()
	c.until("the box ends with its starter, and can start again", func() bool {
		if _, err := c.boxes[1].Box(t.Context()); err == nil {
			return false
		}
		b, err := boxproc.Start(t.Context(), c.boxes[1].Config)
		if err == nil {
			c.boxes[1] = b
		}
		return err == nil
	})
	c.hasRelease(c.boxes[1], 4)
	c.safe(3)
	l.isAt(c.boxes[1])
}
