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

// SiteHostnames returns the host names of the circle's sites.
func (a *Appliance) SiteHostnames() *hostnames.Manager { return a.public.siteHosts }

func (a *Appliance) newSiteHostnames() *hostnames.Manager {
	p := &a.public
	return hostnames.New(hostnames.Config{
		Domain: p.domain, Sites: a.Sites(), Certs: p.certs.CustomDomains(), Vault: p.vault, HasSubdomainCert: p.certs.HasValidCert, OrderTemplate: a.customDomainCertOrder,
		PollInterval: a.cfg.CertCheckInterval, Logger: a.log,
	})
}

// supportsSites reports whether the circle can have any: no box of it takes a session that a site could set.
func (a *Appliance) supportsSites() bool { return a.node.Level() >= sharedspace.MinFormatLevel }

// customDomainCertOrder is that for own domains, at the box that leads. After a theft their keys change once the circle's secret has.
func (a *Appliance) customDomainCertOrder(ctx context.Context) (certs.Order, bool) {
	s, ok, err := a.public.domain.Settings()
	if err != nil || !ok || !a.supportsSites() {
		return certs.Order{}, false
	}
	era, err := a.public.vault.Get(lastRotationKey)
	leads, _ := a.isCircleLeader(ctx)
	order := certs.Order{Domain: s.Domain, DirectoryURL: s.ACMEDirectoryURL, RootCAs: s.RootCAs, Email: s.Email, KeyGeneration: string(era)}
	return order, leads && (err == nil || errors.Is(err, fs.ErrNotExist))
}

// servesSiteName is servesPublicName for the name of a site, and for a name below the circle's that nobody has.
func (a *Appliance) servesSiteName(name string, acme bool) bool {
	p := &a.public
	_, claimed := p.siteHosts.ClaimingSite(name)
	if acme {
		return claimed && p.certs.CustomDomains().HasChallenge(name)
	}
	_, below := p.domain.SiteLabel(name)
	return (claimed || below) && isServingVisitors(a.cfg.Dir) && p.siteHosts.HasCertificate(name)
}

// declinesSite reports whether a site's visitors are better off at another house: here they would only read why.
func (a *Appliance) declinesSite(name string) bool {
	s, ok := a.public.siteHosts.ClaimingSite(name)
	return ok && (s.DisabledHere || a.public.shaper.MonthlyUsage().IsExhausted())
}

// routeSiteName says who serves a name that is none of the pages'. near are the boxes in reach, this one first.
func (a *Appliance) routeSiteName(name string, reachable []ident.BoxID) ingress.Route {
	s, ok := a.public.siteHosts.ClaimingSite(name)
	if !ok {
		_, below := a.public.domain.SiteLabel(name)
		return ingress.Route{IsKnownHost: below, Boxes: reachable, IsSite: true}
	}
	holders, hiders := a.siteHoldersAndHiders(s, reachable)
	return buildSiteRoute(reachable, holders, hiders, a.declinesSite(name))
}

// siteHoldersAndHiders returns which of some boxes have a copy of a site, and whose keepers have switched it off.
func (a *Appliance) siteHoldersAndHiders(s site.Site, boxes []ident.BoxID) (holders, hiders []ident.BoxID) {
	_ = a.node.ViewCircleState(func(v circlestate.View) error { // then all are as good
		p, _ := v.Placement(s.ID)
		for _, b := range boxes {
			if slices.ContainsFunc(p.Replicas, func(r placement.Replica) bool { return r.Box == b }) {
				holders = append(holders, b)
			}
			if slices.Contains(v.BoxSettings(b).HiddenSites, s.ID) {
				hiders = append(hiders, b)
			}
		}
		return nil
	})
	return holders, hiders
}

// buildSiteRoute has the boxes with a copy first, and leaves out those that hide the site. This box, near[0], is
// the last one tried if it declines.
func buildSiteRoute(reachable, holders, hiders []ident.BoxID, declinesSite bool) ingress.Route {
	r := ingress.Route{IsKnownHost: true, IsSite: true}
	for _, b := range slices.Concat(holders, reachable) {
		if !slices.Contains(r.Boxes, b) && !slices.Contains(hiders, b) && (b != reachable[0] || !declinesSite) {
			r.Boxes = append(r.Boxes, b)
			if slices.Contains(holders, b) {
				r.NumPreferred++
			}
		}
	}
	if i := slices.Index(r.Boxes, reachable[0]); i == 0 {
		r.NumPreferred = 1 // passing on would cost two lines
	} else if i < 0 || i >= ingress.MaxForwardAttempts {
		r.Boxes = append(r.Boxes[:min(len(r.Boxes), ingress.MaxForwardAttempts-1)], reachable[0])
		r.NumPreferred = min(r.NumPreferred, len(r.Boxes)-1)
	}
	return r
}

// meterForwardedBytes counts what this box's door carries from another house: it goes over this house's line, too.
func (a *Appliance) meterForwardedBytes(ctx context.Context, to netip.Addr, n int, isSiteVisitor bool) error {
	if a.public.shaper.RecordSent(to, n); !isSiteVisitor || !shaper.IsExternal(to) {
		return nil
	}
	return a.public.shaper.WaitN(ctx, n)
}

// remoteHouseRTTs are the last round trips over this house's line.
func (a *Appliance) remoteHouseRTTs() map[ident.BoxID]time.Duration {
	r, rtts := a.circle.Roster(), map[ident.BoxID]time.Duration{}
	self, _ := r.Box(a.id)
	for _, l := range a.host.Links() {
		if b, _ := r.Box(l.Box); l.State != p2p.LinkDown && l.LastRTT > 0 && b.House != self.House {
			rtts[l.Box] = l.LastRTT
		}
	}
	return rtts
}

// trafficExhaustedKey is an entry of the vault, which is there while a box has sent strangers all that it gives.
func trafficExhaustedKey(box ident.BoxID) string { return "own/rests/" + string(box) }

func (a *Appliance) isTrafficExhausted(box ident.BoxID) bool {
	_, _, err := a.public.vault.Stat(trafficExhaustedKey(box))
	return err == nil
}

// publishTrafficExhausted lets the box that keeps the name know whether sites should lead to this door.
func (a *Appliance) publishTrafficExhausted(ctx context.Context) error {
	switch spent := a.public.shaper.MonthlyUsage().IsExhausted(); {
	case spent == a.isTrafficExhausted(a.id) || !a.public.domain.HasWildcard():
		return nil
	case spent:
		return a.public.vault.Put(ctx, trafficExhaustedKey(a.id), []byte("yes"))
	}
	return a.public.vault.Delete(ctx, trafficExhaustedKey(a.id))
}
