package kv

import (
	"os"
	"syscall"
)

func punchFileHole(file *os.File, at, size int64) error {
	const flagKeepSize, flagPunchHole = 1, 2 // fallocate(2)
	return syscall.Fallocate(int(file.Fd()), flagPunchHole|flagKeepSize, at, size)
}
