package losthouse

import (
	"slices"

	"redhen/appliance/core"
)

// New returns the feature.
func New(c *core.Core) *core.Feature {
	return &core.Feature{
		Name: "losthouse",
		Operations: slices.Concat(
			Removals{Circle: c.Circle, Status: c.Status}.Operations(),
			Takeovers{Circle: c.Circle, Status: c.Status, RejoinManager: c.Rejoin}.Operations(),
		),
		Pages: core.PagesOf(&Pages{Circle: c.Circle, RejoinManager: c.Rejoin, StatusReporter: c.Status}),
	}
}
