package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"redhen/board/disk"
	"redhen/provision/atomicfile"
	"redhen/raftnode/storage/vfs"
)

// allocateFreeSpace fills the file system with files of at most fileSize bytes in dir, without
// writing their content.
func allocateFreeSpace(dir string, fileSize int64) (err error) {
	defer releaseKernelReserve(dir)()
	for n := 0; err == nil; n++ {
		var f *os.File
		if f, err = os.OpenFile(filepath.Join(dir, fmt.Sprintf("%08d", n)), os.O_WRONLY|os.O_CREATE, 0o600); err == nil {
			// When space runs out, ext4 keeps what it has allocated and includes it in the size.
			err = errors.Join(syscall.Fallocate(int(f.Fd()), 0, 0, fileSize), f.Close())
		}
	}
	if !vfs.IsDiskFull(err) {
		return err
	}
	return atomicfile.SyncDir(dir)
}

// releaseKernelReserve lets files use the last 16 MiB, which ext4 withholds even from root (see
// reserved_clusters in the kernel's admin-guide/ext4.rst). Those blocks would otherwise keep their
// plaintext. The change lasts until restore is called or the file system is unmounted.
func releaseKernelReserve(dir string) (restore func()) {
	number, _ := disk.DeviceOf(os.DirFS("/"), dir)
	device, _ := os.Readlink("/sys/dev/block/" + string(number))
	setting := filepath.Join("/sys/fs/ext4", filepath.Base(device), "reserved_clusters")
	previous, err := os.ReadFile(setting)
	if err != nil || os.WriteFile(setting, []byte("0"), 0) != nil {
		return func() {} // the rest of the free space is still worth wiping
	}
	return func() { os.WriteFile(setting, previous, 0) }
}
