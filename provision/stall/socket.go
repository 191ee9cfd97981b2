package stall

import (
	"net"
	"runtime"
	"syscall"
)

// LimitUnsentBytes keeps the kernel from queueing megabytes for a TCP connection. Writes to a slow
// reader would block for minutes while that queue drains, and would look stalled. The function does
// nothing for other connections.
func LimitUnsentBytes(c net.Conn) {
	if s, ok := socketOf(c); ok {
		s.limitUnsentBytes(maxWriteBytes)
	}
}

// osSocket implements socket with system calls.
type osSocket struct{ raw syscall.RawConn }

func socketOf(c net.Conn) (osSocket, bool) {
	withSocket, ok := c.(syscall.Conn)
	if !ok {
		return osSocket{}, false
	}
	raw, err := withSocket.SyscallConn()
	return osSocket{raw}, err == nil
}

func (s osSocket) limitUnsentBytes(n int) {
	option := map[string]int{"linux": 0x19, "darwin": 0x201}[runtime.GOOS] // TCP_NOTSENT_LOWAT
	if option != 0 {
		s.raw.Control(func(fd uintptr) { syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, option, n) })
	}
}
