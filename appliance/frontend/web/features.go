package web

import (
	"errors"
	"slices"

	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/admin/alertui"
	"redhen/appliance/frontend/web/admin/encryptionui"
	"redhen/appliance/frontend/web/admin/evictionui"
	"redhen/appliance/frontend/web/admin/handoverui"
	"redhen/appliance/frontend/web/admin/mergeui"
	"redhen/appliance/frontend/web/admin/recoveryui"
	"redhen/appliance/frontend/web/admin/splitui"
	"redhen/appliance/frontend/web/user/albumsui"
	"redhen/appliance/frontend/web/user/bucketsui"
	"redhen/appliance/frontend/web/user/connectui"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/appliance/frontend/web/user/photosui"
	"redhen/appliance/frontend/web/user/servicesui"
	"redhen/appliance/frontend/web/user/sharedui"
	"redhen/appliance/frontend/web/user/sitesui"
)

// Features holds the pages that other packages serve. The named fields are those that also
// contribute to this package's pages, such as a card on the home page. FilePages, PhotoPages,
// ConnectPages and RecoveryPages are required. Any other field may be nil, which disables its
// pages.
type Features struct {
	FilePages     *filesui.Pages // closed when [Server.Run] returns
	PhotoPages    *photosui.Pages
	ConnectPages  *connectui.Pages
	RecoveryPages *recoveryui.Pages

	AlbumPages      *albumsui.Pages
	SharedPages     *sharedui.Pages
	SitePages       *sitesui.Pages
	BucketPages     *bucketsui.Pages
	AlertPages      *alertui.Pages
	EncryptionPages *encryptionui.Pages
	EvictionPages   *evictionui.Pages
	HandoverPages   *handoverui.Pages
	MergePages      *mergeui.Pages
	ServicePages    *servicesui.Pages
	SplitPages      *splitui.Pages

	// OtherRoutes are the pages that the Server only routes requests to.
	OtherRoutes []page.Routes
}

// validate checks that the required fields are set.
func (f Features) validate() error {
	if f.FilePages == nil || f.PhotoPages == nil || f.ConnectPages == nil || f.RecoveryPages == nil {
		return errors.New("web: incomplete config")
	}
	return nil
}

// hasUnread reports whether the Shared tab has news for the current user.
func (f Features) hasUnread(q *page.Request) bool {
	return f.SharedPages != nil && f.SharedPages.HasUnread(q)
}

// routes returns the routes of all enabled features.
func (f Features) routes() []page.Routes {
	return slices.Concat(
		routesOf(f.FilePages), routesOf(f.PhotoPages), routesOf(f.ConnectPages), routesOf(f.RecoveryPages), routesOf(f.AlbumPages), routesOf(f.SharedPages), routesOf(f.SitePages),
		routesOf(f.BucketPages), routesOf(f.AlertPages), routesOf(f.EncryptionPages), routesOf(f.EvictionPages), routesOf(f.HandoverPages), routesOf(f.MergePages), routesOf(f.ServicePages), routesOf(f.SplitPages), f.OtherRoutes,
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
