package ingress

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/wire"
)

// Listener gives the visitors that doors brought here, from this box's own and from
// others. The address of each connection is the client's.
type Listener struct {
	// IsLocalOnly says that visitors of a name are taken from this box's own door alone, which has tried
	// the others then; nil: of none. Like Sent, it is set before the first one comes.
	IsLocalOnly func(hostName string) bool
	// OnSent hears of all bytes that go to clients; nil: nobody does.
	OnSent func(to netip.Addr, n int)

	canServe    func(hostName string, acme bool) bool
	acceptQueue chan net.Conn

	closeOnce sync.Once
	closed    chan struct{}
}

var _ net.Listener = (*Listener)(nil)

// acceptQueueSize is how many visitors may wait to be accepted.
const acceptQueueSize = 64

// NewListener returns a Listener. ready says whether this box serves a name now; acme:
// for an authority that looks whether we hold it.
func NewListener(canServe func(hostName string, acme bool) bool) *Listener {
	return &Listener{canServe: canServe, acceptQueue: make(chan net.Conn, acceptQueueSize), closed: make(chan struct{})}
}

// Accept waits for the next visitor.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.acceptQueue:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close ends Accept; connections that were accepted stay.
func (l *Listener) Close() error {
	l.closeOnce.Do(func() { close(l.closed) })
	return nil
}

// Addr is no address of the network.
func (l *Listener) Addr() net.Addr { return virtualAddr("visitors") }

type virtualAddr string

func (n virtualAddr) Network() string { return "redhen" }
func (n virtualAddr) String() string  { return string(n) }

// serveLocal hands a client over when this box serves it, and returns when it has left.
func (l *Listener) serveLocal(ctx context.Context, c net.Conn, from netip.AddrPort, h clientHello) bool {
	if !l.canServe(h.serverName, h.isACMEChallenge()) {
		return false
	}
	return l.deliver(ctx, newClientConn(c, from))
}

// deliver hands a visitor over and waits until it has left; false: nobody takes it.
func (l *Listener) deliver(ctx context.Context, v *clientConn) bool {
	v.onSent = l.OnSent
	select {
	case l.acceptQueue <- v:
	case <-l.closed:
		return false
	default: // the box has no time: another one may
		return false
	}
	select {
	case <-v.closed:
	case <-ctx.Done():
		v.Close()
	case <-l.closed:
		<-v.closeAfterGrace()
	}
	return true
}

// HandleStream serves a stream that another box's door or a relay opened.
func (l *Listener) HandleStream(ctx context.Context, _ ident.BoxID, s p2p.Stream) {
	s.SetDeadline(time.Now().Add(forwardTimeout))
	var p forwardHeader
	if err := wire.Read(s, maxForwardHeaderSize, &p); err != nil {
		s.Reset()
		return
	}
	from, err := netip.ParseAddrPort(p.ClientAddr)
	hostName := normalizeHostName(p.ServerName)
	if err != nil || !l.canServe(hostName, p.IsACMEChallenge) || !p.IsACMEChallenge && l.IsLocalOnly != nil && l.IsLocalOnly(hostName) || len(l.acceptQueue) == cap(l.acceptQueue) {
		wire.Write(s, acceptReply{}) // whoever asked goes elsewhere either way
		return
	}
	if err := wire.Write(s, acceptReply{OK: true}); err != nil {
		s.Reset()
		return
	}
	s.SetDeadline(time.Time{})
	if !l.deliver(ctx, newClientConn(streamConn{s}, from)) {
		s.Reset()
	}
}

// streamConn is a stream with the addresses of a connection.
type streamConn struct{ p2p.Stream }

func (streamConn) LocalAddr() net.Addr  { return virtualAddr("visitors") }
func (streamConn) RemoteAddr() net.Addr { return virtualAddr("visitors") }

// clientConn is a connection with the client's address, that tells when it was closed.
type clientConn struct {
	net.Conn
	clientAddr netip.AddrPort
	onSent     func(to netip.Addr, n int) // may be nil
	closeOnce  sync.Once
	closed     chan struct{}
}

func newClientConn(c net.Conn, from netip.AddrPort) *clientConn {
	return &clientConn{Conn: c, clientAddr: from, closed: make(chan struct{})}
}

// RemoteAddr is the client's, also behind another box.
func (v *clientConn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(v.clientAddr) }

func (v *clientConn) Write(b []byte) (int, error) {
	n, err := v.Conn.Write(b)
	if v.onSent != nil {
		v.onSent(v.clientAddr.Addr(), n)
	}
	return n, err
}

func (v *clientConn) Close() error {
	v.closeOnce.Do(func() { close(v.closed) })
	return v.Conn.Close()
}

// closeAfterGrace is closed when the visitor has left, or has had time to.
func (v *clientConn) closeAfterGrace() <-chan struct{} {
	done := make(chan struct{})
	go func() { // ends with its own patience
		defer close(done)
		select {
		case <-v.closed:
		case <-time.After(shutdownGracePeriod):
			v.Close()
		}
	}()
	return done
}

// shutdownGracePeriod is how long a visitor may stay when the doors close.
const shutdownGracePeriod = 10 * time.Second

// newReplayConn is a connection that begins with what was read from it before.
func newReplayConn(c net.Conn, read []byte) net.Conn {
	return &replayConn{Conn: c, r: io.MultiReader(bytes.NewReader(read), c)}
}

type replayConn struct {
	net.Conn
	r io.Reader
}

func (r *replayConn) Read(b []byte) (int, error) { return r.r.Read(b) }

// IsForwarded reports whether a connection, or the one below its TLS, came through the door of
// another box or a relay.
func IsForwarded(c net.Conn) bool {
	_, ok := c.LocalAddr().(virtualAddr)
	return ok
}
