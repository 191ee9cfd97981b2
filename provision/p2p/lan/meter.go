package lan

import (
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
)

// A provider bills the headers of packets too, so a [Meter] adds an estimate of them.
const (
	packetHeaderBytes  = 48 // IPv6 and UDP; IPv4 and TCP take about as much
	packetPayloadBytes = 1400
)

// Meter counts the bytes that this machine exchanges with addresses outside its house. The zero
// value is ready to use. It is safe for concurrent use.
type Meter struct {
	bytes      atomic.Int64
	interfaces atomic.Pointer[Interfaces]
}

// SetInterfaces tells the meter which networks are part of the house. Until the first call, all
// private addresses are.
func (m *Meter) SetInterfaces(cs Interfaces) { m.interfaces.Store(&cs) }

// Add counts n bytes of payload that were sent to or received from remote.
func (m *Meter) Add(remote netip.Addr, n int) {
	var home Interfaces
	if cs := m.interfaces.Load(); cs != nil {
		home = *cs
	}
	if n > 0 && remote.IsValid() && !home.IsHomeAddr(remote.Unmap()) {
		m.bytes.Add(int64(n + (n+packetPayloadBytes-1)/packetPayloadBytes*packetHeaderBytes))
	}
}

// AddAt is like [Meter.Add] for the address of a UDP or TCP socket.
func (m *Meter) AddAt(remote net.Addr, n int) {
	if a, ok := remote.(interface{ AddrPort() netip.AddrPort }); ok {
		m.Add(a.AddrPort().Addr(), n)
	}
}

// Take returns the bytes that were counted since the last call.
func (m *Meter) Take() int64 { return m.bytes.Swap(0) }

// Listener returns a listener that counts the traffic of the connections that l accepts.
func (m *Meter) Listener(l net.Listener) net.Listener { return meteredListener{l, m} }

type meteredListener struct {
	net.Listener
	meter *Meter
}

// Accept implements [net.Listener].
func (l meteredListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return meteredConn{c, l.meter}, nil
}

// meteredConn counts the traffic of a connection. It hides the ReadFrom and WriteTo methods of a TCP
// connection, which would bypass the count.
type meteredConn struct {
	net.Conn
	meter *Meter
}

// Read implements [net.Conn].
func (c meteredConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.meter.AddAt(c.RemoteAddr(), n)
	return n, err
}

// Write implements [net.Conn].
func (c meteredConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.meter.AddAt(c.RemoteAddr(), n)
	return n, err
}

// CloseWrite closes the sending direction, or the whole connection if it is not TCP.
func (c meteredConn) CloseWrite() error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return c.Close()
}

// SetLinger is like [net.TCPConn.SetLinger].
func (c meteredConn) SetLinger(seconds int) error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.SetLinger(seconds)
	}
	return errors.ErrUnsupported
}
