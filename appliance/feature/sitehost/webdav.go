package sitehost

import (
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/frontend/dav"
	"redhen/provision/ident"
)

// siteFolders shows the websites as WebDAV folders.
type siteFolders struct{ sites site.Sites }

// ListEditable implements [dav.SiteLister].
func (f siteFolders) ListEditable(user ident.AccountID) (folders []dav.RootFolder, _ error) {
	all, err := f.sites.List()
	for _, s := range all {
		if s.HasEditor(user) && s.DeletedAt.IsZero() {
			folders = append(folders, dav.RootFolder{Name: s.Name, SpaceName: s.Name, CreatedAt: s.CreatedAt})
		}
	}
	return folders, err
}

// IsSiteName implements [dav.SiteLister].
func (f siteFolders) IsSiteName(name string) bool {
	_, err := f.sites.ByName(name)
	return err == nil
}
