// Package files lets users browse, upload, export and rewind their files.
package files

import (
	"slices"
	"time"

	"redhen/appliance/core"
	"redhen/appliance/feature/albums"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/files/export"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/feature/photos/photolib"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/sitehost/site"
)

// Module is the feature.
type Module struct {
	core.Feature
	FilePages *filesui.Pages // nil if HTTP is disabled
}

// New returns the feature.
func New(c *core.Core, shares *albums.Module, library *photolib.Library, pendingOrganizer *organizer.Organizer) *Module {
	sites, buckets := site.New(site.Config{CircleState: c.Node, Box: c.BoxID, UnrestrictedView: c.Spaces.FullAccessConfig}), bucket.New(c.Node)
	source := export.Source{Spaces: &c.Spaces, Albums: shares.Albums, Sites: sites, Buckets: buckets, Organizer: pendingOrganizer}
	source.Programs = export.Programs{Services: service.NewRegistry(sites, c.BoxID, c.Vault), Space: c.Node.Space, TempDir: c.DataDir, HasRoom: c.HasRoom}
	m := &Module{Feature: core.Feature{Name: "files"}}
	m.Operations = slices.Concat(
		Files{Circle: c.Circle, Spaces: c.Spaces, Buckets: buckets, Export: source, Logger: c.Log, Audit: c.Audit}.Operations(),
		Rewinds{Service: c.Rewind, Audit: c.Audit}.Operations(),
	)
	if !c.Config.ServesHTTP() {
		return m
	}
	m.FilePages = filesui.New(filesui.Config{
		SpaceOpener:        c.Spaces,
		AccountLister:      c.Circle,
		Status:             c.Status,
		TrashPurger:        c.Spaces.TrashPurger(c.LocalTime),
		Authenticator:      c.Authenticator,
		Albums:             &shares.Albums,
		Sites:              &sites,
		MonotonicNow:       time.Now,
		ThumbnailGenerator: c.Thumbnails,
		UploadManager:      c.UserUploads,
		Organizer:          pendingOrganizer,
		PhotoLibrary:       library,
		Storage:            c.Spaces,
		Rewind:             c.Rewind,
		Export:             source,
		Buckets:            &buckets,
	})
	return m
}
