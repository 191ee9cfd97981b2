package sitesui

import (
	"net/url"

	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/feature/sitehost/site"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
)

// newSiteLink returns the link to a site's management page, with an empty Description.
func newSiteLink(s site.Site) filesui.SiteLink {
	return filesui.SiteLink{Title: s.Title, URL: "/site/" + s.Name}
}

// FileLinks gives the file pages their links to the pages of this package.
type FileLinks struct{ Sites site.Sites }

// FindLink implements [filesui.Sites].
func (f FileLinks) FindLink(spaceName string) *filesui.SiteLink {
	s, err := f.Sites.ByName(spaceName)
	if err != nil {
		return nil
	}
	return new(newSiteLink(s))
}

// Search implements [filesui.Sites].
func (f FileLinks) Search(user ident.AccountID, query string) (list []filesui.SiteLink, _ error) {
	all, err := f.Sites.List()
	wanted := collation.ParseQuery(query)
	for _, s := range all {
		if s.DeletedAt.IsZero() && s.IsVisibleTo(user) && wanted.Matches(s.Title) {
			list = append(list, newSiteLink(s))
		}
	}
	return list, err
}

// NewSiteURL implements [filesui.Sites].
func (FileLinks) NewSiteURL(dir string) string { return "/sites/new?folder=" + url.QueryEscape(dir) }
