//go:build e2e && night

package upgrade

import (
	"fmt"
	"net/url"
	"slices"
	"testing"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/cmd/redhen/boxproc"
	"redhen/images/layout"
)

// Boxes with the first release and with the current one form one circle, regardless of which of
// them invites, admits, renames or writes. A box that was upgraded can be downgraded again.
func TestFirstRelease_SharesCircleWithCurrent(t *testing.T) {
	t.Parallel()
	old, current := buildFirstRelease(t, "redhen"), buildCurrent(t, "")
	c := createCircle(t, old, 3)
	l := c.startWorkload()
	c.restartBox(0, current)
	c.waitUntilSafe(3)
	c.renameHouse(0, "Straße 12")
	c.renameHouse(1, "Oak Street")
	invited := c.inviteUser(0, 2, "Zoë Müller", "zoe")
	c.inviteUser(1, 0, "Ben Carter", "ben")
	c.addBox(0, old)
	c.addBox(1, current)
	c.waitUntil("all five houses know each other", func() bool {
		return !slices.ContainsFunc(c.boxes, func(b *boxproc.Box) bool {
			r, err := boxapi.GetStatus.Get(t.Context(), b.Client)
			return err != nil || len(r.Houses) != 5
		})
	})
	c.inviteUser(3, 4, "Clara Dean", "clara")
	c.checkSyncClientSeesWrite(c.newDAVClient(0, 1), c.newDAVClient(1, 1))
	c.checkSyncClientSeesWrite(c.newDAVClient(4, 1), c.newDAVClient(1, 1))
	c.restartBox(0, old)
	l.waitForProgress(c.boxes[:3]...)
	l.stopAndVerify(c.boxes...)
	l.checkReplicasIdentical(1, c.boxes...)
	for _, b := range c.boxes {
		c.waitForLogin(b, invited)
	}
}

// A circle with format level 2 or higher does not admit a box with the first release. The inviter
// is shown the reason, and the recipient of the box sees no alarming message. The invite still
// works after the box is upgraded.
func TestFirstRelease_CannotJoinNewerCircle(t *testing.T) {
	t.Parallel()
	old, current := buildFirstRelease(t, "redhen"), buildCurrent(t, "")
	c := createCircle(t, current, 1)
	c.waitForLevel(layout.FormatLevel, c.boxes[0])
	const image = "needs the latest version of redhen"
	c.waitForOutput(c.boxes[0], image, "invite", "box")
	c.checkContains(c.mustBrowse(0, "/invite/box", url.Values{"friend": {"here"}}), image)
	c.checkContains(c.mustBrowse(0, "/invite/box", url.Values{"friend": {"home"}}), image)
	c.checkContains(c.mustBrowse(0, "/invite/gift", url.Values{"invitee": {"Dora"}, "house": {"Quay"}}), image)

	invite, joiner, gift := c.createInvite(0), c.startNewBox(old), c.startGiftBox(old)
	c.checkContains(fmt.Sprint(c.joinBox(joiner, invite.Text)), "Nothing was changed. Bring both up to date and try again.")
	c.waitForOutput(c.boxes[gift], "Tell your friend that the box is plugged in.", "status")
	for _, text := range []string{"House 1 couldn’t join because its version of redhen is too old", "The gift box for House 2 is plugged in, but"} {
		c.waitForOutput(c.boxes[0], text, "status")
		c.waitForOutput(c.boxes[0], text, "invite", "--pending")
		c.checkContains(c.mustBrowse(0, "/circle", nil), text)
		c.checkContains(c.mustBrowse(0, "/invite/box", nil), text)
	}
	c.restartBox(joiner, current)
	must(t, c.joinBox(joiner, invite.Text))
	c.restartBox(gift, current)
	c.waitUntilSafe(3)
	if body := c.mustBrowse(0, "/circle", nil); pagetest.Contains(body, "@old.waits~too old") {
		t.Errorf("they are still spoken of:\n%s", body)
	}
}

// A box with the current release rejoins a circle whose only box has the first release.
func TestFirstRelease_LetsNewerBoxRejoin(t *testing.T) {
	t.Parallel()
	c := createCircle(t, buildFirstRelease(t, "redhen"), 2)
	c.takeOver()
	c.restartBox(1, buildCurrent(t, ""))
	c.writeFiles(c.newDAVClient(1, 1), "Maße")
	must(t, boxapi.ApproveBox.Run(t.Context(), c.waitForRejoinRequest(1, false).Client, boxapi.PendingBoxRequest{Box: "box1"}))
	c.retryUntilOK(func() error { return c.newDAVClient(0, 1).checkFiles("", fileContents{"Maße": "Maße"}) })
	c.waitForLevel(1, c.boxes...)
}
