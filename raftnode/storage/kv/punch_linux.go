package kv

import (
	"os"
	"syscall"
)

func punch(file *os.File, at, size int64) error {
	const keepSize, punchHole = 1, 2 // fallocate(2)
	return syscall.Fallocate(int(file.Fd()), punchHole|keepSize, at, size)
}
