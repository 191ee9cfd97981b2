package dav

import (
	"slices"
	"strings"
	"time"
)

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
	var albums, sites []RootFolder
	if rs.handler.cfg.ListAlbums != nil {
		albums, err = rs.handler.cfg.ListAlbums(rs.account)
	}
	if rs.handler.cfg.Sites != nil && err == nil {
		sites, err = rs.handler.cfg.Sites.ListEditable(rs.account)
	}
	for _, a := range albums {
		all = append(all, albumOrSiteFolder{a.Name, a.SpaceName, a.CreatedAt, false})
	}
	for _, s := range sites {
		siteFolder := albumOrSiteFolder{s.Name, s.SpaceName, s.CreatedAt, true}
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
	sites := rs.handler.cfg.Sites
	return sites != nil && sites.IsSiteName(name)
}
