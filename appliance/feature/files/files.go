// Package files lets users browse, upload, export and rewind their files.
package files

import (
	"context"
	"slices"
	"time"

	"redhen/appliance/core"
	"redhen/appliance/feature/albums"
	"redhen/appliance/feature/files/export"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/files/photolib"
	"redhen/appliance/frontend/api"
)

// Module is the feature. Other features extend it before the box runs.
type Module struct {
	core.Feature
	FilePages *filesui.Pages // nil if HTTP is disabled
	Export    *export.Source

	treeFinders []TreeFinder
}

// TreeFinder returns the tree of a space that does not consist of files. It returns false if it does
// not know the name, or if the caller may not read that space.
type TreeFinder func(by api.Caller, name string) (export.Tree, bool)

// AddTreeFinder lets the operations that read a named space read another kind of space.
func (m *Module) AddTreeFinder(find TreeFinder) { m.treeFinders = append(m.treeFinders, find) }

func (m *Module) findTree(by api.Caller, name string) (export.Tree, bool) {
	for _, find := range m.treeFinders {
		if tree, ok := find(by, name); ok {
			return tree, true
		}
	}
	return nil, false
}

// New returns the feature.
func New(c *core.Core, shares *albums.Module, library *photolib.Library) *Module {
	source := &export.Source{Spaces: &c.Spaces, Albums: shares.Albums, Node: c.Node}
	m := &Module{Feature: core.Feature{Name: "files"}, Export: source}
	m.Operations = slices.Concat(
		Files{Circle: c.Circle, Spaces: c.Spaces, FindTree: m.findTree, Export: source, Logger: c.Log, Audit: c.Audit}.Operations(),
		Uploads{Circle: c.Circle, Spaces: c.Spaces, Audit: c.Audit}.Operations(),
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
		MonotonicNow:       time.Now,
		ThumbnailGenerator: c.Thumbnails,
		UploadManager:      c.UserUploads,
		PhotoLibrary:       library,
		Storage:            c.Spaces,
		BoxSettings:        c.Circle.BoxSettings,
		Rewind:             c.Rewind,
		Export:             source,
	})
	m.Pages = core.PagesOf(m.FilePages)
	m.Workers = append(m.Workers, core.Worker{Name: "file uploads", Run: m.abortUploadsAtShutdown, Modes: core.ModeKeyless, Stop: core.StopAsRequest})
	return m
}

// abortUploadsAtShutdown waits until ctx is done, and then aborts the uploads that are in progress.
func (m *Module) abortUploadsAtShutdown(ctx context.Context) error {
	<-ctx.Done()
	m.FilePages.Close()
	return nil
}
