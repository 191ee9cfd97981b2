// Package alerts serves the alert settings page. Users set the email address at which they receive
// alerts. Keepers also configure the circle's mail server and create a password for the metrics
// endpoint, for use by a monitoring system.
package alerts

import "redhen/appliance/core"

// New returns the feature.
func New(c *core.Core) *core.Feature {
	return &core.Feature{Name: "alerts", Pages: core.PagesOf(&Pages{Notifier: c.Alerts, Circle: c.Circle})}
}
