package web

import (
	"testing"

	"redhen/appliance/public/shaper"
)

// TestBoxSettings_ShowVisitorBandwidth checks that the keeper sees how much bandwidth visitors have
// used, and that the house stops serving them once their allowance is used up.
func TestBoxSettings_ShowVisitorBandwidth(t *testing.T) {
	limiter := shaper.New(shaper.Config{MonthlyQuotaBytes: 2000})
	w := newTestEnvWith(t, func(c *testConfig) { c.Shaper = limiter })
	w.createCircle()
	b := w.newLoggedInBrowser("ada")
	for _, want := range []string{"1.0 kB used so far", "website visitors are sent to other houses"} {
		if err := limiter.WaitN(t.Context(), 1000); err != nil {
			t.Fatal(err)
		}
		b.Get("/box").WantHTML(want)
	}
}
