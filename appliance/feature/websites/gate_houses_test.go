//go:build long

package websites_test

import "testing"

// TestSiteNames_AvoidHouseNames checks that a new site never gets a name that a house uses, or
// would use, as its subdomain for the circle's web UI.
func TestSiteNames_AvoidHouseNames(t *testing.T) {
	withGateEnv(t, func(c *gateEnv) {
		for title, want := range map[string]string{"Oak Street": "oak-street-2", "Mill Lane House": "mill-lane-house-2", "Hen House": "hen-house"} {
			if got, err := sitesOf(c.oak).AvailableNameForTitle(title); err != nil || got != want {
				t.Errorf("%s: %q, %v; want %q", title, got, err, want)
			}
		}
	})
}
