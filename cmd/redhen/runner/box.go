package runner

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/tunnel"
)

const (
	dialTimeout = 5 * time.Second
	// lingerTimeout is how long a response may continue after the client has closed its side.
	lingerTimeout = 5 * time.Second
)

// boxClient maintains the tunnel to the box.
type boxClient struct {
	cfg         Config
	conn        atomic.Pointer[tunnel.Conn] // nil before the first connection
	dialProgram func(context.Context) (net.Conn, error)
}

// call sends a request to the box, and connects first if necessary. Calls must not overlap.
func (b *boxClient) call(req lease.Request) (tunnel.Reply, error) {
	if conn := b.conn.Load(); conn != nil && !conn.IsClosed() {
		return conn.Call(req)
	}
	// A transport with its own dialer uses HTTP/1.1, which the upgrade requires.
	transport := &http.Transport{DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext, DisableKeepAlives: true}
	conn, err := tunnel.Dial(context.Background(), transport, b.cfg.BoxURL, b.cfg.Box, tunnel.Credentials{Service: b.cfg.Service, Token: b.cfg.Token})
	if err != nil {
		return tunnel.Reply{}, err
	}
	b.conn.Store(conn)
	go forwardConnections(conn, b.dialProgram) // returns when the tunnel closes
	return conn.Call(req)
}

func (b *boxClient) openStream(ctx context.Context) (net.Conn, error) {
	if conn := b.conn.Load(); conn != nil {
		return conn.Open(ctx)
	}
	return nil, errors.New("not connected to the box")
}

func (b *boxClient) close() {
	if conn := b.conn.Load(); conn != nil {
		conn.Close()
	}
}

// forwardConnections connects each client of l to a new connection from dial, until l is closed.
func forwardConnections(l net.Listener, dial func(context.Context) (net.Conn, error)) {
	for {
		client, err := l.Accept()
		if err != nil {
			return
		}
		go func() { // returns when either side closes
			defer client.Close()
			ctx, cancel := context.WithTimeout(context.Background(), dialTimeout)
			defer cancel()
			if server, err := dial(ctx); err == nil {
				copyBothWays(client, server)
			}
		}()
	}
}

// copyBothWays copies until the server has finished, and then closes server. Errors need no
// handling, because both HTTP peers see the connection end.
func copyBothWays(client, server net.Conn) {
	go func() { // returns at the latest when the caller closes client
		io.Copy(server, client)
		if s, ok := server.(interface{ CloseWrite() error }); ok {
			s.CloseWrite()
		}
		server.SetDeadline(time.Now().Add(lingerTimeout))
		client.SetDeadline(time.Now().Add(lingerTimeout))
	}()
	io.Copy(client, server)
	if stream, ok := server.(interface{ Reset() error }); ok {
		stream.Reset() // closing a yamux stream would not unblock a box that is still writing to it
	}
	server.Close()
}
