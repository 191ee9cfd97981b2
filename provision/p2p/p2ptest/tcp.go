package p2ptest

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync"
	"syscall"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"redhen/provision/sleep"
)

// simTCPTransport is a libp2p TCP transport on top of the simulated internet. libp2p's own upgrade
// to encryption and yamux runs over it. TCP simultaneous open is not simulated, so an inbound
// connection can pass a NAT only through a forwarded port.
type simTCPTransport struct {
	machine         *Machine
	upgrader        transport.Upgrader
	resourceManager network.ResourceManager
}

var _ transport.Transport = (*simTCPTransport)(nil)

func (m *Machine) newTCPTransport(u transport.Upgrader, r network.ResourceManager) (*simTCPTransport, error) {
	return &simTCPTransport{m, u, r}, nil
}

// Dial connects to the peer and negotiates encryption.
func (t *simTCPTransport) Dial(ctx context.Context, to ma.Multiaddr, p peer.ID) (transport.CapableConn, error) {
	scope, err := t.resourceManager.OpenConnection(network.DirOutbound, true, to)
	if err != nil {
		return nil, err
	}
	c, err := t.dial(ctx, to, p, scope)
	if err != nil {
		scope.Done()
		return nil, err
	}
	return c, nil
}

func (t *simTCPTransport) dial(ctx context.Context, to ma.Multiaddr, p peer.ID, scope network.ConnManagementScope) (transport.CapableConn, error) {
	if err := scope.SetPeer(p); err != nil {
		return nil, err
	}
	_, text, err := manet.DialArgs(to)
	if err != nil {
		return nil, err
	}
	dst, err := netip.ParseAddrPort(text)
	if err != nil {
		return nil, err
	}
	c, err := t.machine.dialTCP(ctx, dst)
	if err != nil {
		return nil, err
	}
	wrapped, err := manet.WrapNetConn(c)
	if err != nil {
		c.Close()
		return nil, err
	}
	return t.upgrader.Upgrade(ctx, t, wrapped, network.DirOutbound, p, scope)
}

// CanDial reports whether a is a TCP address.
func (t *simTCPTransport) CanDial(a ma.Multiaddr) bool {
	n, _, err := manet.DialArgs(a)
	return err == nil && strings.HasPrefix(n, "tcp")
}

// Listen listens for connections on the machine.
func (t *simTCPTransport) Listen(a ma.Multiaddr) (transport.Listener, error) {
	addr, err := manet.ToNetAddr(a)
	if err != nil {
		return nil, err
	}
	l, err := t.machine.listenTCP(addr.(*net.TCPAddr).AddrPort())
	if err != nil {
		return nil, err
	}
	wrapped, err := manet.WrapNetListener(l)
	if err != nil {
		return nil, err
	}
	return t.upgrader.UpgradeGatedMaListener(t, t.upgrader.GateMaListener(wrapped)), nil
}

// Protocols returns the multiaddr protocol code of TCP.
func (t *simTCPTransport) Protocols() []int { return []int{ma.P_TCP} }

// Proxy returns false, because the transport is not a proxy.
func (t *simTCPTransport) Proxy() bool { return false }

// tcpListener is a simulated listening TCP socket on a machine.
type tcpListener struct {
	machine   *Machine
	local     netip.AddrPort
	backlog   chan net.Conn
	done      chan struct{}
	closeOnce func()
}

func (m *Machine) listenTCP(addr netip.AddrPort) (*tcpListener, error) {
	addr = netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())
	m.net.mu.Lock()
	defer m.net.mu.Unlock()
	key := tcpListenerKey{m.router, addr}
	if m.net.tcpListeners[key] != nil {
		return nil, syscall.EADDRINUSE
	}
	l := &tcpListener{machine: m, local: addr, backlog: make(chan net.Conn, 128), done: make(chan struct{})}
	l.closeOnce = sync.OnceFunc(func() {
		close(l.done)
		m.net.mu.Lock()
		delete(m.net.tcpListeners, key)
		m.net.mu.Unlock()
	})
	m.net.tcpListeners[key] = l
	return l, nil
}

// tcpListenerKey identifies a listener by the router of its home network and its address in that
// network. The router is nil for a listener with a public address.
type tcpListenerKey struct {
	router *Router
	addr   netip.AddrPort
}

// Accept waits for the next connection.
func (l *tcpListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.backlog:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close stops listening.
func (l *tcpListener) Close() error {
	l.closeOnce()
	return nil
}

// Addr returns the address of the listener.
func (l *tcpListener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.local) }

// dialTCP connects to the listener at dst if the routers allow it. If nothing answers, it blocks
// until ctx is done.
func (m *Machine) dialTCP(ctx context.Context, dst netip.AddrPort) (net.Conn, error) {
	l, seenAs, p := m.resolveTCPRoute(dst)
	if l == nil && p != nil {
		if sleep.For(ctx, 2*p.latency()) != nil {
			return nil, ctx.Err()
		}
		return nil, syscall.ECONNREFUSED
	}
	if l == nil || !p.isUp() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	local := netip.AddrPortFrom(m.addr, m.net.randomPort())
	forward, reverse := newTCPFlow(p, false), newTCPFlow(p, true)
	if sleep.For(ctx, p.latency()) != nil {
		return nil, ctx.Err()
	}
	server := &tcpConn{local: l.local, remote: seenAs, inboundFlow: forward, outboundFlow: reverse}
	select {
	case l.backlog <- server:
	case <-l.done:
		return nil, syscall.ECONNREFUSED
	default: // the backlog is full
		<-ctx.Done()
		return nil, ctx.Err()
	}
	client := &tcpConn{local: local, remote: dst, inboundFlow: reverse, outboundFlow: forward}
	if sleep.For(ctx, p.latency()) != nil {
		client.Close()
		return nil, ctx.Err()
	}
	return client, nil
}

// resolveTCPRoute returns the listener at dst, the dialler's address as the listener sees it, and
// the path between them. A path without a listener means that the connection is refused. A nil path
// means that nothing answers.
func (m *Machine) resolveTCPRoute(dst netip.AddrPort) (*tcpListener, netip.AddrPort, *tcpPath) {
	n := m.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if m.router != nil && dst.Addr().IsPrivate() {
		l := n.tcpListeners[tcpListenerKey{m.router, dst}]
		if l == nil {
			return nil, netip.AddrPort{}, nil
		}
		return l, netip.AddrPortFrom(m.addr, n.randomPort()), &tcpPath{net: n, sameLAN: true, from: m, to: l.machine}
	}
	out := m.router.pathToInternet()
	seen := m.addr
	if len(out) > 0 {
		seen = out[len(out)-1].wanAddr
	}
	p := &tcpPath{net: n, from: m, outboundRouters: out}
	seenAs := netip.AddrPortFrom(seen, n.randomPort())
	if r := n.routers[dst.Addr()]; r != nil {
		l := n.tcpListeners[tcpListenerKey{r, r.portForwards[dst.Port()]}]
		if l == nil || len(out) > 0 && out[len(out)-1] == r && !r.hairpinEnabled {
			return nil, seenAs, nil
		}
		p.inboundRouters = []*Router{r}
		p.to = l.machine
		p.recordWANAddrs()
		return l, seenAs, p
	}
	l := n.tcpListeners[tcpListenerKey{nil, dst}]
	if l == nil {
		return nil, seenAs, nil
	}
	p.to = l.machine
	p.recordWANAddrs()
	return l, seenAs, p
}
