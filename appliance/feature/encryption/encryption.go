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
