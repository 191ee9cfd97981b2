package boot

import (
	"net/http"

	"redhen/appliance/account/cookie"
	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/feature/sitehost/siteloginui"
	"redhen/appliance/feature/websites"
	"redhen/appliance/feature/websites/render"
	"redhen/appliance/feature/websites/sitesui"
	"redhen/appliance/feature/websites/webxdc"
)

// sitesFeature hosts the websites of the circle. A box without its key offers no site editing.
func (a *Appliance) sitesFeature() feature {
	shared := a.frontendServices
	f := feature{
		operations: websites.Sites{Circle: a.circle, Sites: a.Sites(), Audit: a.auditLog}.Operations(),
		services:   []service{{name: "site drafts", run: shared.draftPreparer.Run, restrictedModes: modeKeyless, outlivesRequests: true}},
	}
	if !a.servesHTTP() {
		return f
	}
	renderer := render.New(a.Sites()) // serves the visitors and the preview in the editor
	a.siteGate = a.newSiteGate(renderer)
	f.pages = append(a.pagesWithKey(sitesui.New(
		sitesui.Config{Sites: new(a.Sites()), HostnameManager: a.gateway.SiteHosts, Thumbnailer: shared.thumbnailGenerator, PhotoLibrary: shared.photoLibrary, SiteRenderer: renderer, DraftPreparer: shared.draftPreparer},
		sitesui.FrontendDeps{SiteAccessGate: a.siteGate, FilePages: a.pages.FilePages, SpaceOpener: a.spaceProvider, BoxSettings: a.circle, WorkingDomain: a.workingDomain},
	)), siteloginui.Routes(a.siteGate))
	return f
}

// newSiteGate creates the access control gate in front of the hosted sites.
func (a *Appliance) newSiteGate(renderer *render.Renderer) *access.Gate {
	houses := func() int { return len(a.circle.Roster().ActiveHouses()) }
	app := webxdc.New(webxdc.Config{SiteOpener: a.Sites(), HouseCount: houses, ThumbnailGenerator: a.frontendServices.thumbnailGenerator, Now: a.localTime}, renderer)
	server := a.frontendServices.draftPreparer.WrapSiteServer(a.Sites(), app)
	return access.New(access.Config{
		Sites: a.Sites().WithServices(), SiteServer: a.gateway.VisitorBandwidthShaper.WrapSiteServer(a.serviceHost.WrapSiteServer(server)), TicketIssuer: a.authenticator, ShareLinks: a.shareLinks, LanguagePrefs: a.languagePrefs, Logger: a.log,
		IsCircleHost: func(host string) bool { return a.webServer.IsOwnHost(host) }, CircleHosts: a.gateway.DomainManager.HostNames, SiteForHost: a.gateway.SiteHosts.SiteNameForHost, SiteHosts: a.gateway.SiteHosts.HostsForSite,
		OriginForHost: a.gateway.OriginForHost, IsOutsideCircleNames: a.gateway.IsOutsideCircleNames,
	})
}

// withSiteIsolation wraps next, the box's own frontends, with the handler that controls access to
// the websites that the circle hosts. It also protects the frontends from those websites, which
// could otherwise set cookies for the frontends or embed their responses.
func (a *Appliance) withSiteIsolation(next http.Handler) http.Handler {
	cookies := cookie.Filter{IsOwnHost: a.webServer.IsOwnHost, CircleFormatLevel: a.raftNode.CircleFormatLevel, TrustsUnprefixedSessionToken: a.acceptsUnprefixedSessionCookie}
	return cookies.Middleware(a.siteGate.Middleware(denyEmbedding(next)))
}

// acceptsUnprefixedSessionCookie reports whether to accept a session token from the cookie without the __Host-
// prefix, although the circle has moved to a format level (the data format version of all its
// boxes) that requires the prefix. A browser that contacted no box between the software update and
// that move still has only the old cookie, as happens in a circle of one box, and its user would
// otherwise be logged out.
//
// The exception is safe because it applies only while the circle hosts no website that could have
// injected the cookie, and because such tokens expire within a month.
func (a *Appliance) acceptsUnprefixedSessionCookie(token string) bool {
	if !a.authenticator.IsFormatLevelOneToken(token) {
		return false
	}
	sites, err := a.Sites().WithServices().List()
	return err == nil && len(sites) == 0
}

// denyEmbedding sets headers that stop browsers from giving a response to a page of another origin,
// whether as an image, a script or a frame. The headers also protect the response if the browser
// authenticates with a remembered password instead of a cookie, or uses plain HTTP, where it does
// not tell the server which site made the request.
func denyEmbedding(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" { // start pages request this path from another origin
			w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
			w.Header().Set("X-Frame-Options", "DENY")
		}
		next.ServeHTTP(w, r)
	})
}
