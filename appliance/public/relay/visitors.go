package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/netutil"
	"golang.org/x/sync/errgroup"

	"redhen/appliance/i18n"
	"redhen/appliance/public/ingress"
	"redhen/provision/ident"
)

// visitorListeners is where visitors of the circles come in at a relay. The relay reads whom
// they ask for, and passes on what it cannot read.
type visitorListeners struct {
	httpsListener, httpListener net.Listener // nil: closed
	failures                    []ListenFailure
	proxy                       *ingress.Proxy
}

// ListenFailure is a door of a relay that could not be opened, and why.
type ListenFailure struct {
	Addr string // host:port
	Err  error
}

const (
	maxRedirectConns       = 256 // connections at a time that are led to the encrypted door
	redirectTimeout        = 5 * time.Second
	maxRedirectHeaderBytes = 8 << 10 // bytes
)

// openVisitorListeners opens the doors for visitors. A relay whose ports are taken, or that may
// not open them, goes on without.
func (r *Relay) openVisitorListeners(key ident.Key) (err error) {
	if r.cfg.HTTPSAddr == "" {
		return nil
	}
	v := &r.visitors
	if v.httpsListener = v.listen(r.cfg.HTTPSAddr); v.httpsListener == nil {
		return nil
	}
	if r.cfg.HTTPAddr != "" {
		v.httpListener = v.listen(r.cfg.HTTPAddr)
	}
	v.proxy, err = ingress.NewProxy(ingress.Config{
		Key: key, Route: r.routeHost, OpenStream: r.host.Open, Logger: r.cfg.Logger,
		OnFlood: r.reportFlood,
	})
	return err
}

func (v *visitorListeners) listen(addr string) net.Listener {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		v.failures = append(v.failures, ListenFailure{addr, err})
		return nil
	}
	return l
}

func (v *visitorListeners) close() {
	for _, l := range []net.Listener{v.httpsListener, v.httpListener} {
		if l != nil {
			l.Close()
		}
	}
}

// VisitorAddr returns where visitors come in, "" when nowhere, and the doors that could not
// be opened.
func (r *Relay) VisitorAddr() (addr string, failures []ListenFailure) {
	if r.visitors.httpsListener != nil {
		addr = r.visitors.httpsListener.Addr().String()
	}
	return addr, r.visitors.failures
}

// ServesHost reports whether a circle here has asked for the visitors of a name.
func (r *Relay) ServesHost(name string) bool {
	return r.routeHost(name).IsKnownHost
}

// routeHost says which boxes serve a name: those of the house that it names, then the others
// of the circle, which know the same people. A circle may have more sites than a box can name: whatever
// lies right below its name goes to it.
func (r *Relay) routeHost(name string) ingress.Route {
	house, others, known := r.host.BoxesForHostname(name)
	if _, circle, _ := strings.Cut(name, "."); !known && r.host.IsCircleHostname(circle) {
		if house, others, known = r.host.BoxesForHostname(circle); len(house) > 0 {
			return ingress.Route{} // it lies below a house
		}
	}
	return ingress.Route{IsKnownHost: known, Boxes: append(house, others...), NumPreferred: len(house), IsSite: !r.host.IsCircleHostname(name)}
}

// serveVisitors takes visitors until ctx ends.
func (r *Relay) serveVisitors(ctx context.Context, group *errgroup.Group) {
	v := &r.visitors
	if v.httpsListener != nil {
		group.Go(func() error { return v.proxy.Serve(ctx, v.httpsListener) })
	}
	if v.httpListener == nil {
		return
	}
	srv := &http.Server{
		Handler: r.redirectHandler(), MaxHeaderBytes: maxRedirectHeaderBytes,
		ReadHeaderTimeout: redirectTimeout, ReadTimeout: redirectTimeout, WriteTimeout: redirectTimeout,
	}
	srv.SetKeepAlivesEnabled(false)
	group.Go(func() error {
		defer context.AfterFunc(ctx, func() { srv.Close() })()
		if err := srv.Serve(netutil.LimitListener(v.httpListener, maxRedirectConns)); !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("lead visitors on: %w", err)
		}
		return nil
	})
}

// redirectHandler sends who asks in clear to where it is encrypted; so goes an authority that
// looks whether a circle holds its name (RFC 8555 §8.3).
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

// reportFlood has the diary of each circle that visitors come to through this relay say
// that strangers crowd it. One box of a circle is enough.
func (r *Relay) reportFlood(f ingress.FloodReport) {
	r.cfg.Logger.Warn("visitors turned away", "number", f.Refused)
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
				r.cfg.Logger.Info("flood not told", "box", b.Short(), "err", err)
			}
		})
	}
	wg.Wait()
}
