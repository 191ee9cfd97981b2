package kv

import (
	"os"
	"syscall"
)

// punchFileHole deallocates size bytes of the file at offset at, without changing the file's size.
func punchFileHole(file *os.File, at, size int64) error {
	const flagKeepSize, flagPunchHole = 1, 2 // see fallocate(2)
	return syscall.Fallocate(int(file.Fd()), flagPunchHole|flagKeepSize, at, size)
}
