//go:build !linux

package disk

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

var errNeedsLinux = fmt.Errorf("redhen mounts disks only on Linux: %w", errors.ErrUnsupported)

// MountReadOnly returns an error that wraps [errors.ErrUnsupported].
func MountReadOnly(device, dir, fsType, options string) error { return errNeedsLinux }

// MountWritable returns an error that wraps [errors.ErrUnsupported].
func MountWritable(device, dir string) error { return errNeedsLinux }

// RegisterPartition returns an error that wraps [errors.ErrUnsupported].
func RegisterPartition(*os.File, Partition) error { return errNeedsLinux }

// SyncFileSystem does nothing, because only a box on Linux moves its data.
func SyncFileSystem(dir string) error { return nil }

// DropCache does nothing, for the same reason.
func DropCache(*os.File) error { return nil }

// Unmount returns an error that wraps [errors.ErrUnsupported].
func Unmount(dir string) error { return errNeedsLinux }

// UnmountForShutdown returns an error that wraps [errors.ErrUnsupported].
func UnmountForShutdown(...string) error { return errNeedsLinux }

// Trim returns an error that wraps [errors.ErrUnsupported].
func Trim(dir string) (trimmedBytes int64, err error) { return 0, errNeedsLinux }

// readOnlyFlag marks a read-only file system in the result of statfs.
const readOnlyFlag = unix.MNT_RDONLY
