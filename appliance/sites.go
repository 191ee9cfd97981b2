package appliance

import (
	"redhen/appliance/feature/site"
	"redhen/appliance/frontend/sitehost/access"
	"redhen/appliance/frontend/sitehost/render"
	"redhen/appliance/frontend/sitehost/webxdc"
)

// newGate returns what stands before the sites.
func (a *Appliance) newGate() *access.Gate {
	return access.New(access.Config{
		Sites: a.Sites(), Server: a.public.line.Sites(a.siteServer()), Tickets: a.accounts, Links: a.links, Tongues: a.tongues, Logger: a.log,
		Own: func(host string) bool { return a.pages.OwnHost(host) }, Names: a.public.domain.Names, SiteOf: a.public.hosts.SiteOf, Hosts: a.public.hosts.Of,
	})
}

// siteServer answers those whom the gate has let in.
func (a *Appliance) siteServer() site.Server {
	houses := func() int { return len(a.circle.Roster().Houses()) }
	return webxdc.New(webxdc.Config{Sites: a.Sites(), Houses: houses, Previews: a.shared.previews, Now: a.now}, render.New(a.Sites()))
}

// Gate returns what stands before the sites; nil at a box without pages.
func (a *Appliance) Gate() *access.Gate { return a.siteGate }
