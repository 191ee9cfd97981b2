package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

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

// allocateUnnamed is like allocateFreeSpace, but uses files without a name. It returns their total
// size. The caller must close the files, also after an error.
func allocateUnnamed(dir string) (files []unnamedFile, total int64, err error) {
	const fileSize = 1 << 40 // below the limit of ext4 with any block size
	defer releaseKernelReserve(dir)()
	for err == nil {
		f, openErr := os.OpenFile(dir, os.O_WRONLY|unix.O_TMPFILE, 0o600)
		if openErr != nil {
			return files, total, openErr
		}
		_ = unix.Syncfs(int(f.Fd())) // frees the blocks of recently deleted files
		err = syscall.Fallocate(int(f.Fd()), 0, 0, fileSize)
		size, seekErr := f.Seek(0, io.SeekEnd)
		files, total, err = append(files, unnamedFile{f, size}), total+size, cmp.Or(seekErr, err)
	}
	if errors.Is(err, syscall.ENOSPC) { // unlike an exceeded quota, this means that no block is left
		err = nil
	}
	return files, total, err
}

// releaseKernelReserve lets files use the last 16 MiB, which ext4 withholds even from root (see
// reserved_clusters in the kernel's admin-guide/ext4.rst). Those blocks would otherwise keep their
// plaintext. The change lasts until restore is called or the file system is unmounted.
func releaseKernelReserve(dir string) (restore func()) {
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
