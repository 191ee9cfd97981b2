package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io"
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
	defer disk.ReleaseKernelReserve(dir)()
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
	defer disk.ReleaseKernelReserve(dir)()
	for err == nil {
		f, openErr := disk.CreateUnnamed(dir)
		if openErr != nil {
			return files, total, openErr
		}
		err = syscall.Fallocate(int(f.Fd()), 0, 0, fileSize)
		size, seekErr := f.Seek(0, io.SeekEnd)
		files, total, err = append(files, unnamedFile{f, size}), total+size, cmp.Or(seekErr, err)
	}
	if errors.Is(err, syscall.ENOSPC) { // unlike an exceeded quota, this means that no block is left
		err = nil
	}
	return files, total, err
}
