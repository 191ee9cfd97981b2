//go:build !race || long

package sharing_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/sharing/sharelink"
	"redhen/provision/testtier"
)

const (
	noQuorumMessage    = "has lost contact with another server"
	timeUnknownMessage = "clock isn’t set"
)

// TestLink_OpensAfterLosingOneOfThreeHouses checks that when one of three houses is lost, the other
// two open a link immediately and keep doing so until it expires or is revoked.
func TestLink_OpensAfterLosingOneOfThreeHouses(t *testing.T) {
	testtier.LongOnly(t)
	runInLinkCircle(t, 3, func(c *linkEnv) {
		ada := c.oak.LoggedInBrowser("ada")
		lasting, short := c.createLink(ada), c.createLink(ada)
		c.assertOpens(lasting, c.hill) // immediately after the link is created
		list, err := shareLinksOf(c.oak).ListForUser(c.ada)
		if c.must(err); time.Until(time.UnixMilli(list[0].ExpiresAt)).Round(time.Minute) != 30*24*time.Hour {
			c.t.Errorf("it ends at %v", time.UnixMilli(list[0].ExpiresAt))
		}
		c.must(shareLinksOf(c.oak).Update(c.t.Context(), c.ada, list[0].KeyHash, sharelink.Settings{AllowView: true, Lifetime: time.Minute}, false))

		c.oak.Destroy()
		c.assertOpens(lasting, c.mill, c.hill)
		c.assertOpens(short, c.mill, c.hill)
		time.Sleep(time.Minute)
		c.assertGone(short, c.mill, c.hill)
		if testtier.Night {
			time.Sleep(sharelink.MaxTimeWithoutQuorum)
		}
		c.assertOpens(lasting, c.mill, c.hill)

		ada.TargetBox = c.mill // this box did not create the link, yet must be able to show its URL
		ada.Get("/links").WantStatus(200).WantText("Expires ", "Expired ")
		ada.Get(lasting.manageURL).WantStatus(200).WantText(lasting.publicURL)
		ada.PostForm(lasting.manageURL + "/end").WantStatus(200).WantText("@links.ended")
		c.assertGone(lasting, c.hill, c.mill)
	})
}

// TestCreate_CountsAsQuorumContact checks that committing a new share link counts as contact with a
// majority of the circle. A box that goes offline immediately afterwards must therefore not suspend
// its links, although its next quorum check fails.
func TestCreate_CountsAsQuorumContact(t *testing.T) {
	testtier.LongOnly(t)
	runInLinkCircle(t, 2, func(c *linkEnv) {
		done := make(chan error, 1)
		go func() {
			_, err := shareLinksOf(c.mill).Create(c.t.Context(), c.ada, sharelink.CreateOptions{Settings: sharelink.Settings{AllowView: true}, Space: c.albumName, Path: "/", IdempotencyKey: "first"})
			done <- err
		}()
		for list := []sharelink.Link(nil); len(list) == 0 && len(done) == 0; list, _ = shareLinksOf(c.mill).ListForUser(c.ada) {
			time.Sleep(5 * time.Millisecond)
		}
		c.mill.Machine.SetUnplugged(true)
		if c.must(<-done); shareLinksOf(c.mill).IsSuspended(c.t.Context()) {
			c.t.Error("it rests")
		}
	})
}

// TestRevoke_DuringPartition checks that a box that was partitioned when a share link was revoked
// stops serving the link within an hour, and that restarting the box does not extend that hour. It
// also checks that a revocation at a partitioned house takes effect everywhere once the house
// reconnects, even after a power cut.
func TestRevoke_DuringPartition(t *testing.T) {
	testtier.LongOnly(t)
	runInLinkCircle(t, 3, func(c *linkEnv) {
		ada := c.oak.LoggedInBrowser("ada")
		revokedAtOak, revokedAtHill, third, fourth := c.createLink(ada), c.createLink(ada), c.createLink(ada), c.createLink(ada)

		c.hill.Stop()
		ada.PostForm(fourth.manageURL + "/end").WantStatus(200).WantText("@links.ended")
		c.hill.Start()
		c.WaitUntil("it has caught up", time.Minute, func() bool {
			status := c.hill.NewBrowser().Get(fourth.publicURL).StatusCode
			if status == 200 {
				c.t.Fatal("it opens at a box that has just started")
			}
			return status == 404
		})

		c.hill.Machine.SetUnplugged(true)
		ada.PostForm(revokedAtOak.manageURL + "/end").WantStatus(200).WantText("@links.ended")
		c.assertGone(revokedAtOak, c.oak, c.mill)
		c.assertOpens(revokedAtOak, c.hill)
		ada.TargetBox = c.hill
		ada.PostForm(revokedAtHill.manageURL+"/end").WantStatus(200).WantText("@links.ended.here", "@links.ended.here.text")
		c.assertGone(revokedAtHill, c.hill)
		c.assertOpens(revokedAtHill, c.oak)

		c.hill.Crash()
		c.hill.Start()
		c.hill.Machine.SetUnplugged(true)
		c.assertSuspended(revokedAtOak, c.hill, noQuorumMessage)
		c.assertGone(revokedAtHill, c.hill)

		c.hill.Machine.SetUnplugged(false)
		c.WaitUntil("the others have heard", 5*time.Minute, func() bool { return c.oak.NewBrowser().Get(revokedAtHill.publicURL).StatusCode == 404 })
		c.assertGone(revokedAtOak, c.hill)
		c.assertOpens(third, c.hill)
	})
}

// TestLink_ExpiringLinkNeedsTrustedClock checks that a box that does not know the time opens no
// link with an expiry time, and opens other links as usual.
func TestLink_ExpiringLinkNeedsTrustedClock(t *testing.T) {
	testtier.LongOnly(t)
	disk := filepath.Join(t.TempDir(), "oak")
	var expiring, lasting testLink
	var album string
	runInLinkCircle(t, 1, func(c *linkEnv) {
		ada := c.oak.LoggedInBrowser("ada")
		expiring, lasting, album = c.createLink(ada), c.createLink(ada, "end", "never"), c.albumName
		c.oak.Stop()
		c.must(os.CopyFS(disk, os.DirFS(c.oak.StateDir)))
	})
	for _, clock := range []time.Time{{}, simulatedNow().AddDate(0, 0, -1)} { // a clock that was never set, and one that is behind
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(clock))
			c := newEmptyEnv(t)
			oak := c.AddStoppedBox("oak", "Oak Street", c.Net.AddMachine())
			c.must(os.CopyFS(oak.StateDir, os.DirFS(disk)))
			oak.Start()
			c.WaitUntil("it opens", time.Minute, func() bool { return oak.NewBrowser().Get(lasting.publicURL).StatusCode == 200 })
			c.assertSuspended(expiring, oak, timeUnknownMessage)
			if clock.IsZero() {
				oak.LoggedInBrowser("ada").PostForm("/links/new", "space", album, "look", "on").WantStatus(422).WantText("@links.no-time")
			}
		})
	}
}
