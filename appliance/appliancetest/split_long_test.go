//go:build long

package appliancetest_test

import (
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// restartAfterCircleMove waits until a box has stopped in order to move to another circle, and then
// restarts it, as the redhen program does.
func restartAfterCircleMove(e appliancetest.WebCircle, b *appliancetest.Box) {
	e.T.Helper()
	e.WaitUntil(b.Name+" moves", time.Minute, func() bool { return len(b.Log.LinesContaining("moving to another circle")) > 0 })
	time.Sleep(time.Second)
	b.Stop()
	b.Start()
}

// TestSplit_FourHousesBecomeTwoCircles splits a circle of four houses into two circles of two. Both
// circles must continue with every user's files, each with a new key for its stored secrets.
// Although their boxes can reach each other, the only data that may pass between the circles is a
// user's choice of the circle in which to stay.
func TestSplit_FourHousesBecomeTwoCircles(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bela", "cleo", "dora"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, oak, elm, ash := v.T, boxes[0], boxes[1], boxes[2], boxes[3]
		if err := openVault(t, elm).Put(t.Context(), "domain/test", []byte("the token")); err != nil {
			t.Fatal(err)
		}
		secret := keyRingNames(t, elm)
		anna, bela := mill.LoggedInBrowser("anna"), oak.LoggedInBrowser("bela")
		shareFolderWithRobin(t, mill, anna)
		anna.Get("/circle/part").WantText("Which boxes are leaving?")
		anna.WaitForText("/circle/part?box=mill&box=oak", "Both sides have everyone’s files.")
		anna.PostWithPassword("/circle/part", "anna", "box", "mill", "box", "oak").WantText("1 more keeper needs to confirm")
		bela.WaitForText("/", "Split Mill Lane and Oak Lane off from the circle?")
		// Bela's box learns a moment later than Anna's that the copies are complete.
		bela.WaitForText("/circle/part?box=mill&box=oak", "Both sides have everyone’s files.")
		bela.PostWithPassword("/circle/part", "bela", "box", "oak", "box", "mill").WantText("This box has split from Henhouse.", "Start your own circle")

		anna.WaitForText("/", "This box has split from Henhouse.")
		mill.MustWrite("robin", "/between.txt", []byte("while it is out"))
		anna.Get("/files/anna").WantText("This box has left the circle. Anything you add is only stored in this house.")
		anna.PostWithPassword("/box/out/own", "anna", "circle", "Bantams", "with", string(oak.ID())).WantText("Bantams was created with all your existing data")
		restartAfterCircleMove(v, oak)
		checkDurableWrite(v, oak, "/went.txt", 2)
		checkDurableWrite(v, ash, "/stayed.txt", 2)
		oak.WaitForFile("robin", "/between.txt", []byte("while it is out"), time.Minute)
		for _, b := range boxes {
			b.WaitForFile("robin", "/before.txt", []byte("from before"), time.Minute)
			v.WaitUntil("a new secret at "+b.Name, 2*time.Minute, func() bool { now := keyRingNames(t, b); return len(now) == 1 && !slices.Equal(now, secret) })
			if _, err := openVault(t, b).Get("domain/test"); (err == nil) != (b == elm || b == ash) {
				t.Errorf("the token at %s: %v", b.Name, err)
			}
		}
		mill.LoggedInBrowser("anna").Get("/").WantText("This circle has split from Ash Lane and Elm Lane.")

		elm.LoggedInBrowser("cleo").Get("/circle/lost").WantText("split off (", "Merge again")

		leavingSide, stayingSide := oak.LoggedInBrowser("robin"), elm.LoggedInBrowser("robin")
		leavingSide.Get("/me/side").WantText("@audience.side.written", "Recipes", "@audience.side.readers|names=The person anna")
		leavingSide.PostForm("/me/side", "stay", "2", "password", "not the password").WantText("Wrong password")
		leavingSide.PostWithPassword("/me/side", "robin", "stay", "2").WantText("You’re staying with Mill Lane and Oak Lane.")
		stayingSide.WaitForText("/", "Your account and files on this side of the split will be deleted in 30 days.")
		stayingSide.PostForm("/me/side", "stay", "1").WantText("You’re staying on both sides of the split.")
		v.WaitUntil("the other side hears of it", time.Minute, func() bool { return chosenSide(t, mill, "robin").ChosenSide == circlestate.StayOnBothSides })

		if _, err := mill.TryRead(t.Context(), "robin", "/stayed.txt"); err == nil || len(elm.Core().Rejoin.PendingRequests()) > 0 || elm.Circle().Roster().Circle() == oak.Circle().Roster().Circle() {
			t.Error("the two sides find together")
		}
		if _, err := elm.TryRead(t.Context(), "robin", "/went.txt"); err == nil {
			t.Error("what was written after the parting went across")
		}
	})
}

// shareFolderWithRobin lets Robin write a file into a folder of Anna, and share a folder with her.
func shareFolderWithRobin(t *testing.T, b *appliancetest.Box, anna *appliancetest.Browser) {
	robin := b.LoggedInBrowser("robin")
	anna.PostForm("/files/anna?do=mkdir", "folder", "Recipes")
	anna.Get("/share?pick=/Recipes").Submit("@share.send", "who", string(appliancetest.MustAccountID(t, b, "robin")))
	share := testkit.Value(albumsOf(b).ListForUser(appliancetest.MustAccountID(t, b, "robin")))[0]
	robin.Upload("/files/"+share.SpaceName+"?do=upload", "files", "soup.txt", "soup")
	robin.PostForm("/files/robin?do=mkdir", "folder", "Songs")
	robin.Get("/share?pick=/Songs").Submit("@share.send", "who", string(appliancetest.MustAccountID(t, b, "anna")))
}

// chosenSide returns the record of the side on which a user has chosen to stay after a circle
// split.
func chosenSide(t *testing.T, b *appliancetest.Box, login string) (s circlestate.SideChoice) {
	err := b.RaftNode().ViewCircleState(func(v circlestate.View) error {
		a, _ := v.AccountByName(login)
		s, _ = v.SideChoice(a.ID)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}
