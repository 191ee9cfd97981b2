package lan

import (
	"io"
	"net"
	"testing"
)

// pipeListener accepts one end of a pipe, with a given remote address.
type pipeListener struct {
	net.Listener
	conn net.Conn
}

func (l pipeListener) Accept() (net.Conn, error) { return l.conn, nil }

type connFrom struct {
	net.Conn
	ip string
}

func (c connFrom) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.ip)} }

func TestMeter_CountsOnlyConnectionsFromOutside(t *testing.T) {
	for ip, want := range map[string]int64{"203.0.113.9": 2 * (5 + packetHeaderBytes), "192.168.1.7": 0, "::1": 0} {
		var m Meter
		server, client := net.Pipe()
		go io.Copy(client, client)
		c, _ := m.Listener(pipeListener{conn: connFrom{server, ip}}).Accept()
		c.Write([]byte("hello"))
		c.Read(make([]byte, 5))
		c.Close()
		if got := m.Take(); got != want || m.Take() != 0 {
			t.Errorf("%s: counted %d bytes, want %d", ip, got, want)
		}
	}
}
