package web

import (
	"strings"
	"testing"

	"redhen/appliance/frontend/sitehost/shaper"
)

// Rule: the keeper reads what visitors got of the line, and that the house rests when they have had all.
func TestTheKeeperReadsWhatVisitorsGot(t *testing.T) {
	share := shaper.New(shaper.Config{Monthly: 2000})
	w := newWorldWith(t, func(c *Config) { c.Outside.Line = share })
	w.found()
	b := w.loggedIn("ada")
	for _, want := range []string{"Of that, 1.0 kB are used", "it sends those of sites to the other houses"} {
		if err := share.Take(t.Context(), 1000); err != nil {
			t.Fatal(err)
		}
		if body, _ := b.get("/box"); !strings.Contains(body, want) {
			t.Errorf("the page lacks %q: %s", want, between(body, "Internet line", "<input"))
		}
	}
}
