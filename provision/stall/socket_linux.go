package stall

import (
	"syscall"
	"unsafe"
)

// tcpInfo is the beginning of struct tcp_info in linux/tcp.h. [syscall.TCPInfo] ends before the
// field that is needed here.
type tcpInfo struct {
	_          syscall.TCPInfo
	_, _       uint64 // pacing rates
	bytesAcked uint64
}

func (s osSocket) ackedBytes() uint64 {
	var info tcpInfo // stays zero if a call fails
	size := uint32(unsafe.Sizeof(info))
	s.raw.Control(func(fd uintptr) {
		syscall.Syscall6(syscall.SYS_GETSOCKOPT, fd, syscall.IPPROTO_TCP, syscall.TCP_INFO,
			uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	})
	return info.bytesAcked
}
