package filesui

import (
	"net/url"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/frontend/page"
	"redhen/provision/text/collation"
)

// SiteLink is a link to a site. For the site's authors it leads to the management page, and for
// other users to the site itself.
type SiteLink struct{ Title, URL, Description string }

// NewSiteLink returns the link to a site's management page, with an empty Description.
func NewSiteLink(s site.Site) SiteLink { return SiteLink{Title: s.Title, URL: "/site/" + s.Name} }

// findSiteLink returns the link to the site that is stored in the named space. It returns nil if
// the space is not a site.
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

// isPersonalSpace reports whether the request is for the user's own files, rather than for an album
// or a site.
func (p pathRequest) isPersonalSpace() bool { return p.album == nil && p.site == nil }

// searchSites returns the sites that the current user may see and whose titles match query.
func (p *Pages) searchSites(q *page.Request, query string) (list []SiteLink, _ error) {
	if p.cfg.Sites == nil || query == "" {
		return nil, nil
	}
	all, err := p.cfg.Sites.List()
	wanted := collation.ParseQuery(query)
	for _, s := range all {
		if s.DeletedAt.IsZero() && s.IsVisibleTo(q.UserSession.Account) && wanted.Matches(s.Title) {
			list = append(list, NewSiteLink(s))
		}
	}
	return list, err
}

// DescribeSpaceCopies says which houses have a complete copy of the named space. The route
// "/live/kept/NAME" serves live updates of this text.
func (p *Pages) DescribeSpaceCopies(q *page.Request, name string) string {
	return pathRequest{pageRequest: &pageRequest{p, q}, spaceName: name, path: "/"}.buildReplicationBody().SummaryText
}

// newSiteURL returns the URL of the page that creates a website from the folder dir, or "" if the
// folder cannot be published.
func (p pathRequest) newSiteURL(dir string) string {
	if p.cfg.Sites == nil || !p.isPersonalSpace() || dir == "/" || p.checkNotCalendarData(dir) != nil {
		return ""
	}
	return "/sites/new?folder=" + url.QueryEscape(dir)
}
