package fscrypttest

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

// Volume is an ext4 file system in an image file, mounted through a loop device.
type Volume struct {
	Dir   string // the mount point
	Image string
	t     testing.TB
}

// Mount creates a volume with the encrypt feature, and unmounts it when the test ends. It skips the
// test if this machine cannot mount or encrypt one.
func Mount(t testing.TB, sizeBytes int64, mkfsArgs ...string) *Volume {
	t.Helper()
	_, err := exec.LookPath("mkfs.ext4")
	err = errors.Join(err, unix.Access("/dev/loop-control", unix.W_OK), unix.Access("/sys/fs/ext4/features/encryption", unix.F_OK))
	if err != nil || os.Geteuid() != 0 {
		t.Skipf("needs root, mkfs.ext4, loop devices and a kernel with fscrypt: %v", err)
	}
	v := &Volume{Dir: t.TempDir(), Image: filepath.Join(t.TempDir(), "ext4.img"), t: t}
	v.check(errors.Join(os.WriteFile(v.Image, nil, 0o600), os.Truncate(v.Image, sizeBytes)))
	v.run("mkfs.ext4", slices.Concat([]string{"-q", "-b", "4096", "-I", "256", "-m", "0", "-O", "encrypt"}, mkfsArgs, []string{v.Image})...)
	v.run("mount", "-o", "loop", v.Image, v.Dir)
	t.Cleanup(func() { v.run("umount", "--lazy", v.Dir) })
	return v
}

// Remount unmounts and mounts the volume. Like a restart, that drops all keys and cached data.
func (v *Volume) Remount() {
	v.t.Helper()
	v.run("umount", v.Dir)
	v.run("mount", "-o", "loop", v.Image, v.Dir)
}

// CutPower stops the file system without writing its journal or its cached data, as xfstests do to
// simulate a power cut. All access fails until Remount is called.
func (v *Volume) CutPower() {
	const shutdown, noLogFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN, EXT4_GOING_FLAGS_NOLOGFLUSH
	var volume, parent unix.Stat_t
	f, err := os.Open(v.Dir)
	v.check(err)
	defer f.Close()
	v.check(errors.Join(unix.Fstat(int(f.Fd()), &volume), unix.Stat(filepath.Dir(v.Dir), &parent)))
	if volume.Dev == parent.Dev { // the request would stop the machine's own file system
		v.t.Fatalf("%s is not mounted", v.Dir)
	}
	v.check(unix.IoctlSetPointerInt(int(f.Fd()), shutdown, noLogFlush))
}

// Search returns those of the patterns that occur in the raw image. A pattern has at most 4 KiB.
func (v *Volume) Search(patterns ...string) (found []string) {
	const step, overlap = 1 << 20, 4 << 10
	v.run("sync", "--file-system", v.Dir)
	f, err := os.Open(v.Image)
	v.check(err)
	defer f.Close()
	buf := make([]byte, step+overlap)
	for offset := int64(0); err != io.EOF; offset += step {
		v.check(err)
		var n int
		n, err = f.ReadAt(buf, offset)
		for _, p := range patterns {
			if !slices.Contains(found, p) && bytes.Contains(buf[:n], []byte(p)) {
				found = append(found, p)
			}
		}
	}
	return found
}

func (v *Volume) run(name string, args ...string) {
	v.t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		v.t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
}

func (v *Volume) check(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}
