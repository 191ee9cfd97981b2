package appliance

import (
	"redhen/appliance/site"
	"redhen/appliance/site/gate"
	"redhen/appliance/site/press"
	"redhen/appliance/site/updates"
)

// newGate returns what stands before the sites.
func (a *Appliance) newGate() *gate.Gate {
	return gate.New(gate.Config{
		Sites: a.Sites(), Server: a.public.line.Sites(a.siteServer()), Tickets: a.accounts, Links: a.links, Tongues: a.tongues, Logger: a.log,
		Own: func(host string) bool { return a.pages.OwnHost(host) }, Names: a.public.domain.Names, SiteOf: a.public.hosts.SiteOf, Hosts: a.public.hosts.Of,
	})
}

// siteServer answers those whom the gate has let in.
func (a *Appliance) siteServer() site.Server {
	houses := func() int { return len(a.circle.Roster().Houses()) }
	return updates.New(updates.Config{Sites: a.Sites(), Houses: houses, Previews: a.shared.previews, Now: a.now}, press.New(a.Sites()))
}

// Gate returns what stands before the sites; nil at a box without pages.
func (a *Appliance) Gate() *gate.Gate { return a.siteGate }
