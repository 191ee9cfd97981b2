//go:build night

package datadisk

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// This test needs root, because it mounts a real ext4 file system.
func TestWipe_LeavesNothingOnTheCard(t *testing.T) {
	image, card := filepath.Join(t.TempDir(), "card"), t.TempDir()
	state := filepath.Join(card, "state")
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	run := func(name string, args ...string) {
		t.Helper()
		if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", name, err, out)
		}
	}
	// readableAfter runs step with the SD card mounted. It reports whether the contents of the
	// test's key file and photo file can then still be found in the raw card image.
	readableAfter := func(step func()) (key, photo bool) {
		t.Helper()
		run("mount", "-o", "loop", image, card)
		func() {
			defer run("umount", card)
			step()
		}()
		raw, err := os.ReadFile(image)
		check(err)
		return bytes.Contains(raw, []byte("SECRET KEY")), bytes.Contains(raw, []byte("SECRET PHOTO"))
	}
	run("mkfs.ext4", "-q", "-b", "4096", image, "64M")
	readableAfter(func() {
		check(os.MkdirAll(filepath.Join(state, "chunks"), 0o700))
		check(os.WriteFile(filepath.Join(state, "key"), []byte("SECRET KEY"), 0o600))
		check(os.WriteFile(filepath.Join(state, "chunks", "a"), bytes.Repeat([]byte("SECRET PHOTO"), 2<<20), 0o600))
	})
	if key, photo := readableAfter(func() { check(EraseStateDir(state)) }); key || !photo {
		t.Errorf("after the removal: key readable %t, photo readable %t", key, photo)
	}
	if key, photo := readableAfter(func() { check(WipeFreeSpace(card)) }); key || photo {
		t.Errorf("after the wipe: key readable %t, photo readable %t", key, photo)
	}
}
