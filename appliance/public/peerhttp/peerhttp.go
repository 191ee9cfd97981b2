// Package peerhttp carries HTTP requests between the boxes of a circle.
//
// Each request is HTTP/1.1 on a peer-to-peer stream of its own, so streaming bodies and protocol
// upgrades such as WebSocket work. An endpoint is the name under which a box offers one handler.
package peerhttp

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
)

const (
	protocolPrefix    = "/redhen/http/1/" // followed by the endpoint
	maxHeaderBytes    = 64 << 10
	readHeaderTimeout = 15 * time.Second
)

// Transport returns a round tripper that sends every request to an endpoint of another box. The URL
// of a request must have the scheme http and may have any host. A request fails immediately if the
// box is not connected.
func Transport(host *p2p.Host, to ident.BoxID, endpoint string) http.RoundTripper {
	return &http.Transport{
		DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: maxHeaderBytes,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			s, err := host.Open(ctx, to, protocolPrefix+endpoint)
			if err != nil {
				return nil, err
			}
			return streamConn{s, to}, nil
		},
	}
}

// Handle serves the requests that members of the circle send to an endpoint of this box. The
// RemoteAddr of a request is the ID of the sending box.
func Handle(host *p2p.Host, endpoint string, h http.Handler) {
	host.Handle(protocolPrefix+endpoint, p2p.AllowMembers, func(ctx context.Context, from ident.BoxID, s p2p.Stream) {
		defer context.AfterFunc(ctx, func() { s.Reset() })()
		open, markClosed := context.WithCancel(context.Background())
		defer markClosed()
		server := &http.Server{
			Handler: h, ReadHeaderTimeout: readHeaderTimeout, IdleTimeout: readHeaderTimeout, MaxHeaderBytes: maxHeaderBytes,
			BaseContext: func(net.Listener) context.Context { return ctx },
			ErrorLog:    slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug),
		}
		_ = server.Serve(&singleListener{serverConn{streamConn{s, from}, markClosed}}) // fails at the second Accept
		<-open.Done()
	})
}

// streamConn adapts a stream to net.Conn.
type streamConn struct {
	p2p.Stream
	peer ident.BoxID
}

func (c streamConn) LocalAddr() net.Addr  { return boxAddr("") }
func (c streamConn) RemoteAddr() net.Addr { return boxAddr(c.peer) }

// Close interrupts a blocked write, as net.Conn requires, and closes the stream.
func (c streamConn) Close() error {
	c.SetDeadline(time.Now())
	return c.Stream.Close()
}

// serverConn reports when the HTTP server, or a handler that hijacked the connection, closes it.
type serverConn struct {
	streamConn
	onClose func()
}

func (c serverConn) Close() error {
	defer c.onClose()
	return c.streamConn.Close()
}

type boxAddr ident.BoxID

func (boxAddr) Network() string  { return "p2p" }
func (a boxAddr) String() string { return string(a) }

// singleListener is a listener that accepts one existing connection.
type singleListener struct{ conn net.Conn }

func (l *singleListener) Accept() (conn net.Conn, err error) {
	if conn, l.conn = l.conn, nil; conn == nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (*singleListener) Close() error   { return nil }
func (*singleListener) Addr() net.Addr { return boxAddr("") }

// AskAll calls ask at once for the box self and for every other member that host knows. It returns
// the answers of the calls that succeed, beginning with that of self.
func AskAll[T any](host *p2p.Host, self ident.BoxID, ask func(ident.BoxID) (T, error)) (list []T) {
	boxes := []ident.BoxID{self}
	for _, link := range host.LinkStatuses() {
		boxes = append(boxes, link.Box)
	}
	answers, errs := make([]T, len(boxes)), make([]error, len(boxes))
	var calls sync.WaitGroup
	for i, box := range boxes {
		calls.Go(func() { answers[i], errs[i] = ask(box) })
	}
	calls.Wait()
	for i, answer := range answers {
		if errs[i] == nil {
			list = append(list, answer)
		}
	}
	return list
}
