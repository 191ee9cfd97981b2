//go:build long

package merges_test

import (
	"errors"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/merges/circlemerge"
	"redhen/appliance/feature/merges/mergestest"
	"redhen/provision/p2p/p2ptest"
)

// TestMerge_CircleOfThreeHouses merges a circle of three houses into another circle. Each keeper
// must agree for their own box. One box is off during the whole merge, has the only copy of a file,
// and is declared lost before it returns. The file must survive.
func TestMerge_CircleOfThreeHouses(t *testing.T) {
	appliancetest.WithWebEnv(t, testFeatures, func(t *testing.T, w *appliancetest.Env) {
		oak := appliancetest.StartBoxWithCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.AddMachine())
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.AddMachine())
		hill, pond := w.StartBox("hill", "Hill Road", w.Net.AddMachine()), w.StartBox("pond", "Pond Way", w.Net.AddMachine())
		hill.Join(mill, "carl")
		pond.Join(mill, "dora")
		oak.Stop()
		w.WaitForReplication(3, 3*time.Minute)
		oak.Start()
		pond.Machine.SetUnplugged(true)
		time.Sleep(15 * time.Second)
		if a := pond.MustWrite("dora", "/alone.txt", []byte("waits in a journal")); a.DurableCopyCount != 1 {
			t.Fatalf("kept in %d houses", a.DurableCopyCount)
		}
		pond.Crash()

		agree := func(box *appliancetest.Box, login string) {
			v := box.LoggedInBrowser(login)
			v.Get("/").WantText("Your box won’t join the other circle unless you agree")
			v.PostForm("/circle/joining/yes", "into", string(oak.Circle().Roster().Circle()), "password", appliancetest.PasswordFor(login)).WantText("You’ve agreed to the merge")
		}
		mergestest.RequestMerge(w, mill, oak, oak.CreateTicket(), "yes")
		hill.LoggedInBrowser("carl").WaitForText("/circle/joining", "Hens has accepted").WantText("Keepers in their circle: The person ada", "Agree")
		hill.LoggedInBrowser("carl").PostForm("/circle/joining/no").WantText("The person carl cancelled the merge")
		mergestest.RequestMerge(w, mill, oak, oak.CreateTicket(), "yes")
		agree(hill, "carl")
		oak.Crash() // the approval of the merge must survive a crash and the expiry of the ten-minute invitation
		oak.Start()
		time.Sleep(70 * time.Second)
		mill.LoggedInBrowser("bert").Get("/circle/joining").WantText("Keepers who still need to agree: The person dora")
		if n := len(oak.Circle().Roster().ActiveBoxes()); n != 1 {
			t.Fatalf("%d boxes without all keepers' word", n)
		}
		agree(hill, "dora")
		mergestest.RestartIntoMergedCircle(w, mill, oak)
		mergestest.RestartIntoMergedCircle(w, hill, oak)
		w.WaitUntil("the box is given up", 2*time.Minute, func() bool {
			_, err1 := oak.Circle().DeclareLost(t.Context(), "pond", "ada", appliancetest.PasswordFor("ada"))
			_, err2 := oak.Circle().DeclareLost(t.Context(), "pond", "bert", appliancetest.PasswordFor("bert"))
			return errors.Join(err1, err2) == nil
		})

		pond.Start()
		pond.LoggedInBrowser("dora").WaitForText("/", "Your circle has merged into Hens")
		w.WaitUntil("it is let in", time.Minute, func() bool {
			return mill.Core().Rejoin.Approve(t.Context(), pond.ID()) == nil || hill.Core().Rejoin.Approve(t.Context(), pond.ID()) == nil
		})
		mergestest.RestartIntoMergedCircle(w, pond, oak)
		oak.WaitForFile("dora", "/alone.txt", []byte("waits in a journal"), 2*time.Minute)
		w.WaitForReplication(3, 3*time.Minute)
	})
}

// TestMerge_KeeperCancelsAfterTimeout checks that a keeper can cancel a merge, and continue with
// the circle as it was, after ten minutes without an answer from the other circle.
func TestMerge_KeeperCancelsAfterTimeout(t *testing.T) {
	appliancetest.WithWebEnv(t, testFeatures, func(t *testing.T, w *appliancetest.Env) {
		oak := appliancetest.StartBoxWithCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.AddMachine())
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.AddMachine())
		mergestest.RequestMerge(w, mill, oak, oak.CreateTicket(), "yes")
		for mergeCoordinatorOf(mill).Status().Stage != circlemerge.StageTransferring {
			time.Sleep(5 * time.Millisecond)
		}
		oak.Destroy()
		time.Sleep(11 * time.Minute)
		bert := mill.LoggedInBrowser("bert")
		bert.Get("/circle/joining").WantText("@merge.stuck", "Cancel merge")
		bert.PostForm("/circle/joining/no").WantText("Ducks wasn’t merged into Hens")
		mill.AddAccount("late")
	})
}

// TestMerge_ReunitesSplitCircle splits a circle of two houses, and zoe writes files on both sides.
// After the two sides merge again, she must have all the files. The box that moves is behind NAT,
// so it must keep the other box's address across its restart.
func TestMerge_ReunitesSplitCircle(t *testing.T) {
	appliancetest.WithWebEnv(t, testFeatures, func(t *testing.T, w *appliancetest.Env) {
		oak := appliancetest.StartBoxWithCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.AddMachine())
		mill := w.StartBox("mill", "Mill Lane", w.Net.AddRouter(p2ptest.PortRestricted).AddMachine())
		mill.Join(oak, "bert")
		oak.AddAccount("zoe")
		oak.MustWrite("zoe", "/before.jpg", appliancetest.RandomBytes(1, 100_000))
		w.WaitForReplication(2, 3*time.Minute)
		bert := mill.LoggedInBrowser("bert")
		bert.PostForm("/circle/part", "box", string(mill.ID()), "anyway", "yes", "password", appliancetest.PasswordFor("bert"))
		w.WaitUntil("a circle of its own", 3*time.Minute, func() bool {
			time.Sleep(5 * time.Second)
			bert.PostForm("/box/out/own", "circle", "Ducks", "password", appliancetest.PasswordFor("bert"))
			return mill.Circle().Roster().Name() == "Ducks"
		})
		time.Sleep(30 * time.Second)
		oak.MustWrite("zoe", "/hens.jpg", appliancetest.RandomBytes(2, 100_000))
		mill.MustWrite("zoe", "/ducks.jpg", appliancetest.RandomBytes(3, 100_000))

		invite := oak.CreateTicket()
		mill.LoggedInBrowser("bert").PostForm("/circle/join", "ticket", invite).WantText("@merge.twins", "will be deleted in both", "Anyone who chose one of the two circles after the split will join the merged circle")
		mergestest.RequestMerge(w, mill, oak, invite, "yes")
		mergestest.RestartIntoMergedCircle(w, mill, oak)
		mill.MustHaveFile("zoe", "/ducks.jpg", appliancetest.RandomBytes(3, 100_000))
		for _, b := range []*appliancetest.Box{oak, mill} {
			for i, path := range []string{"/before.jpg", "/hens.jpg", "/ducks.jpg"} {
				b.WaitForFile("zoe", path, appliancetest.RandomBytes(byte(i+1), 100_000), 2*time.Minute)
			}
		}
		w.WaitForReplication(2, 3*time.Minute)
		for _, b := range []*appliancetest.Box{oak, mill} {
			b.LoggedInBrowser("zoe").Get("/").WantText("Your circle has been merged again", "Recently deleted")
		}
		if accounts, _ := oak.Circle().Accounts(); len(accounts) != 3 {
			t.Errorf("%d people, want each once", len(accounts))
		}
	})
}
