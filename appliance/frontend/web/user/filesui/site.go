package filesui

import (
	"net/url"

	"redhen/appliance/feature/site"
	"redhen/appliance/frontend/page"
	"redhen/provision/text/collation"
)

// SiteLink leads to a site: its makers to its page, and others to the site itself.
type SiteLink struct{ Title, URL, Description string }

// NewSiteLink returns that of a site, with nothing About it.
func NewSiteLink(s site.Site) SiteLink { return SiteLink{Title: s.Title, URL: "/site/" + s.Name} }

// findSiteLink returns the site that a space is, nil for any other.
func (p *Pages) findSiteLink(name string) *SiteLink {
	if p.cfg.Sites == nil {
		return nil
	}
	s, err := p.cfg.Sites.ByName(name)
	if err != nil {
		return nil
	}
	return new(NewSiteLink(s))
}

// isPersonalSpace reports whether they are the person's own files.
func (p pathRequest) isPersonalSpace() bool { return p.album == nil && p.site == nil }

// searchSites returns the sites that a search finds by their titles, of those that whoever asks sees.
func (p *Pages) searchSites(q *page.Request, query string) (list []SiteLink, _ error) {
	if p.cfg.Sites == nil || query == "" {
		return nil, nil
	}
	all, err := p.cfg.Sites.List()
	wanted := collation.ParseQuery(query)
	for _, s := range all {
		if s.DeletedAt.IsZero() && s.IsVisibleTo(q.User.Account) && wanted.Matches(s.Title) {
			list = append(list, NewSiteLink(s))
		}
	}
	return list, err
}

// DescribeSpaceCopies says in which houses a space is complete. "/live/kept/NAME" keeps that up to date.
func (p *Pages) DescribeSpaceCopies(q *page.Request, name string) string {
	return pathRequest{pageRequest: &pageRequest{p, q}, spaceName: name, path: "/"}.buildReplicationBody().SummaryText
}

// newSiteURL is the page that makes a site of this folder, or at the top a new one; empty where none is made.
func (p pathRequest) newSiteURL() string {
	switch {
	case p.cfg.Sites == nil || !p.isPersonalSpace():
		return ""
	case p.path == "/":
		return "/sites/new"
	}
	return "/sites/new?folder=" + url.QueryEscape(p.path)
}
