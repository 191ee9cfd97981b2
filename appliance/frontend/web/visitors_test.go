package web

import (
	"strings"
	"testing"

	"redhen/appliance/frontend/sitehost/shaper"
)

// Rule: the keeper reads what visitors got of the line, and that the house rests when they have had all.
func TestBoxSettings_ShowVisitorBandwidth(t *testing.T) {
	limiter := shaper.New(shaper.Config{MonthlyQuotaBytes: 2000})
	w := newTestEnvWith(t, func(c *Config) { c.ShareLinks.Shaper = limiter })
	w.createCircle()
	b := w.newLoggedInBrowser("ada")
	for _, want := range []string{"Of that, 1.0 kB are used", "it sends those of sites to the other houses"} {
		if err := limiter.WaitN(t.Context(), 1000); err != nil {
			t.Fatal(err)
		}
		if body, _ := b.get("/box"); !strings.Contains(body, want) {
			t.Errorf("the page lacks %q: %s", want, textBetween(body, "Internet line", "<input"))
		}
	}
}
