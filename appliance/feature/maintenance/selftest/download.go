package selftest

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// handshakeTimeout is far longer than the slowest board needs for a TLS handshake with itself.
const handshakeTimeout = 30 * time.Second

// errConnection means that the box could not send data to itself. The disk is not at fault.
var errConnection = errors.New("the loopback connection failed")

// downloadResult is the speed of a download, and the TLS cipher suite that it used.
type downloadResult struct {
	throughput
	cipher string
}

// download sends up to limit blocks of file over a TLS connection from the box to itself. The time
// includes the decryption, which another core can do in parallel.
func (t *Tester) download(ctx context.Context, file *checkedFile, limit int) (downloadResult, error) {
	config, err := newServerConfig()
	if err != nil {
		return downloadResult{}, errConnection
	}
	client, server, err := t.cfg.ConnectToSelf()
	if err != nil {
		return downloadResult{}, errConnection
	}
	var receiver sync.WaitGroup
	defer receiver.Wait()
	defer server.Close()
	defer client.Close()
	receiver.Go(func() {
		defer client.Close() // makes the sender fail if the receiver does
		// The data is random and the receiver discards it, so the server needs no authentication.
		io.Copy(io.Discard, tls.Client(client, &tls.Config{InsecureSkipVerify: true}))
	})
	return sendBlocks(ctx, tls.Server(server, config), file, limit)
}

// sendBlocks times the sending of up to limit blocks, without the handshake.
func sendBlocks(ctx context.Context, conn *tls.Conn, file *checkedFile, limit int) (downloadResult, error) {
	handshakeCtx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if conn.HandshakeContext(handshakeCtx) != nil {
		return downloadResult{}, errConnection
	}
	buf := make([]byte, blockSize)
	speed, err := timeBlocks(ctx, limit, func(i int) error {
		if err := file.read(buf, i); err != nil {
			return err
		}
		if _, err := conn.Write(buf); err != nil {
			return errConnection
		}
		return nil
	})
	return downloadResult{speed, tls.CipherSuiteName(conn.ConnectionState().CipherSuite)}, err
}

// newServerConfig returns a TLS configuration with a new self-signed certificate.
func newServerConfig() (*tls.Config, error) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return nil, err
	}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: private}}}, nil
}

// ConnectOverLoopback returns both ends of a new TCP connection on the loopback interface.
func ConnectOverLoopback() (client, server net.Conn, err error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, err
	}
	defer listener.Close()
	client, err = net.DialTimeout("tcp", listener.Addr().String(), handshakeTimeout)
	if err != nil {
		return nil, nil, err
	}
	server, err = listener.Accept()
	if err != nil {
		return nil, nil, errors.Join(err, client.Close())
	}
	return client, server, nil
}

// ConnectInMemory returns both ends of a connection that also works in simulated time.
func ConnectInMemory() (client, server net.Conn, err error) {
	client, server = net.Pipe()
	return client, server, nil
}
