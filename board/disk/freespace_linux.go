package disk

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// CreateUnnamed creates a file without a name on the file system of dir. It also syncs that file
// system, so that the new file can get the blocks of recently deleted ones.
func CreateUnnamed(dir string) (*os.File, error) {
	f, err := os.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, 0o600)
	if err == nil {
		_ = unix.Syncfs(int(f.Fd())) // an error can concern any other file
	}
	return f, err
}

// ReleaseKernelReserve lets files use the last 16 MiB, which ext4 withholds even from root (see
// reserved_clusters in the kernel's admin-guide/ext4.rst). A wipe would otherwise miss those
// blocks. The change lasts until restore is called or the file system is unmounted.
func ReleaseKernelReserve(dir string) (restore func()) {
	var st unix.Stat_t
	_ = unix.Stat(dir, &st) // after an error, the setting is not found
	device, _ := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev)))
	setting := filepath.Join("/sys/fs/ext4", filepath.Base(device), "reserved_clusters")
	previous, err := os.ReadFile(setting)
	if err != nil || os.WriteFile(setting, []byte("0"), 0) != nil {
		return func() {} // the rest of the free space is still worth wiping
	}
	return func() { os.WriteFile(setting, previous, 0) }
}
