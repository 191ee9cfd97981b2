package web

import (
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/user/linksui"
	"redhen/appliance/frontend/web/user/sitesui"
	"redhen/provision/ident"
)

// mountSites serves the pages of those who make websites.
func (s *Server) mountSites() {
	if s.cfg.Sites.Sites == nil || s.cfg.Gate == nil || s.cfg.OnlyShows != nil {
		return
	}
	s.sites = sitesui.New(s.cfg.Sites, sitesui.Beside{
		Gate: s.cfg.Gate, Files: s.files, Spaces: s.cfg.Spaces, Keeper: s.cfg.Circle,
		Doors: func(q *page.Request) linksui.Doors { return (&request{s, q}).linkDoors() },
	})
	s.mount(s.sites.Routes())
	for pattern, fn := range s.sites.Open() {
		s.open(pattern, func(q *request) error { return fn(q.Request) })
	}
}

// sitesLeft asks a keeper about sites that have no maker left.
func (q *request) sitesLeft() []deed {
	if q.sites == nil {
		return nil
	}
	if n := q.sites.Orphans(); n > 0 {
		return []deed{{Key: "sites-left", Head: q.Say("sites.left.head", "n", n), Text: q.Say("sites.left.text"), Path: sitesui.LeftPath, Button: q.Say("deed.answer")}}
	}
	return nil
}

// sitesAfter says what becomes of somebody's sites when their account ends.
func (q *request) sitesAfter(who ident.AccountID) string {
	if q.sites == nil {
		return ""
	}
	return q.sites.After(q.Request, who)
}
