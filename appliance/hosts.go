package appliance

import (
	"context"
	"errors"
	"io/fs"
	"net/netip"
	"slices"
	"time"

	"redhen/appliance/feature/sharedspace"
	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/hostnames"
	"redhen/appliance/frontend/sitehost/shaper"
	"redhen/appliance/public/certs"
	"redhen/appliance/public/ingress"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// Hosts returns the host names of the circle's sites.
func (a *Appliance) Hosts() *hostnames.Hosts { return a.public.hosts }

func (a *Appliance) newHosts() *hostnames.Hosts {
	p := &a.public
	return hostnames.New(hostnames.Config{
		Name: p.domain, Sites: a.Sites(), Papers: p.certs.Own(), Vault: p.vault, Held: p.certs.Has, Order: a.ownOrder,
		Look: a.cfg.RenewLook, Logger: a.log,
	})
}

// hasSites reports whether the circle can have any: no box of it takes a session that a site could set.
func (a *Appliance) hasSites() bool { return a.node.Level() >= sharedspace.Level }

// ownOrder is that for own domains, at the box that leads. After a theft their keys change once the circle's secret has.
func (a *Appliance) ownOrder(ctx context.Context) (certs.Order, bool) {
	s, ok, err := a.public.domain.Settings()
	if err != nil || !ok || !a.hasSites() {
		return certs.Order{}, false
	}
	era, err := a.public.vault.Get(rotatedName)
	leads, _ := a.leadsCircle(ctx)
	order := certs.Order{Domain: s.Domain, Authority: s.Authority, Roots: s.Roots, Email: s.Email, Era: string(era)}
	return order, leads && (err == nil || errors.Is(err, fs.ErrNotExist))
}

// servesSite is servesPublicly for the name of a site, and for a name below the circle's that nobody has.
func (a *Appliance) servesSite(name string, acme bool) bool {
	p := &a.public
	_, claimed := p.hosts.At(name)
	if acme {
		return claimed && p.certs.Own().Proves(name)
	}
	_, below := p.domain.Below(name)
	return (claimed || below) && servesHere(a.cfg.Dir) && p.hosts.Ready(name)
}

// declines reports whether a site's visitors are better off at another house: here they would only read why.
func (a *Appliance) declines(name string) bool {
	s, ok := a.public.hosts.At(name)
	return ok && (s.Hidden || a.public.line.Month().Spent())
}

// routeSite says who serves a name that is none of the pages'. near are the boxes in reach, this one first.
func (a *Appliance) routeSite(name string, near []ident.BoxID) ingress.Route {
	s, ok := a.public.hosts.At(name)
	if !ok {
		_, below := a.public.domain.Below(name)
		return ingress.Route{Known: below, Boxes: near, Guests: true}
	}
	has, hides := a.boxesOf(s, near)
	return siteRoute(near, has, hides, a.declines(name))
}

// boxesOf returns which of some boxes have a copy of a site, and whose keepers have switched it off.
func (a *Appliance) boxesOf(s site.Site, boxes []ident.BoxID) (has, hides []ident.BoxID) {
	_ = a.node.Directory(func(v circlestate.View) error { // then all are as good
		p, _ := v.Placement(s.ID)
		for _, b := range boxes {
			if slices.ContainsFunc(p.Replicas, func(r placement.Replica) bool { return r.Box == b }) {
				has = append(has, b)
			}
			if slices.Contains(v.BoxSettings(b).Hides, s.ID) {
				hides = append(hides, b)
			}
		}
		return nil
	})
	return has, hides
}

// siteRoute has the boxes with a copy first, and leaves out those that hide the site. This box, near[0], is
// the last one tried if it declines.
func siteRoute(near, has, hides []ident.BoxID, declines bool) ingress.Route {
	r := ingress.Route{Known: true, Guests: true}
	for _, b := range slices.Concat(has, near) {
		if !slices.Contains(r.Boxes, b) && !slices.Contains(hides, b) && (b != near[0] || !declines) {
			r.Boxes = append(r.Boxes, b)
			if slices.Contains(has, b) {
				r.House++
			}
		}
	}
	if i := slices.Index(r.Boxes, near[0]); i == 0 {
		r.House = 1 // passing on would cost two lines
	} else if i < 0 || i >= ingress.Tries {
		r.Boxes = append(r.Boxes[:min(len(r.Boxes), ingress.Tries-1)], near[0])
		r.House = min(r.House, len(r.Boxes)-1)
	}
	return r
}

// passesOn counts what this box's door carries from another house: it goes over this house's line, too.
func (a *Appliance) passesOn(ctx context.Context, to netip.Addr, n int, guest bool) error {
	if a.public.line.Sent(to, n); !guest || !shaper.Outside(to) {
		return nil
	}
	return a.public.line.Take(ctx, n)
}

// farTrips are the last round trips over this house's line.
func (a *Appliance) farTrips() map[ident.BoxID]time.Duration {
	r, trips := a.circle.Roster(), map[ident.BoxID]time.Duration{}
	self, _ := r.Box(a.id)
	for _, l := range a.host.Links() {
		if b, _ := r.Box(l.Box); l.State != p2p.None && l.Trip > 0 && b.House != self.House {
			trips[l.Box] = l.Trip
		}
	}
	return trips
}

// restsName is an entry of the vault, which is there while a box has sent strangers all that it gives.
func restsName(box ident.BoxID) string { return "own/rests/" + string(box) }

func (a *Appliance) rests(box ident.BoxID) bool {
	_, _, err := a.public.vault.Stat(restsName(box))
	return err == nil
}

// tellRest lets the box that keeps the name know whether sites should lead to this door.
func (a *Appliance) tellRest(ctx context.Context) error {
	switch spent := a.public.line.Month().Spent(); {
	case spent == a.rests(a.id) || !a.public.domain.Wild():
		return nil
	case spent:
		return a.public.vault.Put(ctx, restsName(a.id), []byte("yes"))
	}
	return a.public.vault.Delete(ctx, restsName(a.id))
}
