package appliance

import (
	"redhen/appliance/feature/site"
	"redhen/appliance/frontend/sitehost/access"
	"redhen/appliance/frontend/sitehost/webxdc"
)

// newSiteGate creates the access control gate in front of the hosted sites.
func (a *Appliance) newSiteGate() *access.Gate {
	return access.New(access.Config{
		Sites: a.Sites().WithServices(), SiteServer: a.gateway.VisitorBandwidthShaper.WrapSiteServer(a.serviceHost.WrapSiteServer(a.newSiteServer())), TicketIssuer: a.authenticator, ShareLinks: a.shareLinks, LanguagePrefs: a.languagePrefs, Logger: a.log,
		IsCircleHost: func(host string) bool { return a.webServer.IsOwnHost(host) }, CircleHosts: a.gateway.DomainManager.HostNames, SiteForHost: a.gateway.SiteHosts.SiteNameForHost, SiteHosts: a.gateway.SiteHosts.HostsForSite,
		OriginForHost: a.gateway.OriginForHost,
	})
}

// newSiteServer returns the server for requests to hosted websites that have passed the access
// check.
func (a *Appliance) newSiteServer() site.Server {
	houses := func() int { return len(a.circle.Roster().ActiveHouses()) }
	return webxdc.New(webxdc.Config{SiteOpener: a.Sites(), HouseCount: houses, ThumbnailGenerator: a.frontendServices.thumbnailGenerator, Now: a.localTime}, a.siteRenderer)
}

// SiteGate returns the access control gate of the hosted sites, or nil if HTTP is disabled.
func (a *Appliance) SiteGate() *access.Gate { return a.siteGate }
