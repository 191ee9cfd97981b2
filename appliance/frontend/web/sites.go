package web

import (
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/linksui"
	"redhen/appliance/frontend/web/user/sitesui"
	"redhen/provision/ident"
)

// mountSites registers the pages for creating and editing websites.
func (s *Server) mountSites() {
	if s.cfg.Sites.Sites == nil || s.cfg.SiteAccess == nil || s.cfg.ReadOnlyReason != nil {
		return
	}
	s.sitePages = sitesui.New(s.cfg.Sites, sitesui.FrontendDeps{
		SiteAccessGate: s.cfg.SiteAccess, Files: s.filePages, Spaces: s.cfg.Spaces, BoxSettings: s.cfg.Circle,
		BaseURLs: func(q *page.Request) linksui.BaseURLs { return (&request{s, q}).shareLinkBaseURLs() },
	})
	s.mountAuthenticated(s.sitePages.Routes())
	for pattern, fn := range s.sitePages.PublicRoutes() {
		s.routePublic(pattern, func(q *request) error { return fn(q.Request) })
	}
}

// orphanedSiteCards returns a card that asks a keeper about sites that have no editor left.
func (q *request) orphanedSiteCards() []actionCard {
	if q.sitePages == nil {
		return nil
	}
	if n := q.sitePages.OrphanedSiteCount(); n > 0 {
		return []actionCard{{Key: "sites-left", Head: q.Translate("sites.left.head", "n", n), Text: q.Translate("sites.left.text"), Path: sitesui.OrphansPath, Button: q.Translate("deed.answer")}}
	}
	return nil
}

// siteRemovalNotice explains what happens to a user's sites when the account is removed.
func (q *request) siteRemovalNotice(who ident.AccountID) string {
	if q.sitePages == nil {
		return ""
	}
	return q.sitePages.AccountClosureNotice(q.Request, who)
}
