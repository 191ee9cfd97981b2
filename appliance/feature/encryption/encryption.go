// Package encryption serves the pages for disk encryption. Every user can see which boxes are
// protected. Keepers turn encryption on and off, print the recovery code and approve locked boxes.
package encryption

import "redhen/appliance/core"

// New returns the feature. Package disklock does the work, because a box needs its disk key before
// any feature can be created.
func New(c *core.Core) *core.Feature {
	return &core.Feature{
		Name:       "encryption",
		Operations: Encryption{Circle: c.Circle, Manager: c.DiskLock}.Operations(),
		Pages:      c.PagesWithKey(&Pages{Manager: c.DiskLock}),
	}
}
