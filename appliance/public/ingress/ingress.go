// Package ingress routes HTTPS connections from the internet to the boxes of a circle.
//
// A [Proxy] runs on a box that is reachable from the internet, or on a rented relay. It accepts
// connections on port 443 and reads the TLS server name (SNI). It then forwards the bytes to a box
// that serves that name, over a stream that starts with the client's address. The proxy never sees
// plaintext, because TLS terminates on the box that has the user's files. On that box, all incoming
// connections are delivered through a [Listener], which is a net.Listener.
//
// The resources that anonymous clients can use are limited. There are limits on the connections in
// total, per source address and per target box. There are timeouts for the ClientHello and for idle
// connections.
package ingress

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/stall"
)

// ForwardProtocol is the stream protocol by which a proxy forwards a connection to the serving box.
const ForwardProtocol = "/redhen/visitor/1"

// Limits holds the resource limits of one proxy. A zero field selects the default.
type Limits struct {
	MaxConns          int           // concurrent connections; default 512
	MaxConnsPerSource int           // per IPv4 address or IPv6 /64; default 64
	MaxConnsPerBox    int           // concurrent connections forwarded to any one other box; default 128
	HelloTimeout      time.Duration // for receiving the ClientHello; default 5 seconds
	IdleTimeout       time.Duration // time without traffic; default 24 hours, for quiet WebSockets
}

func (l *Limits) applyDefaults() {
	def := func(n *int, d int) {
		if *n == 0 {
			*n = d
		}
	}
	def(&l.MaxConns, 512)
	def(&l.MaxConnsPerSource, 64)
	def(&l.MaxConnsPerBox, 128)
	l.HelloTimeout = cmp.Or(l.HelloTimeout, 5*time.Second)
	l.IdleTimeout = cmp.Or(l.IdleTimeout, 24*time.Hour)
}

// Route lists the boxes that serve a host name.
type Route struct {
	// IsKnownHost reports that the host name is served here. Connections for other names are
	// closed.
	IsKnownHost bool
	// Boxes lists the boxes that serve the name, best first. It may include this box.
	Boxes []ident.BoxID
	// NumPreferredBoxes is the number of leading entries of Boxes that are in the house that the
	// host name refers to. They are always tried first, even if a different box last served the
	// client.
	NumPreferredBoxes int
	// IsSite reports that the host name belongs to a website that the circle hosts. Visitors of
	// websites may use only three quarters of the proxy's connection limit, which leaves the rest
	// for the circle's own users. One website may use half.
	IsSite bool
}

// Config configures a [Proxy]. BoxKey and RouteForHost are required.
type Config struct {
	BoxKey ident.Key // identifies this box in reachability probes
	// RouteForHost returns the route for the host name that a client requested.
	RouteForHost func(name string) Route
	// OpenStream opens a stream to a box, like [p2p.Host.Open]. If it is nil, no connections are
	// forwarded.
	OpenStream func(ctx context.Context, to ident.BoxID, protocol string) (p2papi.Stream, error)
	// LocalListener receives the connections that this box serves itself. If it is nil, this box
	// serves none.
	LocalListener *Listener
	// Throttle is called before n bytes from another box are sent to a client, and may block to
	// delay them. The parameter isSite is the value of [Route.IsSite]. If it is nil, nothing is
	// throttled.
	Throttle func(ctx context.Context, to netip.Addr, n int, isSite bool) error
	// OnConnectionFlood is called when many connections are being refused, at most once an hour.
	OnConnectionFlood func(FloodReport)
	Limits            Limits
	Logger            *slog.Logger     // nil discards logs
	Now               func() time.Time // nil means time.Now
}

// Proxy accepts TLS connections and routes them by server name, without decrypting them. It is safe
// for concurrent use.
type Proxy struct {
	cfg            Config
	self           ident.BoxID
	probeResponder *probeServer
	limiter        *connLimiter
	clientAffinity *affinityTable
}

// NewProxy returns a Proxy. Call [Proxy.Serve] to accept connections.
func NewProxy(cfg Config) (*Proxy, error) {
	if cfg.BoxKey.IsZero() || cfg.RouteForHost == nil {
		return nil, errors.New("ingress: key and route are required")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Limits.applyDefaults()
	k, err := newProbeServer(cfg.BoxKey)
	if err != nil {
		return nil, err
	}
	return &Proxy{cfg: cfg, self: cfg.BoxKey.BoxID(), probeResponder: k, limiter: newConnLimiter(cfg), clientAffinity: newAffinityTable(cfg.Now)}, nil
}

// Serve accepts connections from l until ctx is done. It then closes the listener and all
// connections, and returns nil.
func (p *Proxy) Serve(ctx context.Context, l net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	stop := context.AfterFunc(ctx, func() { l.Close() })
	defer stop()
	for {
		c, err := l.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			p.cfg.Logger.Warn("cannot accept public connection", "err", err)
			select { // most likely out of file descriptors, so back off
			case <-ctx.Done():
			case <-time.After(100 * time.Millisecond):
			}
			if errors.Is(err, net.ErrClosed) {
				return err
			}
			continue
		}
		from, _ := netip.ParseAddrPort(c.RemoteAddr().String()) // clients with unparsable addresses share the zero address and its limit
		release, ok := p.limiter.acquireConn(c, from.Addr())
		if !ok {
			resetConn(c)
			continue
		}
		wg.Go(func() {
			defer release()
			defer context.AfterFunc(ctx, func() { c.Close() })()
			p.handleConn(ctx, c, from)
		})
	}
}

// RefusedCount returns the number of connections that the proxy has refused since it started.
func (p *Proxy) RefusedCount() int {
	p.limiter.mu.Lock()
	defer p.limiter.mu.Unlock()
	return p.limiter.totalRefusals
}

// resetConn closes c with a TCP reset, so that the kernel keeps no state for the connection.
func resetConn(c net.Conn) {
	if tcp, ok := c.(interface{ SetLinger(int) error }); ok {
		tcp.SetLinger(0) // if this fails, a normal close is good enough
	}
	c.Close()
}

// handleConn reads the ClientHello of a connection and routes the connection to a box.
func (p *Proxy) handleConn(ctx context.Context, c net.Conn, from netip.AddrPort) {
	defer c.Close()
	c.SetDeadline(time.Now().Add(p.cfg.Limits.HelloTimeout))
	h, err := readClientHello(c)
	if err != nil {
		p.limiter.recordInvalidConn(from.Addr())
		resetConn(c)
		return
	}
	if h.serverName == probeServerName {
		p.probeResponder.serveProbe(ctx, newReplayConn(c, h.rawBytes))
		return
	}
	route := p.cfg.RouteForHost(h.serverName)
	if !route.IsKnownHost {
		p.limiter.recordInvalidConn(from.Addr())
		resetConn(c)
		return
	}
	var site string
	if route.IsSite {
		site = h.serverName
		release, ok := p.limiter.acquireSiteConn(from.Addr(), site)
		if !ok {
			resetConn(c)
			return
		}
		defer release()
	}
	c.SetDeadline(time.Time{})
	stall.LimitUnsentBytes(c)
	p.forward(ctx, c, from, h, route, site)
}
