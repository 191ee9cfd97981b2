package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/netutil"
	"golang.org/x/sync/errgroup"

	"redhen/appliance/i18n"
	"redhen/appliance/public/ingress"
	"redhen/provision/ident"
	"redhen/provision/p2p"
)

// visitorListeners holds the listeners on which a relay accepts visitors of the circles. The relay
// reads the TLS server name and forwards the encrypted bytes.
type visitorListeners struct {
	httpsListeners []net.Listener
	httpListener   net.Listener // nil if not listening
	listenFailures []ListenFailure
	proxy          *ingress.Proxy
}

// ListenFailure describes a listener that the relay could not open, and the reason.
type ListenFailure struct {
	Addr string // host:port
	Err  error
}

const (
	maxRedirectConns       = 256 // concurrent connections to the HTTP redirect listener
	httpRedirectTimeout    = 5 * time.Second
	maxRedirectHeaderBytes = 8 << 10 // in bytes
)

// openVisitorListeners opens the listeners for visitors. If a port is in use or the relay is not
// permitted to bind it, the relay runs without that listener.
func (r *Relay) openVisitorListeners() (err error) {
	v := &r.visitorListeners
	if l := v.listen(r.cfg.HTTPSAddr); l != nil {
		v.httpsListeners, v.httpListener = []net.Listener{l}, v.listen(r.cfg.HTTPAddr)
	}
	if l := v.listen(r.cfg.AltHTTPSAddr); l != nil {
		v.httpsListeners = append(v.httpsListeners, l)
	}
	if len(v.httpsListeners) == 0 {
		return nil
	}
	v.proxy, err = ingress.NewProxy(ingress.Config{
		BoxKey: r.key, RouteForHost: r.routeVisitor, OpenStream: r.openVisitorStream, Logger: r.cfg.Logger,
		OnConnectionFlood: r.reportConnectionFlood, Limits: ingress.Limits{MaxConns: maxVisitorConns, MaxConnsPerBox: maxVisitorConnsPerBox},
	})
	return err
}

// errTooManyVisitors means that a circle has used up its share of the relay's connections.
var errTooManyVisitors = errors.New("the circle has too many connections from visitors")

// openVisitorStream opens a stream to a box. The stream counts against the circle's connection
// limit until it is closed or reset.
func (r *Relay) openVisitorStream(ctx context.Context, box ident.BoxID, protocol string) (p2p.Stream, error) {
	circle, _ := r.tenants.CircleOf(box)
	release, ok := r.limits.visitors.Acquire(circle, r.limits.maxVisitors)
	if !ok {
		return nil, errTooManyVisitors
	}
	s, err := r.host.Open(ctx, box, protocol)
	if err != nil {
		release()
		return nil, err
	}
	return countedStream{s, release}, nil
}

// countedStream is a stream that calls release when it ends.
type countedStream struct {
	p2p.Stream
	release func()
}

func (s countedStream) Close() error {
	s.release()
	return s.Stream.Close()
}

func (s countedStream) Reset() error {
	s.release()
	return s.Stream.Reset()
}

func (v *visitorListeners) httpsPorts() (ports []uint16) {
	for _, l := range v.httpsListeners {
		ports = append(ports, l.Addr().(*net.TCPAddr).AddrPort().Port())
	}
	return ports
}

// listen returns nil if addr is empty or cannot be bound.
func (v *visitorListeners) listen(addr string) net.Listener {
	if addr == "" {
		return nil
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		v.listenFailures = append(v.listenFailures, ListenFailure{addr, err})
		return nil
	}
	return l
}

func (v *visitorListeners) close() {
	for _, l := range append([]net.Listener{v.httpListener}, v.httpsListeners...) {
		if l != nil {
			l.Close()
		}
	}
}

// VisitorAddr returns the address of the first HTTPS listener for visitors, or "" if there is none.
// It also returns the listeners that could not be opened.
func (r *Relay) VisitorAddr() (addr string, failures []ListenFailure) {
	if len(r.visitorListeners.httpsListeners) > 0 {
		addr = r.visitorListeners.httpsListeners[0].Addr().String()
	}
	return addr, r.visitorListeners.listenFailures
}

// ServesHost reports whether a circle has asked the relay to forward visitors for the host name.
func (r *Relay) ServesHost(name string) bool {
	return r.routeHost(name).IsKnownHost
}

// routeVisitor is like routeHost, but also knows a circle's names while no box has registered them,
// as after a restart. The proxy would otherwise block the circle's users for their retries.
func (r *Relay) routeVisitor(name string) ingress.Route {
	route := r.routeHost(name)
	route.IsKnownHost = route.IsKnownHost || r.tenants.Roster(r.current.Load().ownerOf(name)) != nil
	return route
}

// routeHost returns the boxes that serve a host name. The boxes of the house that the name refers
// to come first. The circle's other boxes follow, because they have the same user accounts. A
// circle may host more websites than the number of host names that a box can register with the
// relay, so every direct subdomain of the circle's domain is routed to the circle, even if it was
// not registered.
func (r *Relay) routeHost(name string) ingress.Route {
	house, others, known := r.host.BoxesForHostname(name)
	if _, circle, _ := strings.Cut(name, "."); !known && r.host.IsCircleHostname(circle) {
		if house, others, known = r.host.BoxesForHostname(circle); len(house) > 0 {
			return ingress.Route{} // a name below a house's own subdomain is not routed to any box
		}
	}
	// A TXT record may have moved the name to another circle since the boxes registered it.
	owner := r.tenants.Roster(r.current.Load().ownerOf(name))
	isForeign := func(b ident.BoxID) bool { return !owner.IsActive(b) }
	house, others = slices.DeleteFunc(house, isForeign), slices.DeleteFunc(others, isForeign)
	return ingress.Route{IsKnownHost: known, Boxes: append(house, others...), NumPreferredBoxes: len(house), IsSite: !r.host.IsCircleHostname(name)}
}

// serveVisitors accepts visitors until ctx is done.
func (r *Relay) serveVisitors(ctx context.Context, group *errgroup.Group) {
	v := &r.visitorListeners
	for _, l := range v.httpsListeners {
		group.Go(func() error { return v.proxy.Serve(ctx, l) })
	}
	if v.httpListener == nil {
		return
	}
	srv := &http.Server{
		Handler: r.redirectHandler(), MaxHeaderBytes: maxRedirectHeaderBytes,
		ReadHeaderTimeout: httpRedirectTimeout, ReadTimeout: httpRedirectTimeout, WriteTimeout: httpRedirectTimeout,
	}
	srv.SetKeepAlivesEnabled(false)
	group.Go(func() error {
		defer context.AfterFunc(ctx, func() { srv.Close() })()
		if err := srv.Serve(netutil.LimitListener(v.httpListener, maxRedirectConns)); !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("serve HTTP redirects: %w", err)
		}
		return nil
	})
}

// redirectHandler redirects plain HTTP requests to HTTPS. That includes the requests by which a
// certificate authority validates a circle's domain (RFC 8555 §8.3).
func (r *Relay) redirectHandler() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		host := ingress.RequestHost(q)
		if !r.ServesHost(host) {
			in := i18n.ForRequest(q)
			http.Error(w, in.Translate("relay.nobody"), http.StatusNotFound)
			return
		}
		http.Redirect(w, q, "https://"+host+q.URL.RequestURI(), http.StatusTemporaryRedirect)
	})
}

// reportConnectionFlood records a connection flood in the event log of each circle that receives
// visitors through this relay. It is enough to reach one box per circle.
func (r *Relay) reportConnectionFlood(f ingress.FloodReport) {
	r.cfg.Logger.Warn("refused public connections during a flood", "number", f.RefusedCount)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	var wg sync.WaitGroup
	for _, boxes := range r.host.BoxesServingVisitors() {
		wg.Go(func() {
			for _, b := range boxes {
				err := ingress.SendFloodReport(ctx, r.host.Open, b, f)
				if err == nil {
					return
				}
				r.cfg.Logger.Info("cannot send flood report", "box", b.Short(), "err", err)
			}
		})
	}
	wg.Wait()
}
