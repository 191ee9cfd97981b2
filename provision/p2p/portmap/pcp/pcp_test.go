package pcp

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"
)

// fakeRouter is a PCP server that listens on an address of this machine.
type fakeRouter struct {
	conn           *net.UDPConn
	respond        func(mapMessage) mapMessage // computes the response to a request
	requestsToDrop atomic.Int32                // number of initial requests to drop
	requestCount   atomic.Int32
	port           uint16 // 0 picks a free port
	decoyPacket    []byte // a packet sent before every response
}

// start starts the server, which stops when the test ends.
func (r *fakeRouter) start(t testing.TB, ip string) *fakeRouter {
	t.Helper()
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(ip), r.port)))
	if err != nil {
		t.Skipf("no %s on this machine: %v", ip, err)
	}
	r.conn = conn
	done := make(chan struct{})
	go func() { r.serve(); close(done) }()
	t.Cleanup(func() { conn.Close(); <-done })
	return r
}

func (r *fakeRouter) addr() netip.AddrPort { return r.conn.LocalAddr().(*net.UDPAddr).AddrPort() }

func (r *fakeRouter) serve() {
	buf := make([]byte, maxMessageSize)
	for {
		n, from, err := r.conn.ReadFromUDPAddrPort(buf)
		if err != nil {
			return
		}
		r.requestCount.Add(1)
		if r.requestsToDrop.Add(-1) >= 0 || r.respond == nil {
			continue
		}
		m, ok := decodeRequest(buf[:n])
		if !ok {
			continue
		}
		if m.clientAddr != from.Addr().Unmap() {
			m.resultCode = 12 // ADDRESS_MISMATCH, RFC 6887, 11.3
		} else {
			m = r.respond(m)
		}
		if r.decoyPacket != nil {
			r.conn.WriteToUDPAddrPort(r.decoyPacket, from)
		}
		r.conn.WriteToUDPAddrPort(m.encodeResponse(), from)
	}
}

// decodeRequest decodes a request according to the figures in RFC 6887, 7.1 and 11.1, independently
// of the code under test.
func decodeRequest(b []byte) (m mapMessage, ok bool) {
	if len(b) != 60 || b[0] != 2 || b[1] != 1 || b[2] != 0 || b[3] != 0 {
		return m, false
	}
	m.lifetime = time.Duration(binary.BigEndian.Uint32(b[4:8])) * time.Second
	m.clientAddr = netip.AddrFrom16([16]byte(b[8:24])).Unmap()
	copy(m.nonce[:], b[24:36])
	m.protocol, m.internalPort = b[36], binary.BigEndian.Uint16(b[40:42])
	m.externalAddr = netip.AddrPortFrom(netip.AddrFrom16([16]byte(b[44:60])).Unmap(), binary.BigEndian.Uint16(b[42:44]))
	return m, true
}

func grantMappingAt(ip string) func(mapMessage) mapMessage {
	return func(m mapMessage) mapMessage {
		m.externalAddr = netip.AddrPortFrom(netip.MustParseAddr(ip), m.externalAddr.Port()+1)
		return m
	}
}

// TestMap_ReportsExternalAddress checks that the client reports the external address for
// both protocols, even if the first request is lost. It must ignore responses that are meant for
// another client.
func TestMap_ReportsExternalAddress(t *testing.T) {
	for ip, externalIP := range map[string]string{"127.0.0.1": "8.0.0.9", "::1": "2600::5"} {
		t.Run(ip, func(t *testing.T) {
			other := mapMessage{protocol: ProtocolUDP, internalPort: 4717, externalAddr: netip.MustParseAddrPort("9.9.9.9:9")}
			g := &fakeRouter{respond: grantMappingAt(externalIP), decoyPacket: other.encodeResponse()} // the decoy has a different nonce
			g.requestsToDrop.Store(1)
			g.start(t, ip)
			for _, protocol := range []uint8{ProtocolUDP, ProtocolTCP} {
				got, _, err := g.request(t, protocol, time.Hour)
				want := netip.AddrPortFrom(netip.MustParseAddr(externalIP), 31001)
				if err != nil || got != want {
					t.Errorf("protocol %d: got %v, %v; want %v", protocol, got, err, want)
				}
			}
			if n := g.requestCount.Load(); n < 3 { // a slow response causes extra requests
				t.Errorf("%d requests, want 3", n)
			}
		})
	}
}

// request asks the router to map the external port 31000 to port 4717.
func (r *fakeRouter) request(t *testing.T, protocol uint8, lifetime time.Duration) (netip.AddrPort, time.Duration, error) {
	return mapAt(t.Context(), r.addr(), r.addr().Addr(), Request{[12]byte{1}, protocol, 4717, 31000}, lifetime)
}

// A deletion must not suggest an external port (RFC 6887, 15.1).
func TestMap_DeletesWithoutExternalPort(t *testing.T) {
	g := (&fakeRouter{respond: func(m mapMessage) mapMessage { return m }}).start(t, "127.0.0.1")
	if echoed, lifetime, err := g.request(t, ProtocolUDP, 0); err != nil || lifetime != 0 || echoed.Port() != 0 {
		t.Errorf("got %v, %v, %v", echoed, lifetime, err)
	}
}

func TestMap_ReturnsRefusal(t *testing.T) {
	g := (&fakeRouter{respond: func(m mapMessage) mapMessage { m.resultCode = 2; return m }}).start(t, "127.0.0.1")
	var r ResultCode
	if _, _, err := g.request(t, ProtocolUDP, time.Hour); !errors.As(err, &r) || r.String() != "not authorized" {
		t.Errorf("got %v", err)
	}
}

func TestRoundTrip_GivesUpOnSilentRouter(t *testing.T) {
	g := (&fakeRouter{}).start(t, "127.0.0.1")
	if _, _, err := g.request(t, ProtocolUDP, time.Hour); !errors.Is(err, ErrNoResponse) {
		t.Errorf("got %v", err)
	}
	for begun := time.Now(); g.requestCount.Load() < maxRequestAttempts && time.Since(begun) < time.Minute; time.Sleep(time.Millisecond) { // the last request may still be in transit
	}
	if n := g.requestCount.Load(); n != maxRequestAttempts {
		t.Errorf("%d requests, want %d", n, maxRequestAttempts)
	}
}

// TestEncodeRequest_MatchesRFCLayout checks the encoding of a request against the layout in RFC
// 6887.
func TestEncodeRequest_MatchesRFCLayout(t *testing.T) {
	b := mapMessage{lifetime: 2 * time.Hour, clientAddr: netip.MustParseAddr("192.168.1.2"), protocol: ProtocolTCP, internalPort: 4717,
		externalAddr: netip.MustParseAddrPort("0.0.0.0:4717"), nonce: [12]byte{1, 2, 3}}.encodeRequest()
	want := "\x02\x01\x00\x00\x00\x00\x1c\x20" + "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\xff\xff\xc0\xa8\x01\x02" +
		"\x01\x02\x03\x00\x00\x00\x00\x00\x00\x00\x00\x00" + "\x06\x00\x00\x00\x12\x6d\x12\x6d" +
		"\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\xff\xff\x00\x00\x00\x00"
	if string(b) != want {
		t.Errorf("got  %x\nwant %x", b, want)
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add(mapMessage{protocol: ProtocolUDP, internalPort: 1, externalAddr: netip.MustParseAddrPort("1.2.3.4:5")}.encodeResponse())
	f.Add([]byte("\x00\x81\x00\x01\x00\x00\x00\x00")) // the reply of a router that supports only NAT-PMP
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := decodeResponse(b)
		if err == nil && len(b) == mapMessageSize && m.externalAddr.Addr().Is4() {
			if again, err := decodeResponse(m.encodeResponse()); err != nil || again != m {
				t.Fatalf("got %+v, want %+v", again, m)
			}
		}
	})
}

// encodeResponse encodes m as a MAP response (RFC 6887, 7.2 and 11.1).
func (m mapMessage) encodeResponse() []byte {
	b := make([]byte, mapMessageSize)
	b[0], b[1], b[3] = pcpVersion, opcodeMap|responseBit, byte(m.resultCode)
	binary.BigEndian.PutUint32(b[4:], uint32(m.lifetime/time.Second))
	binary.BigEndian.PutUint32(b[8:], m.epochSeconds)
	m.encodePayload(b)
	return b
}
