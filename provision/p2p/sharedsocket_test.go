package p2p

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/mainline"
	"redhen/provision/p2p/mainline/krpc"
)

func listenOnLoopback(t testing.TB) *net.UDPConn {
	t.Helper()
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func TestHost_SharesListeningSocketWithMainlineClient(t *testing.T) {
	h, err := New(Config{Key: newTestKey(t), ListenIP: netip.MustParseAddr("127.0.0.1")})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	node := listenOnLoopback(t)
	h.mainline.SetBootstrapHosts([]string{node.LocalAddr().String()})
	begun := time.Now()
	go func() {
		for buf := make([]byte, 1500); ; {
			n, from, err := node.ReadFromUDPAddrPort(buf)
			if err != nil {
				return
			}
			if int(from.Port()) == h.Port() {
				reply := krpc.Message{Type: krpc.TypeResponse, Transaction: krpc.Parse(buf[:n]).Transaction}
				node.WriteToUDPAddrPort(reply.Encode(), from)
			}
		}
	}()
	// The bootstrap host lists no nodes, so the call fails. It does so early only if it gets the reply.
	if h.mainline.Probe(t.Context()); time.Since(begun) > 3*time.Second {
		t.Error("the client did not receive the reply to the listening port")
	}
}

// quicPair is a QUIC connection between two sockets, whose receiver discards all data.
type quicPair struct{ sender *quic.Conn }

func newQUICPair(t testing.TB, a, b net.PacketConn) quicPair {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(nil)
	cert, err := x509.CreateCertificate(nil, nonExpiringCertTemplate(), nonExpiringCertTemplate(), public, private)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: private}}, NextProtos: []string{"test"}, InsecureSkipVerify: true}
	listener, err := quic.Listen(b, config, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		conn, err := listener.Accept(t.Context())
		for err == nil {
			var s *quic.Stream
			if s, err = conn.AcceptStream(t.Context()); err == nil {
				io.Copy(io.Discard, s)
				s.Close()
			}
		}
	}()
	sender, err := quic.Dial(t.Context(), a, b.LocalAddr(), config, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { sender.CloseWithError(0, "") })
	return quicPair{sender}
}

// transfer sends data and waits until the receiver has read it.
func (p quicPair) transfer(t testing.TB, data []byte) {
	t.Helper()
	s, err := p.sender.OpenStreamSync(t.Context())
	if err == nil {
		_, err = s.Write(data)
		s.Close()
	}
	if err == nil {
		_, err = io.ReadAll(s)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func newSharedSocket(t testing.TB) net.PacketConn {
	return shareSocket(listenOnLoopback(t), mainline.NewClient(mainline.Config{}), new(lan.Meter))
}

func TestSharedSocket_KeepsQUICOptimisationsAmidDHTMessages(t *testing.T) {
	a, b, stranger := newSharedSocket(t), newSharedSocket(t), listenOnLoopback(t)
	if _, ok := a.(quic.OOBCapablePacketConn); !ok {
		t.Error("quic-go would not use batched reads, segmentation offload or ECN")
	}
	pair := newQUICPair(t, a, b)
	message := (&krpc.Message{Type: krpc.TypeQuery, Method: krpc.MethodPing}).Encode()
	for range 200 {
		stranger.WriteTo(message, a.LocalAddr())
		stranger.WriteTo(message, b.LocalAddr())
		pair.transfer(t, make([]byte, 8<<10))
	}
	if lost := pair.sender.ConnectionStats().PacketsLost; lost > 20 {
		t.Errorf("%d QUIC packets were lost", lost)
	}
}

// The benchmark alternates between plain and shared sockets, and reports the ratio of CPU times.
func BenchmarkSharedSocket_BulkTransfer(b *testing.B) {
	pairs := [2]quicPair{newQUICPair(b, listenOnLoopback(b), listenOnLoopback(b)), newQUICPair(b, newSharedSocket(b), newSharedSocket(b))}
	cpuTime := func() int64 {
		var usage syscall.Rusage
		syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
		return usage.Utime.Nano() + usage.Stime.Nano()
	}
	data := make([]byte, 8<<20)
	b.SetBytes(2 * int64(len(data)))
	var used [2]int64
	for b.Loop() {
		for i, pair := range pairs {
			before := cpuTime()
			pair.transfer(b, data)
			used[i] += cpuTime() - before
		}
	}
	b.ReportMetric(float64(used[1])/float64(used[0]), "shared-cpu/plain-cpu")
}
