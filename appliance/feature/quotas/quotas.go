// Package quotas serves the pages on which a keeper sets the storage quota of each user on their
// box, and the box's monthly traffic cap.
package quotas

import "redhen/appliance/core"

// New returns the feature.
func New(c *core.Core) *core.Feature {
	return &core.Feature{
		Name:       "quotas",
		Operations: TrafficCaps{Tracker: c.Traffic}.Operations(),
		Pages:      core.PagesOf(&Pages{Circle: c.Circle, StatusReporter: c.Status}),
	}
}
