package p2p

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/quic-go/quic-go"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
)

const (
	// extraConnALPN distinguishes extra connections from libp2p's own in the TLS handshake.
	extraConnALPN = "redhen-extra/1"

	// These limits apply separately to inbound and outbound connections. A connection buffers at
	// most 768 KiB of received data, which is quic-go's initial flow control window.
	maxExtraConns          = 68
	maxExtraConnsPerMember = 34
)

var errTooManyExtraConns = errors.New("too many extra connections")

// extraConns manages the QUIC connections that the host has to members in addition to their links.
// They share the UDP socket of the links, but libp2p does not know about them.
type extraConns struct {
	manager   *quicreuse.ConnManager
	identity  *libp2ptls.Identity
	listeners []quicreuse.Listener

	mu      sync.Mutex // guards the fields below
	open    map[*quic.Conn]extraConnInfo
	handler func(ident.BoxID, *quic.Conn)
	closed  bool
}

type extraConnInfo struct {
	box       ident.BoxID
	direction network.Direction
}

// Supports reports whether a box has announced that it handles the protocol.
func (h *Host) Supports(box ident.BoxID, proto string) bool {
	found, err := h.libp2pHost.Peerstore().FirstSupportedProtocol(toPeerID(box), protocol.ID(proto))
	return err == nil && found != ""
}

// DialExtraConn opens another QUIC connection to a member, with its own congestion window. The
// connection uses the same two UDP ports as link, so it passes every NAT that link passes. Both
// boxes authenticate with their keys. The host closes the connection when the membership ends.
func (h *Host) DialExtraConn(ctx context.Context, to ident.BoxID, link *quic.Conn) (*quic.Conn, error) {
	if !h.accessPolicy.canOpenStream(to, AllowMembers) {
		return nil, fmt.Errorf("dial extra connection to %s: %w", to.Short(), p2papi.ErrNotMember)
	}
	addr, err := quicreuse.ToQuicMultiaddr(link.RemoteAddr(), quic.Version1)
	if err != nil {
		return nil, fmt.Errorf("dial extra connection to %s: %w", to.Short(), err)
	}
	conn, err := h.extraConns.manager.DialQUIC(ctx, addr, h.extraConns.tlsConfig(toPeerID(to)), refuseWindowIncrease)
	if err != nil {
		return nil, fmt.Errorf("dial extra connection to %s: %w", to.Short(), err)
	}
	if err := h.admitExtraConn(conn, extraConnInfo{to, network.DirOutbound}); err != nil {
		conn.CloseWithError(0, "")
		return nil, fmt.Errorf("dial extra connection to %s: %w", to.Short(), err)
	}
	return conn, nil
}

// HandleExtraConns registers fn for the connections that members open with [Host.DialExtraConn].
// Each call runs in its own goroutine and must return once the connection is closed. The host
// closes the connection when fn returns.
func (h *Host) HandleExtraConns(fn func(from ident.BoxID, conn *quic.Conn)) {
	h.extraConns.mu.Lock()
	defer h.extraConns.mu.Unlock()
	h.extraConns.handler = fn
}

func refuseWindowIncrease(*quic.Conn, uint64) bool { return false }

// tlsConfig returns the configuration for one handshake. The other side must prove that it has the
// key of remote, or any key if remote is empty.
func (e *extraConns) tlsConfig(remote peer.ID) *tls.Config {
	conf, _ := e.identity.ConfigForPeer(remote)
	conf.NextProtos = []string{extraConnALPN}
	return conf
}

// listenForExtraConns adds a listener to each UDP socket on which libp2p listens.
func (h *Host) listenForExtraConns() (err error) {
	e := &h.extraConns
	e.open = map[*quic.Conn]extraConnInfo{}
	key := h.libp2pHost.Peerstore().PrivKey(h.libp2pHost.ID())
	if e.identity, err = libp2ptls.NewIdentity(key, libp2ptls.WithCertTemplate(nonExpiringCertTemplate())); err != nil {
		return fmt.Errorf("create certificate for extra connections: %w", err)
	}
	conf := &tls.Config{
		NextProtos:         []string{extraConnALPN},
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return e.tlsConfig(""), nil },
	}
	for _, addr := range h.libp2pHost.Network().ListenAddresses() {
		if _, _, err := quicreuse.FromQuicMultiaddr(addr); err != nil {
			continue // a TCP or relay address
		}
		l, err := e.manager.ListenQUIC(addr, conf, refuseWindowIncrease)
		if err != nil {
			return fmt.Errorf("listen for extra connections: %w", err)
		}
		e.listeners = append(e.listeners, l)
	}
	return nil
}

// acceptExtraConns serves the connections that arrive at l until ctx is done.
func (h *Host) acceptExtraConns(ctx context.Context, wg *sync.WaitGroup, l quicreuse.Listener) {
	for {
		conn, err := l.Accept(ctx)
		if err != nil {
			return
		}
		wg.Go(func() { h.serveExtraConn(conn) })
	}
}

func (h *Host) serveExtraConn(conn *quic.Conn) {
	defer conn.CloseWithError(0, "")
	key, err := libp2ptls.PubKeyFromCertChain(conn.ConnectionState().TLS.PeerCertificates)
	if err != nil {
		return
	}
	id, err := peer.IDFromPublicKey(key)
	if err != nil || h.admitExtraConn(conn, extraConnInfo{toBoxID(id), network.DirInbound}) != nil {
		return
	}
	if scope, err := network.UnwrapConnManagementScope(conn.Context()); err == nil {
		scope.Done() // libp2p would otherwise count the connection as an unfinished handshake
	}
	h.extraConns.mu.Lock()
	handler := h.extraConns.handler
	h.extraConns.mu.Unlock()
	if handler != nil {
		handler(toBoxID(id), conn)
	}
}

// admitExtraConn tracks conn until it is closed. It returns an error if the other box is not a
// member or if a limit has been reached.
func (h *Host) admitExtraConn(conn *quic.Conn, info extraConnInfo) error {
	e := &h.extraConns
	e.mu.Lock()
	defer e.mu.Unlock()
	var total, ofMember int
	for _, other := range e.open {
		if other.direction == info.direction {
			total++
		}
		if other == info {
			ofMember++
		}
	}
	switch {
	case e.closed:
		return ErrClosed
	case !h.accessPolicy.canOpenStream(info.box, AllowMembers):
		return p2papi.ErrNotMember
	case total >= maxExtraConns || ofMember >= maxExtraConnsPerMember:
		return errTooManyExtraConns
	}
	e.open[conn] = info
	context.AfterFunc(conn.Context(), func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.open, conn)
	})
	return nil
}

// closeMatching closes the connections to the boxes for which match returns true.
func (e *extraConns) closeMatching(match func(ident.BoxID) bool) {
	var conns []*quic.Conn
	e.mu.Lock()
	for conn, info := range e.open {
		if match(info.box) {
			conns = append(conns, conn)
		}
	}
	e.mu.Unlock()
	for _, conn := range conns {
		conn.CloseWithError(0, "")
	}
}

// close closes all connections and listeners.
func (e *extraConns) close() {
	e.mu.Lock()
	e.closed = true
	e.mu.Unlock()
	e.closeMatching(func(ident.BoxID) bool { return true })
	for _, l := range e.listeners {
		l.Close()
	}
}
