package alerts

import "redhen/appliance/core"

// New returns the feature.
func New(c *core.Core) *core.Feature {
	return &core.Feature{Name: "alerts", Pages: core.PagesOf(&Pages{Notifier: c.Alerts, Circle: c.Circle})}
}
