//go:build night

package sharelink_test

import (
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/sharelink"
)

// Rule: of two houses the one that is left opens a link for an hour, and again when the other is known to be gone.
func TestOfTwoHousesOneBurns(t *testing.T) {
	inCircle(t, 2, func(c *circle) {
		ada := c.oak.LoggedIn("ada")
		l := c.link(ada)
		time.Sleep(5 * time.Minute) // nobody looks
		c.oak.Burn()
		time.Sleep(sharelink.Alone - 3*time.Minute)
		c.opens(l, c.mill)
		time.Sleep(3 * time.Minute)
		c.rests(l, c.mill, lostTouch)
		ada.At = c.mill
		c.says(ada.Get("/links"), 200, "Links rest at this house")
		c.says(ada.Get("/links/new?space="+c.album), 200, "Too few houses are in reach")

		c.must(c.mill.Circle().TakeOver(c.t.Context(), []string{"Oak Street"}, "bert", appliancetest.Password("bert")))
		c.Until("it opens", time.Minute, func() bool { return c.mill.Browser().Get(l.at).Status == 200 })
		c.opens(l, c.mill)
	})
}
