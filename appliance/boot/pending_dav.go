package boot

import (
	"redhen/appliance/core"
	"redhen/appliance/feature/albums"
	"redhen/appliance/feature/calendars"
	"redhen/appliance/feature/sitehost"
	"redhen/appliance/frontend/dav"
)

// addPendingDAV passes on the features that package dav still names.
func addPendingDAV(modules []core.Module, cfg *dav.Config) {
	for _, m := range modules {
		switch m := m.(type) {
		case *albums.Module:
			cfg.AlbumLister = m.Albums
		case *sitehost.Module:
			cfg.SiteLister = m.Sites
		case *calendars.Module:
			cfg.Organizer = m.Organizer
		}
	}
}
