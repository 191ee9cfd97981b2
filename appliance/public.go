package appliance

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/account"
	"redhen/appliance/account/vault"
	"redhen/appliance/circle"
	"redhen/appliance/feature/site/hostnames"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/sitehost/shaper"
	"redhen/appliance/frontend/web/passkey"
	"redhen/appliance/health/status"
	"redhen/appliance/public/certs"
	"redhen/appliance/public/domain"
	"redhen/appliance/public/ingress"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/relayauth"
	"redhen/provision/statedir"
	"redhen/raftnode"
)

// public is what makes this box a house of the circle's public name.
type public struct {
	vault  *vault.Vault
	domain *domain.Domain
	certs  *certs.Certs
	here   *ingress.Listener // visitors that this box serves
	door   *ingress.Door     // nil: no door of this box's own
	https  net.Listener      // of the door
	hosts  *hostnames.Hosts
	line   *shaper.Line // the share of the visitors of links and sites
	floods floods       // at relays
}

// ErrPublicDoor says that the door for visitors could not be opened.
var ErrPublicDoor = errors.New("open the public door")

// openPublic opens the door to the internet and all that stands behind it.
func (a *Appliance) openPublic() (err error) {
	p := &a.public
	if p.vault, err = vault.New(vault.Config{Key: a.key, Node: a.node, Logger: a.log}); err != nil {
		return err
	}
	if p.certs, err = certs.New(certs.Config{Vault: p.vault, Look: a.cfg.RenewLook, Logger: a.log}); err != nil {
		return err
	}
	p.domain, err = domain.New(domain.Config{
		Self: a.key.BoxID(), Vault: p.vault, Roster: a.circle.Newest, Leads: a.leadsCircle, Links: a.host.Links,
		AddrsOf: a.host.AddrsOf, Open: a.host.Open, Knock: ingress.Knock, Relays: a.host.HeldRelays, Logger: a.log,
		WishFile: filepath.Join(a.cfg.Dir, statedir.Wish), Sites: a.hasSites, Site: func(name string) bool { return p.hosts.Had(name) }, Rests: a.rests,
	})
	if err != nil {
		return err
	}
	p.hosts = a.newHosts()
	p.line = shaper.New(shaper.Config{
		Sends: func() int64 { return a.uploadLimit(time.Time{}) }, Trips: a.farTrips, Measure: a.host.Measure, File: filepath.Join(a.cfg.Dir, statedir.Sent), Logger: a.log,
	})
	p.here = ingress.NewListener(a.servesPublicly)
	p.here.Declines, p.here.Sent = a.declines, p.line.Sent
	a.host.BringVisitors(a.visitorNames)
	a.host.Handle(ingress.Protocol, p2p.Doors, p.here.Receive)
	a.host.Handle(ingress.FloodProtocol, p2p.Doors, a.hearFlood)
	a.host.Handle(domain.KnockProtocol, p2p.Members, p.domain.Answer)
	if a.cfg.HTTPS == "" {
		return nil
	}
	p.https, err = net.Listen("tcp", a.cfg.HTTPS)
	switch {
	case err != nil && a.cfg.HTTPSOptional:
		a.log.Info("no door for visitors", "err", err)
		return nil
	case err != nil:
		return fmt.Errorf("%w: %w", ErrPublicDoor, err)
	}
	p.door, err = ingress.NewDoor(ingress.Config{
		Key: a.key, Route: a.routePublic, Open: a.host.Open, Here: p.here, Carries: a.passesOn, Flooded: a.tellFlood, Logger: a.log,
	})
	return err
}

// leadsCircle tells whether this box leads the circle's own records.
func (a *Appliance) leadsCircle(ctx context.Context) (leads, some bool) {
	leader := a.circleLeader(ctx)
	return leader == a.id, leader != ""
}

// servesPublicly says whether this box answers for a public name now.
func (a *Appliance) servesPublicly(name string, acme bool) bool {
	if _, known := a.public.domain.BoxesFor(name); !known {
		return a.servesSite(name, acme)
	}
	return acme || servesHere(a.cfg.Dir) && a.public.certs.Has(name)
}

// visitorNames are those by which relays may bring visitors here.
func (a *Appliance) visitorNames() []string {
	if !servesHere(a.cfg.Dir) {
		return nil
	}
	names := append(a.public.domain.Names(), a.public.hosts.Served()...)
	return names[:min(len(names), relayauth.MaxNames)]
}

// routePublic says who serves a name: the house it names, then this box, then the others, the
// nearest first.
func (a *Appliance) routePublic(name string) ingress.Route {
	near := a.nearBoxes()
	first, known := a.public.domain.BoxesFor(name)
	if !known {
		return a.routeSite(name, near)
	}
	house := slices.DeleteFunc(slices.Clone(first), func(b ident.BoxID) bool { return !slices.Contains(near, b) })
	others := slices.DeleteFunc(near, func(b ident.BoxID) bool { return slices.Contains(house, b) })
	return ingress.Route{Known: true, Boxes: append(house, others...), House: len(house)}
}

// nearBoxes are this box, and then those in reach, the nearest first.
func (a *Appliance) nearBoxes() []ident.BoxID {
	links := a.host.Links()
	slices.SortStableFunc(links, func(x, y p2p.Link) int {
		return cmp.Or(cmp.Compare(y.State, x.State), cmp.Compare(x.RTT, y.RTT))
	})
	boxes := []ident.BoxID{a.key.BoxID()}
	for _, l := range links {
		if l.State != p2p.None {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}

// servePublic keeps the name and serves visitors until ctx ends.
func (a *Appliance) servePublic(ctx context.Context) error {
	p := &a.public
	defer p.certs.Close()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return p.vault.Run(ctx) })
	group.Go(func() error { return p.domain.Run(ctx) })
	group.Go(func() error { return p.certs.Run(ctx) })
	group.Go(func() error { return p.hosts.Run(ctx) })
	group.Go(func() error { return p.line.Run(ctx) })
	group.Go(func() error { return a.followName(ctx) })
	if p.door != nil {
		group.Go(func() error { return p.door.Serve(ctx, p.https) })
	}
	return group.Wait()
}

// followName wants the certificates of the name that is set, and makes good what a
// stolen box knows.
func (a *Appliance) followName(ctx context.Context) error {
	for {
		news := a.node.News()
		if err := a.wantCerts(ctx); err != nil {
			a.log.Warn("certificates", "err", err)
		}
		if err := a.afterTheft(ctx); err != nil && ctx.Err() == nil {
			a.log.Warn("secrets that a box outside knows are not changed yet", "err", err)
		}
		if err := a.tellRest(ctx); err != nil && ctx.Err() == nil {
			a.log.Warn("the circle is not told whether this house rests", "err", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-news:
		case <-time.After(time.Minute):
		}
	}
}

func (a *Appliance) wantCerts(ctx context.Context) error {
	s, ok, err := a.public.domain.Settings()
	if err == nil {
		a.hasName.Store(ok)
	}
	switch {
	case errors.Is(err, vault.ErrLocked):
		return nil // it comes from another box
	case err != nil:
		return err
	case !ok:
		return a.public.certs.Want(ctx, certs.Order{})
	}
	mark, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return a.public.certs.Want(ctx, certs.Order{
		Domain: s.Domain, Challenges: domain.NewProvider(s).Challenges(), Authority: s.Authority, Roots: s.Roots,
		Email: s.Email, Resolvers: s.Resolvers, Mark: string(mark),
	})
}

// rotatedName notes up to which theft the secrets were changed.
const rotatedName = "domain/rotated"

// afterTheft changes the circle's secret and the certificates' keys once for a box that
// was stolen or has parted: it is the leader's to do. The token only a person can change; status asks for it.
func (a *Appliance) afterTheft(ctx context.Context) error {
	stolen := a.circle.Roster().LastShutOut() // no clock is asked
	if stolen == 0 {
		return nil
	}
	if leads, some := a.leadsCircle(ctx); !leads || !some {
		return nil
	}
	if done, err := a.rotatedSince(stolen); done || err != nil {
		return err
	}
	a.log.Info("secrets that a stolen box knows are changed")
	if err := errors.Join(a.public.vault.Rotate(ctx), a.public.certs.Replace(ctx)); err != nil {
		return err
	}
	return a.public.vault.Put(ctx, rotatedName, strconv.AppendUint(nil, stolen, 10))
}

// rotatedSince reports whether the secrets were changed after a revision of the roster.
func (a *Appliance) rotatedSince(rev uint64) (bool, error) {
	raw, err := a.public.vault.Get(rotatedName)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	done, err := strconv.ParseUint(string(raw), 10, 64)
	return err == nil && done >= rev, nil
}

// secretsExposed reports whether afterTheft is not known to have done its work.
func (a *Appliance) secretsExposed() bool {
	stolen := a.circle.Roster().LastShutOut()
	if stolen == 0 || a.public.vault == nil {
		return false
	}
	done, _ := a.rotatedSince(stolen) // what cannot be read is not known
	return !done
}

func servesHere(dir string) bool { return switchedOn(filepath.Join(dir, statedir.Visitors)) }

// ServeVisitors says whether this box serves visitors of the public name; off: it only passes
// them on to other houses.
func (a *Appliance) ServeVisitors(on bool) error {
	return setSwitch(filepath.Join(a.cfg.Dir, statedir.Visitors), on)
}

var _ vault.Node = (*raftnode.Node)(nil)

// mapTCP are the ports that the router should pass through for visitors, while the circle has a name.
func (a *Appliance) mapTCP() (ports []int) {
	if a.cfg.HTTPS == "" {
		return nil
	}
	for _, at := range []string{a.cfg.HTTPS, a.cfg.HTTP} {
		_, port, err := net.SplitHostPort(at)
		if n, bad := strconv.Atoi(port); err == nil && bad == nil && (n == 443 || n == 80) {
			ports = append(ports, n)
		}
	}
	return ports
}

// publicName tells the status of the name, nil when there is none.
func (a *Appliance) publicName() *status.PublicName {
	if a.public.domain == nil {
		return nil
	}
	s, ok, err := a.public.domain.Settings()
	if err != nil || !ok {
		return nil
	}
	n := &status.PublicName{Domain: s.Domain, Provider: s.ProviderName(), Set: time.UnixMilli(s.Since)}
	if r := a.public.domain.Report(); r.Since != 0 {
		n.Trouble, n.Since = string(r.Trouble), time.UnixMilli(r.Since)
	}
	held := a.public.certs.Held(s.Domain)
	n.Ends, n.Late = held.Ends, held.Due
	return n
}

// Name tells all that is known of the public name; no secrets.
func (a *Appliance) Name() (n api.Name, err error) {
	s, ok, err := a.public.domain.Settings()
	if err != nil || !ok {
		return n, err
	}
	n = api.Name{
		Domain: s.Domain, Provider: s.Provider, Zone: s.Zone, Server: s.Server, KeyName: s.KeyName, Email: s.Email, Authority: s.Authority,
		Names: a.public.domain.OwnNames(), Serves: servesHere(a.cfg.Dir), Door: a.public.door != nil,
		Trouble: string(a.public.domain.Report().Trouble),
	}
	held := a.public.certs.Held(s.Domain)
	n.Ends = held.Ends
	if held.Trouble != nil {
		n.NoCertificate = held.Trouble.Error()
	}
	return n, nil
}

// SetName sets the public name, and has the provider lead it here.
func (a *Appliance) SetName(ctx context.Context, s domain.Settings) error {
	if !a.circle.Claimed() {
		return circle.ErrNoCircle
	}
	return a.public.domain.Set(ctx, s)
}

// RemoveName ends the public name.
func (a *Appliance) RemoveName(ctx context.Context) error { return a.public.domain.Unset(ctx) }

// passkeys is what people log in with at the public name.
func (a *Appliance) passkeys() passkey.Config {
	return passkey.Config{
		Circle: a.circle, Sessions: a.accounts, Keys: a.accounts.Passkeys(), Tongues: a.tongues, Logger: a.log,
		Party: func() (p account.Party, ok bool) {
			for i, name := range a.public.domain.Names() {
				if i == 0 {
					p.Name, p.Circle, ok = name, a.circle.Roster().Name(), true
				}
				p.Origins = append(p.Origins, "https://"+name)
			}
			return p, ok
		},
	}
}
