//go:build !linux

package snapshot

import (
	"cmp"
	"os"

	"golang.org/x/sys/unix"
)

// Only Linux hosts programs. These counterparts let the tests run elsewhere.

const noAccessTime = 0

func openRegular(dir int, name string, inode uint64) (*os.File, error) {
	var s unix.Stat_t
	if err := unix.Fstatat(dir, name, &s, unix.AT_SYMLINK_NOFOLLOW); err != nil || s.Ino != inode {
		return nil, cmp.Or(err, errReplaced)
	}
	fd, err := unix.Openat(dir, name, fileFlags|unix.O_NOFOLLOW, 0)
	return os.NewFile(uintptr(fd), name), err
}

func punchHole(f *os.File, offset, length int64) error {
	_, err := f.WriteAt(make([]byte, length), offset)
	return err
}
