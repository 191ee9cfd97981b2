package losthouse

import (
	"slices"

	"redhen/appliance/core"
)

// Module is the feature.
type Module struct {
	core.Feature
	RecoveryPages *Pages
}

// New returns the feature.
func New(c *core.Core) *Module {
	m := &Module{RecoveryPages: &Pages{Circle: c.Circle, RejoinManager: c.Rejoin, StatusReporter: c.Status}}
	m.Feature = core.Feature{
		Name: "losthouse",
		Operations: slices.Concat(
			Removals{Circle: c.Circle, Status: c.Status}.Operations(),
			Takeovers{Circle: c.Circle, Status: c.Status, RejoinManager: c.Rejoin}.Operations(),
		),
	}
	return m
}
