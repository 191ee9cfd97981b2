package security

import "redhen/appliance/core"

// New returns the feature.
func New(c *core.Core) *core.Feature {
	pages := &Pages{Log: c.Audit, RemovePasskey: c.Circle.RemovePasskey}
	return &core.Feature{Name: "security", Pages: core.PagesOf(pages)}
}
