package appliance

import (
	"redhen/appliance/feature/site"
	"redhen/appliance/frontend/sitehost/access"
	"redhen/appliance/frontend/sitehost/render"
	"redhen/appliance/frontend/sitehost/webxdc"
)

// newSiteGate returns what stands before the sites.
func (a *Appliance) newSiteGate() *access.Gate {
	return access.New(access.Config{
		Sites: a.Sites(), Server: a.public.shaper.WrapSiteServer(a.newSiteServer()), Tickets: a.accounts, ShareLinks: a.shareLinks, LanguagePrefs: a.languagePrefs, Logger: a.log,
		IsCircleHost: func(host string) bool { return a.webServer.IsOwnHost(host) }, CircleHosts: a.public.domain.HostNames, SiteForHost: a.public.siteHosts.SiteNameForHost, SiteHosts: a.public.siteHosts.HostsForSite,
	})
}

// newSiteServer answers those whom the gate has let in.
func (a *Appliance) newSiteServer() site.Server {
	houses := func() int { return len(a.circle.Roster().Houses()) }
	return webxdc.New(webxdc.Config{Sites: a.Sites(), HouseCount: houses, Thumbnails: a.shared.thumbnails, Now: a.localTime}, render.New(a.Sites()))
}

// SiteGate returns what stands before the sites; nil at a box without pages.
func (a *Appliance) SiteGate() *access.Gate { return a.siteGate }
