package removable

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Mount mounts a volume at dir, which it creates. Symbolic links on the volume are not followed.
func (v Volume) Mount(deviceDir, dir string, mode MountMode) error {
	flags := uintptr(unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC | unix.MS_NOATIME | unix.MS_NOSYMFOLLOW)
	kernelType, options := v.FileSystem.mountArgs()
	if mode != Writable {
		flags |= unix.MS_RDONLY
	}
	if mode != Untouched && v.FileSystem == Ext4 {
		options = "errors=remount-ro"
	} else if mode == Writable {
		// A box has no fsck. By default, a file that was half-written when the disk was unplugged would
		// make the file system read-only at each attempt to remove it.
		options += ",errors=continue"
	}
	return errors.Join(os.MkdirAll(dir, 0o700), unix.Mount(filepath.Join(deviceDir, v.DeviceName), dir, kernelType, flags, options))
}
