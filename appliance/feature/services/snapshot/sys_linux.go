package snapshot

import (
	"cmp"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// noAccessTime keeps reads from writing to the disk.
const noAccessTime = unix.O_NOATIME

// openRegular opens a regular file for reading if it has the given inode. O_PATH pins the inode
// without opening it, so a program cannot slip in a FIFO after the check.
func openRegular(dir int, name string, inode uint64) (*os.File, error) {
	fd, err := unix.Openat(dir, name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	var s unix.Stat_t
	if err := unix.Fstat(fd, &s); err != nil || s.Mode&unix.S_IFMT != unix.S_IFREG || s.Ino != inode {
		return nil, cmp.Or(err, errReplaced)
	}
	return os.OpenFile("/proc/self/fd/"+strconv.Itoa(fd), fileFlags, 0)
}

func punchHole(f *os.File, offset, length int64) error {
	return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, length)
}
