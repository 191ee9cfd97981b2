// Package eviction informs users about pending evictions and lost spaces. A space is a tree of
// files, such as a user's own files or an album. An eviction removes a box's copy of a space after
// a notice period, because the box's keeper no longer wants to store it. A space is lost if no box
// has a copy.
//
// The package provides the cards on the home page, a download of all affected spaces, and the page
// on which an owner resets a lost space.
package eviction

import (
	"redhen/appliance/core"
	"redhen/appliance/feature/files"
)

// New returns the feature.
func New(c *core.Core, browser *files.Module) *core.Feature {
	pages := &Pages{Node: c.Node, StatusReporter: c.Status, FilePages: browser.FilePages}
	return &core.Feature{Name: "eviction", Pages: core.PagesOf(pages)}
}
