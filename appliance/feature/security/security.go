// Package security serves the page "Security activity". It shows users what was done in their name
// without their login, and lets them revoke the credentials that came from it.
package security

import "redhen/appliance/core"

// New returns the feature.
func New(c *core.Core) *core.Feature {
	pages := &Pages{Log: c.Audit, FindAccount: c.Circle.Account, RemovePasskey: c.Circle.RemovePasskey}
	return &core.Feature{Name: "security", Pages: core.PagesOf(pages)}
}
