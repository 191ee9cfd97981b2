package p2ptest

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// udpSocket is a simulated UDP socket on a machine.
type udpSocket struct {
	machine      *Machine
	localAddr    netip.AddrPort
	receiveQueue chan udpPacket
	done         chan struct{}
	closeOnce    func()

	mu              sync.Mutex
	readDeadline    time.Time
	deadlineChanged chan struct{} // closed when the deadline changes
}

var _ net.PacketConn = (*udpSocket)(nil)

// listenPacket is listenUDP with the signature that libp2p expects.
func (m *Machine) listenPacket(_ string, addr *net.UDPAddr) (net.PacketConn, error) {
	return m.listenUDP(uint16(addr.Port))
}

// listenUDP opens a UDP socket on the machine. Port 0 selects a free port.
func (m *Machine) listenUDP(port uint16) (*udpSocket, error) {
	var sockets map[netip.AddrPort]*udpSocket
	var mu *sync.Mutex
	if m.router != nil {
		sockets, mu = m.router.lanSockets, &m.router.mu
	} else {
		sockets, mu = m.net.publicSockets, &m.net.mu
	}
	mu.Lock()
	defer mu.Unlock()
	if port == 0 {
		for port = 50000; sockets[netip.AddrPortFrom(m.addr, port)] != nil; port++ {
		}
	}
	local := netip.AddrPortFrom(m.addr, port)
	if sockets[local] != nil {
		return nil, syscall.EADDRINUSE
	}
	k := &udpSocket{
		machine: m, localAddr: local,
		receiveQueue: make(chan udpPacket, 4096), done: make(chan struct{}), deadlineChanged: make(chan struct{}),
	}
	k.closeOnce = sync.OnceFunc(func() {
		close(k.done)
		mu.Lock()
		delete(sockets, local)
		mu.Unlock()
	})
	sockets[local] = k
	return k, nil
}

func (s *udpSocket) receive(p udpPacket) {
	if s.machine.unplugged.Load() {
		return
	}
	s.machine.countMainlineBytes(p.src, p)
	select {
	case s.receiveQueue <- p:
	default: // the receive buffer is full, so drop the packet
	}
}

// WriteTo sends a datagram within the home network, to the router, or directly to the internet.
func (s *udpSocket) WriteTo(b []byte, to net.Addr) (int, error) {
	select {
	case <-s.done:
		return 0, net.ErrClosed
	default:
	}
	if s.machine.unplugged.Load() {
		return len(b), nil
	}
	dst := to.(*net.UDPAddr).AddrPort()
	p := udpPacket{s.localAddr, netip.AddrPortFrom(dst.Addr().Unmap(), dst.Port()), slices.Clone(b)}
	s.machine.countSentBytes(p)
	r := s.machine.router
	switch {
	case r == nil:
		s.machine.net.routePacket(p)
	case p.dst.Addr().IsPrivate():
		r.mu.Lock()
		neighbour := r.lanSockets[p.dst]
		r.mu.Unlock()
		if neighbour != nil {
			neighbour.receive(p)
		}
	default:
		r.routeOutbound(p)
	}
	return len(b), nil
}

// ReadFrom waits for the next datagram.
func (s *udpSocket) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		s.mu.Lock()
		deadline, deadlineChanged := s.readDeadline, s.deadlineChanged
		s.mu.Unlock()
		var timeout <-chan time.Time
		if !deadline.IsZero() {
			t := time.NewTimer(time.Until(deadline))
			defer t.Stop()
			timeout = t.C
		}
		select {
		case p := <-s.receiveQueue:
			return copy(b, p.body), net.UDPAddrFromAddrPort(p.src), nil
		case <-s.done:
			return 0, nil, net.ErrClosed
		case <-timeout:
			return 0, nil, os.ErrDeadlineExceeded
		case <-deadlineChanged:
		}
	}
}

// SetReadDeadline sets the deadline for ReadFrom.
func (s *udpSocket) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readDeadline = t
	close(s.deadlineChanged)
	s.deadlineChanged = make(chan struct{})
	return nil
}

// SetDeadline sets the deadline for ReadFrom. WriteTo never blocks.
func (s *udpSocket) SetDeadline(t time.Time) error { return s.SetReadDeadline(t) }

// SetWriteDeadline does nothing, because WriteTo never blocks.
func (s *udpSocket) SetWriteDeadline(time.Time) error { return nil }

// SetReadBuffer does nothing. It exists so that quic-go does not log a warning.
func (s *udpSocket) SetReadBuffer(int) error { return nil }

// SetWriteBuffer does nothing. It exists so that quic-go does not log a warning.
func (s *udpSocket) SetWriteBuffer(int) error { return nil }

// LocalAddr returns the address of the socket on its machine.
func (s *udpSocket) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(s.localAddr) }

// Close closes the socket.
func (s *udpSocket) Close() error {
	s.closeOnce()
	return nil
}
