//go:build night

package sharing_test

import (
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/sharing/sharelink"
)

// TestLink_SuspendedAfterLosingOneOfTwoHouses checks that when one of two houses is lost, the other
// serves a share link for an hour and then refuses it for lack of a quorum. It serves the link
// again after a keeper has declared the first house permanently lost.
func TestLink_SuspendedAfterLosingOneOfTwoHouses(t *testing.T) {
	runInLinkCircle(t, 2, func(c *linkEnv) {
		ada := c.oak.LoggedInBrowser("ada")
		l := c.createLink(ada)
		time.Sleep(5 * time.Minute) // no visitors during this time
		c.oak.Destroy()
		time.Sleep(sharelink.MaxTimeWithoutQuorum - 3*time.Minute)
		c.assertOpens(l, c.mill)
		time.Sleep(3 * time.Minute)
		c.assertSuspended(l, c.mill, noQuorumMessage)
		ada.TargetBox = c.mill
		ada.Get("/links").WantStatus(200).WantText("Links are paused at this house")
		ada.Get("/links/new?space=" + c.albumName).WantStatus(200).WantText("Too few houses are online")

		c.must(c.mill.Circle().TakeOver(c.t.Context(), []string{"Oak Street"}, "bert", appliancetest.PasswordFor("bert")))
		c.WaitUntil("it opens", time.Minute, func() bool { return c.mill.NewBrowser().Get(l.publicURL).StatusCode == 200 })
		c.assertOpens(l, c.mill)
	})
}
