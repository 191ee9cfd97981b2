//go:build night

package appliancetest_test

import (
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/status"
)

// TestSplit_RemovesOneOfTwoHouses lets one of two houses split the other off. Files that exist in
// only one house must be copied first. The removed box is then reset and joins again.
func TestSplit_RemovesOneOfTwoHouses(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bela"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		mill, oak := boxes[0], boxes[1]
		anna, bela := mill.LoggedInBrowser("anna"), oak.LoggedInBrowser("bela")
		oak.MustWrite("bela", "/only.txt", []byte("at oak"))
		if err := oak.Circle().SetWantedCopies(v.T.Context(), "bela", 1); err != nil {
			v.T.Fatal(err)
		}
		anna.WaitForText("/circle/part?box=oak", "Only at Oak Lane: The person bela’s files.")
		anna.PostWithPassword("/circle/part", "anna", "box", "oak").WantText("Some files are only on one side of the split.", "Nothing was changed.")
		account, err := mill.Circle().Account("bela")
		if err != nil {
			v.T.Fatal(err)
		}
		anna.PostForm("/circle/part/copy", "box", "oak", "person", string(account.ID))
		anna.WaitForText("/circle/part?box=oak", "Both sides have everyone’s files.")
		anna.PostWithPassword("/circle/part", "anna", "box", "oak").WantText("This circle has split from Oak Lane.")
		checkDurableWrite(v, mill, "/alone.txt", 1)
		mill.WaitForFile("bela", "/only.txt", []byte("at oak"), time.Minute)

		bela.WaitForText("/box/out", "Confirmed by The person anna")
		pagetest.WantNo(v.T, bela.PostWithPassword("/box/out/anew", "bela", "box-name", "mill").WantText("Nothing was changed", "@left-circle.anew.name|box=oak").Text(), "@takeover-summary.only", "@left-circle.anew.alone")
		bela.PostWithPassword("/box/out/anew", "bela", "box-name", "oak").WantText("The box is being reset.")
		oak.Stop()
		oak.Start()
		oak.Join(mill, "bela")
	})
}

// TestStolen_OneOfTwoHousesContinuesAlone checks that one of two houses can report the other as
// stolen while that box is running, and can then commit changes alone.
func TestStolen_OneOfTwoHousesContinuesAlone(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bela"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		boxes[0].LoggedInBrowser("anna").PostWithPassword("/circle/gone", "anna", "box", "oak", "fate", "stolen", "confirm", "Oak Lane").WantText("is permanently blocked from the circle")
		checkDurableWrite(v, boxes[0], "/alone.txt", 1)
		boxes[1].LoggedInBrowser("bela").Get("/").WantText("This box was reported as stolen.")
	})
}

// TestSplit_RemovedHousesFormNewCircle splits off two houses while one of them is offline. That
// house learns of the split later, and joins the other once its keeper signs. A user whose files
// stayed in the old circle must be told where they are.
func TestSplit_RemovedHousesFormNewCircle(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bela", "cleo", "dora"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		mill, oak, elm, ash := boxes[0], boxes[1], boxes[2], boxes[3]
		if err := mill.Circle().SetWantedCopies(v.T.Context(), "anna", 1); err != nil {
			v.T.Fatal(err)
		}
		anna := mill.LoggedInBrowser("anna")
		anna.WaitForText("/circle/part?box=elm&box=ash", "Only at Mill Lane and Oak Lane: The person anna’s files.")
		time.Sleep(20 * time.Second)
		ashID := ash.ID()
		ash.Stop()
		anna.PostWithPassword("/circle/part", "anna", "box", "elm", "box", "ash", "anyway", "yes").WantText("1 more keeper needs to confirm")
		anna.PostForm("/circle/part/withdraw", "box", "elm", "box", "ash").WantText("Confirmation withdrawn.")
		anna.PostWithPassword("/circle/part", "anna", "box", "elm", "box", "ash", "anyway", "yes").WantText("1 more keeper needs to confirm")
		time.Sleep(time.Second)
		oak.LoggedInBrowser("bela").PostWithPassword("/circle/part", "bela", "box", "elm", "box", "ash", "anyway", "yes").WantText("This circle has split from Ash Lane and Elm Lane.")

		cleo := elm.LoggedInBrowser("cleo")
		cleo.WaitForText("/box/out/own", "Files belonging to The person anna won’t be in your new circle.")
		cleo.PostWithPassword("/box/out/own", "cleo", "circle", "Bantams", "with", string(ashID)).WantText("Ash Lane is offline.")
		ash.Start()
		dora := ash.LoggedInBrowser("dora")
		dora.WaitForText("/", "This box has split from Henhouse.")
		time.Sleep(10 * time.Second)
		cleo.PostWithPassword("/box/out/own", "cleo", "circle", "Bantams", "with", string(ash.ID())).WantText("Bantams was created with all your existing data")
		dora.WaitForText("/box/out", "Join Bantams")
		dora.PostWithPassword("/box/out/own", "dora", "circle", "Bantams", "with", string(elm.ID())).WantText("This box is joining Bantams.")
		restartAfterCircleMove(v, ash)
		checkDurableWrite(v, ash, "/went.txt", 2)
		checkDurableWrite(v, mill, "/stayed.txt", 2)
		ash.WaitForFile("robin", "/before.txt", []byte("from before"), time.Minute)

		time.Sleep(time.Minute)
		annaAtAsh := ash.LoggedInBrowser("anna")
		for _, response := range []pagetest.Response{annaAtAsh.Get("/").WantText("Your files are at Mill Lane and Oak Lane, not on this side."), dora.Get("/circle")} {
			pagetest.WantNo(v.T, response.Text(), "@fault.no-copy.lost.refused", "@summary.lost.perhaps", "@summary.nowhere", "@summary.lost", "@summary.lost.some", "@eventlog.files-given-up.lost~can’t be recovered", "@eventlog.files-lost.lost")
		}
		if r, err := ash.Core().Status.Report(v.T.Context()); err != nil || r.SafetyVerdict != status.VerdictSafe {
			v.T.Errorf("the new circle says %q, %v", r.SummaryText, err)
		}
		annaAtAsh.Get("/").WantText("There’s nothing to show here because your files stayed with the other side when the circle was split.")
		annaAtAsh.Get("/files/anna").WantText("These files stayed with the other side", "Nothing is lost")
		mill.LoggedInBrowser("anna").Get("/").WantText("Your files are only on this side")
		annaAtAsh.Get("/lost/anna").WantText("These files stayed with Mill Lane and Oak Lane")
		annaAtAsh.PostForm("/lost/anna").WantText("You can now add photos and files again")
		ash.MustWrite("anna", "/new.txt", []byte("on this side, too"))
	})
}
