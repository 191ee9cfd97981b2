//go:build bench && linux

package arm64bench

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"os"
	"sync"
	"testing"

	"github.com/quic-go/quic-go"
)

// In these workloads, the emulated program sends dataSize bytes over the loopback interface. Its peer
// runs on the real processor, and therefore prefers AES, as a phone or a PC does. The peer answers
// with one byte after it has received everything. It need not report errors, because the sender
// fails without that answer.

// tlsConfig returns the configuration of both ends. Like the configurations of a box, it leaves the
// choice of the cipher to crypto/tls.
func tlsConfig(t *testing.T) *tls.Config {
	public, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	cert, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	must(t, err)
	return &tls.Config{
		Certificates:       []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: private}},
		NextProtos:         []string{"bench"},
		InsecureSkipVerify: true,
	}
}

// inheritedConn returns the socket that the emulated program has inherited.
func inheritedConn(t *testing.T) net.Conn {
	conn, err := net.FileConn(os.NewFile(3, "socket"))
	must(t, err)
	return conn
}

func send(t *testing.T, conn io.ReadWriter) {
	b := make([]byte, 64<<10)
	measure(func() {
		for range dataSize / len(b) {
			_, err := conn.Write(b)
			must(t, err)
		}
		_, err := io.ReadFull(conn, b[:1])
		must(t, err)
	})
}

func receive(conn io.ReadWriter) {
	if _, err := io.CopyN(io.Discard, conn, dataSize); err == nil {
		conn.Write([]byte{0})
	}
}

// runPeer runs fn in the background until the end of the test, and then closes conn.
func runPeer(t *testing.T, conn io.Closer, fn func()) {
	var peer sync.WaitGroup
	peer.Go(fn)
	t.Cleanup(func() {
		conn.Close()
		peer.Wait()
	})
}

func sendTLS(t *testing.T) {
	conn := tls.Server(inheritedConn(t), tlsConfig(t))
	must(t, conn.Handshake())
	send(t, conn)
}

func startTLSClient(t *testing.T) *os.File {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	must(t, err)
	server, err := listener.Accept()
	must(t, err)
	defer server.Close()
	socket, err := server.(*net.TCPConn).File()
	must(t, err)
	config := tlsConfig(t)
	runPeer(t, client, func() { receive(tls.Client(client, config)) })
	return socket
}

// patientConfig keeps the peer waiting while a busy machine starts the emulated program.
var patientConfig = &quic.Config{HandshakeIdleTimeout: workloadTimeout, MaxIdleTimeout: workloadTimeout}

// connectFunc establishes a QUIC connection with the peer, in one of the two roles.
type connectFunc func(ctx context.Context, socket net.PacketConn, peer net.Addr, config *tls.Config) (*quic.Conn, error)

func dialQUIC(ctx context.Context, socket net.PacketConn, peer net.Addr, config *tls.Config) (*quic.Conn, error) {
	return quic.Dial(ctx, socket, peer, config, patientConfig)
}

func acceptQUIC(ctx context.Context, socket net.PacketConn, _ net.Addr, config *tls.Config) (*quic.Conn, error) {
	listener, err := quic.Listen(socket, config, patientConfig)
	if err != nil {
		return nil, err
	}
	return listener.Accept(ctx)
}

// connectedSocket is a connected UDP socket in the form that quic-go needs. It also hides the
// socket's options, not all of which QEMU emulates.
type connectedSocket struct{ net.Conn }

func (s connectedSocket) WriteTo(b []byte, _ net.Addr) (int, error) { return s.Write(b) }

func (s connectedSocket) ReadFrom(b []byte) (int, net.Addr, error) {
	n, err := s.Read(b)
	return n, s.RemoteAddr(), err
}

func sendQUIC(connect connectFunc) func(*testing.T) {
	return func(t *testing.T) {
		socket := connectedSocket{inheritedConn(t)}
		conn, err := connect(t.Context(), socket, socket.RemoteAddr(), tlsConfig(t))
		must(t, err)
		stream, err := conn.OpenStreamSync(t.Context())
		must(t, err)
		send(t, stream)
	}
}

func startQUICPeer(connect connectFunc) func(*testing.T) *os.File {
	return func(t *testing.T) *os.File {
		own, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		must(t, err)
		other, err := net.DialUDP("udp", nil, own.LocalAddr().(*net.UDPAddr))
		must(t, err)
		defer other.Close()
		socket, err := other.File()
		must(t, err)
		config := tlsConfig(t)
		runPeer(t, own, func() {
			conn, err := connect(t.Context(), own, other.LocalAddr(), config)
			if err != nil {
				return
			}
			if stream, err := conn.AcceptStream(t.Context()); err == nil {
				receive(stream)
			}
		})
		return socket
	}
}
