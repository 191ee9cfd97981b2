//go:build long

package merges_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/merges/circlemerge"
	"redhen/appliance/feature/merges/mergestest"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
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

// TestMerge_KeepsALossUntilOneSideHasTheFile splits a circle that has lost two files. One of them is uploaded
// again on the side that later moves. The reunited circle must have that one, and still name the other.
func TestMerge_KeepsALossUntilOneSideHasTheFile(t *testing.T) {
	appliancetest.WithWebEnv(t, testFeatures, func(t *testing.T, w *appliancetest.Env) {
		oak := appliancetest.StartBoxWithCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.AddMachine())
		mill := w.StartBox("mill", "Mill Lane", w.Net.AddMachine())
		mill.Join(oak, "bert")
		oak.AddAccount("zoe")
		found, lost := appliancetest.RandomBytes(1, 100_000), appliancetest.RandomBytes(2, 100_000)
		oak.MustWrite("zoe", "/found.jpg", found)
		oak.MustWrite("zoe", "/lost.jpg", lost)
		w.WaitForReplication(2, 3*time.Minute)
		oak.Stop()
		mill.Stop()
		for _, b := range []*appliancetest.Box{oak, mill} {
			removeChunk(t, b, found)
			removeChunk(t, b, lost)
			b.Start()
		}
		waitForLostFiles(w, oak, "found.jpg", "lost.jpg")

		bert := mill.LoggedInBrowser("bert")
		bert.PostWithPassword("/circle/part", "bert", "box", string(mill.ID()), "anyway", "yes")
		bert.WaitForText("/box/out", "@left-circle.own")
		bert.PostWithPassword("/box/out/own", "bert", "circle", "Ducks").WantText("@own-circle.done|circle=Ducks")
		time.Sleep(30 * time.Second)
		waitForLostFiles(w, mill, "found.jpg", "lost.jpg")
		mill.MustWrite("zoe", "/found.jpg", found)
		waitForLostFiles(w, mill, "lost.jpg")
		waitForLostFiles(w, oak, "found.jpg", "lost.jpg")
		mill.MustWrite("zoe", "/ducks.jpg", appliancetest.RandomBytes(3, 100_000))

		mergestest.RequestMerge(w, mill, oak, oak.CreateTicket(), "yes")
		mergestest.RestartIntoMergedCircle(w, mill, oak)
		for _, b := range []*appliancetest.Box{oak, mill} {
			b.WaitForFile("zoe", "/ducks.jpg", appliancetest.RandomBytes(3, 100_000), 5*time.Minute)
			waitForLostFiles(w, b, "lost.jpg")
			b.MustHaveFile("zoe", "/found.jpg", found)
		}
		w.WaitForReplication(2, 10*time.Minute)
	})
}

// TestMerge_EstablishesTheLossOfAJoiningCircleAgain merges a circle with a lost file into another. Its other
// files must reach the second house, although the loss record stays behind.
func TestMerge_EstablishesTheLossOfAJoiningCircleAgain(t *testing.T) {
	appliancetest.WithWebEnv(t, testFeatures, func(t *testing.T, w *appliancetest.Env) {
		oak := appliancetest.StartBoxWithCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.AddMachine())
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.AddMachine())
		lost := appliancetest.RandomBytes(1, 100_000)
		mill.MustWrite("bert", "/lost.jpg", lost)
		mill.Stop()
		removeChunk(t, mill, lost)
		mill.Start()
		waitForLostFiles(w, mill, "lost.jpg")

		mergestest.RequestMerge(w, mill, oak, oak.CreateTicket(), "yes")
		mergestest.RestartIntoMergedCircle(w, mill, oak)
		waitForLostFiles(w, oak, "lost.jpg")
		w.WaitForReplication(2, 10*time.Minute)
	})
}

// removeChunk removes the chunk with the given data from a stopped box.
func removeChunk(t *testing.T, b *appliancetest.Box, data []byte) {
	name := chunk.Sum(data).String()
	must(t, os.Remove(filepath.Join(b.StateDir, statedir.ChunksDir, name[:2], name)))
}

// waitForLostFiles waits until a box has a loss record, and names exactly the given files as lost.
func waitForLostFiles(w *appliancetest.Env, b *appliancetest.Box, want ...string) {
	w.WaitUntil(fmt.Sprint(b.Name, " names ", want, " as lost"), 10*time.Minute, func() bool {
		time.Sleep(time.Second)
		var paths []string
		for _, space := range circlestate.Read(b.RaftNode(), circlestate.View.SpacesWithLostChunks) {
			for _, file := range b.RaftNode().LostFiles(space) {
				paths = append(paths, file.Path)
			}
		}
		slices.Sort(paths)
		return slices.Equal(paths, want)
	})
}
