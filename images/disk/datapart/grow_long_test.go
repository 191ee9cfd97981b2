//go:build long && linux

package datapart

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"redhen/board/disk"
	"redhen/images/disk/datapart/mkext4"
	"redhen/provision/testtier"
)

// interruptedDevice fails all writes after the first few.
type interruptedDevice struct {
	*os.File
	writesLeft int
}

func (d *interruptedDevice) WriteAt(b []byte, at int64) (int, error) {
	if d.writesLeft--; d.writesLeft < 0 {
		return 0, syscall.EIO
	}
	return d.File.WriteAt(b, at)
}

func (d *interruptedDevice) Sync() error { return nil }

func runTool(t *testing.T, tool string, args ...string) string {
	t.Helper()
	out, err := exec.Command(testtier.RequireTool(t, tool), args...).CombinedOutput()
	if err != nil || strings.Contains(string(out), "Fix?") {
		t.Fatalf("%s %q: %v\n%s", tool, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// A card is copied to larger cards again and again. The kernel uses each size, and the power fails
// after every write of the first attempts to grow.
func TestGrow_KeepsFilesAndAddsSpace(t *testing.T) {
	if err := syscall.Access("/dev/loop-control", 2); err != nil || os.Geteuid() != 0 {
		t.Skipf("needs root and loop devices: %v", err)
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const groupSize = 128 << 20
	dir := t.TempDir()
	f, err := os.Create(filepath.Join(t.TempDir(), "card"))
	check(err)
	defer f.Close()
	check(errors.Join(f.Truncate(200e6), Format(f, 200e6)))
	device := runTool(t, "losetup", "--find", "--show", f.Name())
	defer runTool(t, "losetup", "--detach", device)
	for i, size := range []int64{1e9, 64 * groupSize, 65*groupSize + 4096, 31e9, 128e9} {
		check(f.Truncate(size))
		runTool(t, "losetup", "--set-capacity", device)
		for writes, isGrown := 0, false; i%2 == 1 && !isGrown; writes++ {
			if isGrown, err = mkext4.Grow(&interruptedDevice{f, writes}, size); !isGrown && !errors.Is(err, syscall.EIO) {
				t.Fatalf("%d bytes, %d writes: %v", size, writes, err)
			}
		}
		runTool(t, "blockdev", "--flushbufs", device)
		if isGrown, err := Grow(device, dir); err != nil || isGrown != (i%2 == 0) {
			t.Fatalf("%d bytes: Grow returned %t, %v", size, isGrown, err)
		}
		runTool(t, "e2fsck", "-fn", device)

		check(disk.MountWritable(device, dir))
		usage, err := disk.UsageOf(dir)
		file, createErr := os.Create(filepath.Join(dir, fmt.Sprint(i)))
		err = errors.Join(err, createErr, syscall.Fallocate(int(file.Fd()), 0, 0, usage.AvailableBytes*9/10), file.Close())
		entries, _ := os.ReadDir(dir)
		check(errors.Join(err, syscall.Unmount(dir, 0)))
		if usage.Size < size*95/100 || len(entries) != i+2 {
			t.Errorf("%d bytes: the file system has %d bytes and %v", size, usage.Size, entries)
		}
		runTool(t, "e2fsck", "-fn", device)
	}
}
