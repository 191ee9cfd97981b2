package web

import (
	"errors"
	"slices"

	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/admin/alertui"
	"redhen/appliance/frontend/web/admin/evictionui"
	"redhen/appliance/frontend/web/admin/handoverui"
	"redhen/appliance/frontend/web/admin/mergeui"
	"redhen/appliance/frontend/web/admin/recoveryui"
	"redhen/appliance/frontend/web/admin/splitui"
	"redhen/appliance/frontend/web/user/albumsui"
	"redhen/appliance/frontend/web/user/connectui"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/appliance/frontend/web/user/photosui"
	"redhen/appliance/frontend/web/user/sitesui"
)

// Features holds the pages that other packages serve. The named fields are those that also
// contribute to this package's pages, such as a card on the home page. Files, Photos, Connect and
// Recovery are required. Any other field may be nil, which disables its pages.
type Features struct {
	Files    *filesui.Pages // closed when [Server.Run] returns
	Photos   *photosui.Pages
	Connect  *connectui.Pages
	Recovery *recoveryui.Pages

	Albums   *albumsui.Pages
	Sites    *sitesui.Pages
	Alerts   *alertui.Pages
	Eviction *evictionui.Pages
	Handover *handoverui.Pages
	Merge    *mergeui.Pages
	Split    *splitui.Pages

	// Others are the pages that the Server only routes requests to.
	Others []page.Routes
}

// validate checks that the required fields are set.
func (f Features) validate() error {
	if f.Files == nil || f.Photos == nil || f.Connect == nil || f.Recovery == nil {
		return errors.New("web: incomplete config")
	}
	return nil
}

// routes returns the routes of all enabled features.
func (f Features) routes() []page.Routes {
	return slices.Concat(
		routesOf(f.Files), routesOf(f.Photos), routesOf(f.Connect), routesOf(f.Recovery), routesOf(f.Albums), routesOf(f.Sites),
		routesOf(f.Alerts), routesOf(f.Eviction), routesOf(f.Handover), routesOf(f.Merge), routesOf(f.Split), f.Others,
	)
}

// routesOf returns the routes of pages, or nothing if pages is nil.
func routesOf[P interface {
	comparable
	Routes() page.Routes
}](pages P) []page.Routes {
	if pages == *new(P) {
		return nil
	}
	return []page.Routes{pages.Routes()}
}
