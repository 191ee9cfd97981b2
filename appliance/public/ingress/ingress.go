// Package ingress is the public door of a circle. A box that can be called from the
// internet, or a rented relay, takes connections on port 443, reads whom they ask for
// (the server name of TLS), and passes the bytes to a box that serves, over a stream
// that begins with the client's address. It sees nothing in clear: TLS ends where the
// person's files are. At the box that serves, all that comes in is a net.Listener.
//
// What strangers can make it spend is bounded: connections in all, from one address,
// and to one box; the time until they have said whom they want, and between two bytes.
package ingress

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
)

// ForwardProtocol is that of the streams from a door to the box that serves.
const ForwardProtocol = "/redhen/visitor/1"

// Limits of one door. Zero values mean the default.
type Limits struct {
	MaxConns          int           // connections at a time; 512
	MaxConnsPerSource int           // of one address (IPv6: one /64); 64
	MaxConnsPerBox    int           // passed to one other box; 128
	HelloTimeout      time.Duration // to say whom; 5 s
	IdleTimeout       time.Duration // without a byte either way; 5 minutes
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
	if l.HelloTimeout == 0 {
		l.HelloTimeout = 5 * time.Second
	}
	if l.IdleTimeout == 0 {
		l.IdleTimeout = 5 * time.Minute
	}
}

// Route says who serves a name.
type Route struct {
	// IsKnownHost: the name is one of ours. Others are hung up on.
	IsKnownHost bool
	// Boxes serve it, the best first; this one may be among them.
	Boxes []ident.BoxID
	// NumPreferred is how many of Boxes, the first, are of the house that the name asks for. They
	// come before the box that the visitor was at last.
	NumPreferred int
	// IsSite says that the name is a site's. Its visitors leave a quarter of all connections to the circle's people.
	IsSite bool
}

// Config is what a Door stands on. Key and Route are needed.
type Config struct {
	Key ident.Key // answers knocks
	// Route says who serves a name that a client asked for.
	Route func(name string) Route
	// OpenStream opens a stream to a box; nil: nothing is passed on. (*p2p.Host).Open fits.
	OpenStream func(ctx context.Context, to ident.BoxID, protocol string) (p2p.Stream, error)
	// LocalListener takes the connections that this box serves; nil: none.
	LocalListener *Listener
	// Throttle is asked before bytes of another box go to a client, and may hold them back; guest: see Route.IsSite. nil: nothing does.
	Throttle func(ctx context.Context, to netip.Addr, n int, isSite bool) error
	// OnFlood hears, at most once an hour, that many visitors are turned away.
	OnFlood func(FloodReport)
	Limits  Limits
	Logger  *slog.Logger     // nil: none
	Now     func() time.Time // nil: time.Now
}

// Proxy takes connections. It is safe for concurrent use.
type Proxy struct {
	cfg            Config
	self           ident.BoxID
	probeResponder *probeServer
	limiter        *connLimiter
	affinity       *affinityTable
}

// NewProxy returns a Door; it serves what Serve is given.
func NewProxy(cfg Config) (*Proxy, error) {
	if cfg.Key.IsZero() || cfg.Route == nil {
		return nil, errors.New("ingress: key and route are required")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Limits.applyDefaults()
	k, err := newProbeServer(cfg.Key)
	if err != nil {
		return nil, err
	}
	return &Proxy{cfg: cfg, self: cfg.Key.BoxID(), probeResponder: k, limiter: newConnLimiter(cfg), affinity: newAffinityTable(cfg.Now)}, nil
}

// Serve takes connections from l until ctx ends, then closes all and returns nil.
func (d *Proxy) Serve(ctx context.Context, l net.Listener) error {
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
			d.cfg.Logger.Warn("visitor not accepted", "err", err)
			select { // out of files, most likely
			case <-ctx.Done():
			case <-time.After(100 * time.Millisecond):
			}
			if errors.Is(err, net.ErrClosed) {
				return err
			}
			continue
		}
		from, _ := netip.ParseAddrPort(c.RemoteAddr().String()) // zero is a source like any other
		release, ok := d.limiter.acquireConn(from.Addr())
		if !ok {
			resetConn(c)
			continue
		}
		wg.Go(func() {
			defer release()
			defer context.AfterFunc(ctx, func() { c.Close() })()
			d.handleConn(ctx, c, from)
		})
	}
}

// RefusedCount is how many connections were turned away since the start.
func (d *Proxy) RefusedCount() int {
	d.limiter.mu.Lock()
	defer d.limiter.mu.Unlock()
	return d.limiter.totalRefusals
}

// resetConn closes without keeping anything of the connection in the kernel.
func resetConn(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		tcp.SetLinger(0) // an ordinary close is as good
	}
	c.Close()
}

// handleConn hears whom a client wants and brings it there.
func (d *Proxy) handleConn(ctx context.Context, c net.Conn, from netip.AddrPort) {
	defer c.Close()
	c.SetDeadline(time.Now().Add(d.cfg.Limits.HelloTimeout))
	h, err := readClientHello(c)
	if err != nil {
		d.limiter.recordInvalidConn(from.Addr())
		resetConn(c)
		return
	}
	if h.serverName == probeServerName {
		d.probeResponder.serveProbe(ctx, newReplayConn(c, h.rawBytes))
		return
	}
	route := d.cfg.Route(h.serverName)
	if !route.IsKnownHost {
		d.limiter.recordInvalidConn(from.Addr())
		resetConn(c)
		return
	}
	if route.IsSite {
		release, ok := d.limiter.acquireSiteConn()
		if !ok {
			resetConn(c)
			return
		}
		defer release()
	}
	c.SetDeadline(time.Time{})
	d.forward(ctx, c, from, h, route)
}
