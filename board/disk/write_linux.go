package disk

import (
	"errors"
	"fmt"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// MountWritable mounts the ext4 file system on device at dir, which it creates if necessary.
func MountWritable(device, dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := unix.Mount(device, dir, "ext4", unix.MS_NOATIME|unix.MS_NOSUID|unix.MS_NODEV, ""); err != nil {
		return fmt.Errorf("mount %s: %w", device, err)
	}
	return nil
}

// SyncFileSystem makes all changes to the file system that contains dir durable.
func SyncFileSystem(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd()))), f.Close())
}

// DropCache removes a synced file from the page cache, so that the next read comes from the disk.
func DropCache(f *os.File) error {
	return os.NewSyscallError("fadvise", unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
}

// RegisterPartition tells the kernel the position of a partition, which may be new or have a new
// size. It writes nothing to the disk.
func RegisterPartition(disk *os.File, p Partition) error {
	part := unix.BlkpgPartition{Start: p.StartOffset, Length: p.Size, Pno: int32(p.Number)}
	request := func(op int32) unix.Errno {
		arg := unix.BlkpgIoctlArg{Op: op, Datalen: int32(unsafe.Sizeof(part)), Data: (*byte)(unsafe.Pointer(&part))}
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, disk.Fd(), unix.BLKPG, uintptr(unsafe.Pointer(&arg)))
		return errno
	}
	errno := request(unix.BLKPG_RESIZE_PARTITION)
	if errno == unix.ENXIO {
		errno = request(unix.BLKPG_ADD_PARTITION)
	}
	if errno != 0 {
		return fmt.Errorf("register partition %d with the kernel: %w", p.Number, errno)
	}
	return nil
}
