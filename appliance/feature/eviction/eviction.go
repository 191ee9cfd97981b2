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
