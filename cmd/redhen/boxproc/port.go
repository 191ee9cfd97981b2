package boxproc

import (
	"errors"
	"math/rand/v2"
	"net"
	"syscall"
)

// FreePort returns a port of 127.0.0.1 that is free for TCP and UDP. While this process lives, it is given
// to no other caller, in any process, and to no passing connection: a box that ended finds its port free.
func FreePort() (int, error) {
	const from, to = 10_000, 32_768
	for range 100 {
		port := from + rand.IntN(to-from)
		u, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
		if err != nil {
			continue
		}
		u.Close()
		if reservePort(port) == nil {
			return port, nil
		}
	}
	return 0, errors.New("find a free port: none is free for both TCP and UDP")
}

// reservePort binds a socket that never listens and is never closed. It does so alone, and then lets in who
// binds with SO_REUSEADDR, as servers do (socket(7)).
func reservePort(port int) error {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	if err = syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}); err == nil {
		err = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	}
	if err != nil {
		syscall.Close(fd)
	}
	return err
}
