package security

import "redhen/appliance/core"

// Module is the feature.
type Module struct {
	core.Feature
	SecurityPages *Pages
}

// New returns the feature.
func New(c *core.Core) *Module {
	pages := &Pages{Log: c.Audit, RemovePasskey: c.Circle.RemovePasskey}
	return &Module{core.Feature{Name: "security", Pages: core.PagesOf(pages)}, pages}
}
