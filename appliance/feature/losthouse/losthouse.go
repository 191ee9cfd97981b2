// Package losthouse serves the pages about boxes and houses that are permanently lost, and about
// those that come back. Keepers use the pages to declare a box lost or stolen, to replace it, and
// to let a removed box rejoin. If too few houses are left for a majority, a keeper can start a
// takeover, in which the circle continues without the lost houses.
package losthouse

import (
	"slices"
	"time"

	"redhen/appliance/core"
	"redhen/appliance/feature/maintenance"
)

// New returns the feature. Its page about missing changes runs an operation of the feature
// maintenance.
func New(c *core.Core, _ *maintenance.Module) *core.Feature {
	return &core.Feature{
		Name: "losthouse",
		Operations: slices.Concat(
			Removals{Circle: c.Circle, Status: c.Status}.Operations(),
			Takeovers{Circle: c.Circle, Status: c.Status, RejoinManager: c.Rejoin}.Operations(),
		),
		Pages: core.PagesOf(&Pages{Circle: c.Circle, RejoinManager: c.Rejoin, StatusReporter: c.Status, StartedAt: time.Now()}),
	}
}
