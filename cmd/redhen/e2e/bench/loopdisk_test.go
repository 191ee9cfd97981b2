//go:build bench

package bench

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// loopDisk is an ext4 file system on a loop device. It stands in for an SD card, and the device
// counts the bytes that are really read and written.
type loopDisk struct{ imagePath, mountPoint string }

func newLoopDisk(t *testing.T) loopDisk {
	c := loopDisk{filepath.Join(t.TempDir(), "image"), t.TempDir()}
	runCommands(t, "truncate -s 32G %[1]s\nmkfs.ext4 -q -O encrypt -E lazy_itable_init=0,lazy_journal_init=0 %[1]s", c.imagePath)
	c.mount(t)
	t.Cleanup(func() { runCommands(t, "umount %s", c.mountPoint) })
	return c
}

// mount mounts the disk with the options that images/init uses for an SD card.
func (d loopDisk) mount(t *testing.T) {
	runCommands(t, "mount -o loop,noatime,lazytime %s %s", d.imagePath, d.mountPoint)
}

// dropCaches remounts the disk, so that the kernel drops everything that it has cached from it.
func (d loopDisk) dropCaches(t *testing.T) {
	runCommands(t, "umount %s", d.mountPoint)
	d.mount(t)
}

// bypassHostCache makes the loop device use direct I/O. Like a real disk, it then spends no processor
// time on copying.
func (d loopDisk) bypassHostCache(t *testing.T) {
	device, err := exec.Command("findmnt", "-n", "-o", "SOURCE", d.mountPoint).Output()
	must(t, err)
	runCommands(t, "losetup --direct-io=on %s", strings.TrimSpace(string(device)))
}

// evictFromPageCache makes the next read of each file below dir come from the disk.
func evictFromPageCache(t *testing.T, dir string) {
	must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		f, err := os.Open(path)
		if err != nil {
			return nil // the file is a socket, or the running box has removed it
		}
		defer f.Close()
		return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	}))
}

func (d loopDisk) bytesRead(t *testing.T) float64    { return d.readByteCounter(t, 2) }
func (d loopDisk) bytesWritten(t *testing.T) float64 { return d.readByteCounter(t, 6) }

// readByteCounter reads a sector counter of the device and converts it to bytes (Linux,
// Documentation/block/stat.rst).
func (d loopDisk) readByteCounter(t *testing.T, field int) float64 {
	var dir syscall.Stat_t
	must(t, syscall.Stat(d.mountPoint, &dir))
	stat, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", dir.Dev>>8&0xfff, dir.Dev&0xff|dir.Dev>>12&^0xff))
	must(t, err)
	sectors, err := strconv.ParseFloat(strings.Fields(string(stat))[field], 64)
	must(t, err)
	return 512 * sectors
}
