package supervisor

import (
	"syscall"
	"time"
	"unsafe"
)

// uptime reads CLOCK_BOOTTIME. Unlike Go's monotonic clock, it advances while the machine is
// suspended. The system call cannot fail on any kernel that Go supports.
func uptime() time.Duration {
	const clockBoottime = 7
	var t syscall.Timespec
	syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockBoottime, uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}
