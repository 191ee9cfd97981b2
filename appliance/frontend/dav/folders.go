package dav

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/sitehost/site"
)

// SiteLister finds the websites of the circle. [site.Sites] implements it.
type SiteLister interface {
	List() ([]site.Site, error)
	ByName(name string) (site.Site, error)
}

// albumOrSiteFolder is an album or a website that appears as a top-level folder in /dav/.
type albumOrSiteFolder struct {
	folderName, spaceName string
	createdAt             time.Time
	isSite                bool
}

// listSharedFolders returns the albums and websites that appear as folders for the account. If an
// album and a site have the same name, the older one keeps the name and the newer one gets a
// suffix. Otherwise a client that writes to an existing folder could suddenly be writing to a
// different space.
func (rs *requestState) listSharedFolders() (all []albumOrSiteFolder, err error) {
	var albums []album.Album
	var sites []site.Site
	if rs.handler.cfg.AlbumLister != nil {
		albums, err = rs.handler.cfg.AlbumLister.ListForUser(rs.account)
	}
	if rs.handler.cfg.SiteLister != nil && err == nil {
		sites, err = rs.handler.cfg.SiteLister.List()
	}
	for _, a := range albums {
		all = append(all, albumOrSiteFolder{a.FolderName, a.SpaceName, a.CreatedAt, false})
	}
	for _, s := range sites {
		if !s.HasEditor(rs.account) || !s.DeletedAt.IsZero() {
			continue
		}
		siteFolder := albumOrSiteFolder{s.Name, s.Name, s.CreatedAt, true}
		if i := slices.IndexFunc(all, func(a albumOrSiteFolder) bool { return strings.EqualFold(a.folderName, s.Name) }); i >= 0 && all[i].createdAt.After(s.CreatedAt) {
			all[i].folderName += " (album)"
		} else if i >= 0 {
			siteFolder.folderName += " (site)"
		}
		all = append(all, siteFolder)
	}
	return all, err
}

func (rs *requestState) isSiteName(name string) bool {
	if rs.handler.cfg.SiteLister == nil {
		return false
	}
	_, err := rs.handler.cfg.SiteLister.ByName(name)
	return err == nil
}
