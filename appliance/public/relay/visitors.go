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

// entrance is where visitors of the circles come in at a relay. The relay reads whom
// they ask for, and passes on what it cannot read.
type entrance struct {
	https, http net.Listener // nil: closed
	closed      []ClosedDoor
	door        *ingress.Door
}

// ClosedDoor is a door of a relay that could not be opened, and why.
type ClosedDoor struct {
	At  string // host:port
	Err error
}

const (
	maxRedirects      = 256 // connections at a time that are led to the encrypted door
	redirectTimeout   = 5 * time.Second
	maxRedirectHeader = 8 << 10 // bytes
)

// openVisits opens the doors for visitors. A relay whose ports are taken, or that may
// not open them, goes on without.
func (r *Relay) openVisits(key ident.Key) (err error) {
	if r.cfg.HTTPS == "" {
		return nil
	}
	v := &r.visits
	if v.https = v.listen(r.cfg.HTTPS); v.https == nil {
		return nil
	}
	if r.cfg.HTTP != "" {
		v.http = v.listen(r.cfg.HTTP)
	}
	v.door, err = ingress.NewDoor(ingress.Config{
		Key: key, Route: r.route, Open: r.host.Open, Logger: r.cfg.Logger,
		Flooded: r.tellFlood,
	})
	return err
}

func (v *entrance) listen(at string) net.Listener {
	l, err := net.Listen("tcp", at)
	if err != nil {
		v.closed = append(v.closed, ClosedDoor{at, err})
		return nil
	}
	return l
}

func (v *entrance) close() {
	for _, l := range []net.Listener{v.https, v.http} {
		if l != nil {
			l.Close()
		}
	}
}

// Visitors returns where visitors come in, "" when nowhere, and the doors that could not
// be opened.
func (r *Relay) Visitors() (at string, closed []ClosedDoor) {
	if r.visits.https != nil {
		at = r.visits.https.Addr().String()
	}
	return at, r.visits.closed
}

// Knows reports whether a circle here has asked for the visitors of a name.
func (r *Relay) Knows(name string) bool {
	return r.route(name).Known
}

// route says which boxes serve a name: those of the house that it names, then the others
// of the circle, which know the same people. A circle may have more sites than a box can name: whatever
// lies right below its name goes to it.
func (r *Relay) route(name string) ingress.Route {
	house, others, known := r.host.Serving(name)
	if _, circle, _ := strings.Cut(name, "."); !known && r.host.ForPeople(circle) {
		if house, others, known = r.host.Serving(circle); len(house) > 0 {
			return ingress.Route{} // it lies below a house
		}
	}
	return ingress.Route{Known: known, Boxes: append(house, others...), House: len(house), Guests: !r.host.ForPeople(name)}
}

// serveVisits takes visitors until ctx ends.
func (r *Relay) serveVisits(ctx context.Context, group *errgroup.Group) {
	v := &r.visits
	if v.https != nil {
		group.Go(func() error { return v.door.Serve(ctx, v.https) })
	}
	if v.http == nil {
		return
	}
	srv := &http.Server{
		Handler: r.redirect(), MaxHeaderBytes: maxRedirectHeader,
		ReadHeaderTimeout: redirectTimeout, ReadTimeout: redirectTimeout, WriteTimeout: redirectTimeout,
	}
	srv.SetKeepAlivesEnabled(false)
	group.Go(func() error {
		defer context.AfterFunc(ctx, func() { srv.Close() })()
		if err := srv.Serve(netutil.LimitListener(v.http, maxRedirects)); !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("lead visitors on: %w", err)
		}
		return nil
	})
}

// redirect sends who asks in clear to where it is encrypted; so goes an authority that
// looks whether a circle holds its name (RFC 8555 §8.3).
func (r *Relay) redirect() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		host := ingress.HostOf(q)
		if !r.Knows(host) {
			in := i18n.For(q)
			http.Error(w, in.Say("relay.nobody"), http.StatusNotFound)
			return
		}
		http.Redirect(w, q, "https://"+host+q.URL.RequestURI(), http.StatusTemporaryRedirect)
	})
}

// tellFlood has the diary of each circle that visitors come to through this relay say
// that strangers crowd it. One box of a circle is enough.
func (r *Relay) tellFlood(f ingress.Flood) {
	r.cfg.Logger.Warn("visitors turned away", "number", f.Refused)
	ctx, done := context.WithTimeout(context.Background(), 2*time.Minute)
	defer done()
	var all sync.WaitGroup
	for _, boxes := range r.host.Visited() {
		all.Go(func() {
			for _, b := range boxes {
				err := ingress.Tell(ctx, r.host.Open, b, f)
				if err == nil {
					return
				}
				r.cfg.Logger.Info("flood not told", "box", b.Short(), "err", err)
			}
		})
	}
	all.Wait()
}
