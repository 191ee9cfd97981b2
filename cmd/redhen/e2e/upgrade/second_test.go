//go:build e2e

package upgrade

import (
	"encoding/base64"
	"net/http"
	"testing"

	"redhen/appliance/frontend/api"
	"redhen/images/layout"
)

// Boxes of the second release and of this one share a circle, whichever of them invites or writes.
// A box can go back until the last one is upgraded. Then the level rises, and all data is there.
func TestSecondRelease_SharesACircleAndUpgrades(t *testing.T) {
	t.Parallel()
	old, now := buildOld(t, second, "redhen"), build(t, "")
	c := found(t, old, 2)
	c.agree(2, c.boxes...)
	app, err := c.boxes[1].AddDevice(t.Context(), keeper(1), "Phone")
	must(t, err)
	l := c.load()
	c.runs(0, now)
	c.grows(1, now)
	c.grows(0, old)
	c.invites(0, 1, "Zoë Müller", "zoe")
	c.invites(1, 0, "Ben Carter", "ben")
	c.runs(0, old)
	l.goesOn(c.boxes[:2]...)
	c.runs(0, now)

	// The old boxes apply a theft like the new ones, although they record less of it.
	stolen := c.boxes[3]
	c.boxes = c.boxes[:3]
	defer stolen.Stop()
	for i, missing := 0, 1; missing > 0; i++ {
		c.soon(func() error {
			agreed, err := c.boxes[0].Gone(t.Context(), api.Gone{Box: "box3", Stolen: true, Keeper: keeper(i), Password: password, Confirm: "House 3"})
			missing = agreed.More
			return err
		})
	}
	c.prints(c.boxes[1], "was marked as stolen", "diary")
	l.alike(2, c.boxes...)

	c.runs(1, now)
	c.agree(layout.Level, c.boxes...)
	l.goesOn(c.boxes[:2]...)
	l.isAt(c.boxes...)
	l.alike(layout.Level, c.boxes...)
	if got := c.door(2, 1).do("PROPFIND", "", "", "Depth", "0", "Authorization", basic(keeper(1), app.Password)); got.code != http.StatusMultiStatus {
		t.Errorf("an app password of the old release: %d", got.code)
	}
	c.boxes[1].Stop()
	c.refuses(c.boxes[1].Config, old)
}

func basic(login, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(login+":"+password))
}
