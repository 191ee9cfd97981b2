package filesui

import (
	"net/url"

	"redhen/appliance/feature/site"
	"redhen/appliance/frontend/page"
	"redhen/provision/text/collation"
)

// SiteLink leads to a site: its makers to its page, and others to the site itself.
type SiteLink struct{ Title, URL, About string }

// LinkToSite returns that of a site, with nothing About it.
func LinkToSite(s site.Site) SiteLink { return SiteLink{Title: s.Title, URL: "/site/" + s.Name} }

// site returns the site that a space is, nil for any other.
func (p *Pages) site(name string) *SiteLink {
	if p.cfg.Sites == nil {
		return nil
	}
	s, err := p.cfg.Sites.Named(name)
	if err != nil {
		return nil
	}
	return new(LinkToSite(s))
}

// own reports whether they are the person's own files.
func (p place) own() bool { return p.album == nil && p.site == nil }

// sitesCalled returns the sites that a search finds by their titles, of those that whoever asks sees.
func (p *Pages) sitesCalled(q *page.Request, query string) (list []SiteLink, _ error) {
	if p.cfg.Sites == nil || query == "" {
		return nil, nil
	}
	all, err := p.cfg.Sites.All()
	wanted := collation.Look(query)
	for _, s := range all {
		if s.Ended.IsZero() && s.Shows(q.Who.Account) && wanted.In(s.Title) {
			list = append(list, LinkToSite(s))
		}
	}
	return list, err
}

// Kept says in which houses a space is complete. "/live/kept/NAME" keeps that up to date.
func (p *Pages) Kept(q *page.Request, name string) string {
	return place{request: &request{p, q}, space: name, path: "/"}.where().Words
}

// toSite is the page that makes a site of this folder, or at the top a new one; empty where none is made.
func (p place) toSite() string {
	switch {
	case p.cfg.Sites == nil || !p.own():
		return ""
	case p.path == "/":
		return "/sites/new"
	}
	return "/sites/new?folder=" + url.QueryEscape(p.path)
}
