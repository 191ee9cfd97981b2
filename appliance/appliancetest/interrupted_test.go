package appliancetest_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/circle"
	"redhen/appliance/feature/merges/circlemerge"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/status"
	"redhen/provision/testtier"
)

// TestSplit_BoxThatMissedItFollows covers a box that is off while its keeper signs a circle split
// on another box, so that it learns of the split only afterwards. The box must still move to the
// new circle, even if it crashes on the way.
func TestSplit_BoxThatMissedItFollows(t *testing.T) {
	withWebCircle(t, []string{"anna", "bela", "cleo", "dora"}, func(v webCircleEnv, boxes []*appliancetest.Box) {
		mill, oak := boxes[0], boxes[1]
		oak.Crash()
		time.Sleep(10 * time.Second)
		for _, keeper := range []string{"anna", "bela"} {
			mill.LoggedInBrowser(keeper).PostWithPassword("/circle/part", keeper, "box", "mill", "box", "oak", "anyway", "yes")
		}
		v.WaitUntil("mill is out", 2*time.Minute, mill.Circle().IsBoxExcluded)
		oak.Start()
		v.WaitUntil("oak hears that it is out", 2*time.Minute, oak.Circle().IsBoxExcluded)
		mill.LoggedInBrowser("anna").PostWithPassword("/box/out/own", "anna", "circle", "Bantams", "with", string(oak.ID())).WantText("@own.done|circle=Bantams")
		oak.Crash()
		time.Sleep(10 * time.Second)
		if !slices.ContainsFunc(reportedFaults(v.t, mill), func(f status.Fault) bool {
			return strings.Contains(f.Description, "Oak Lane hasn’t joined this circle since the split")
		}) {
			v.t.Errorf("the new circle is not told what it waits for: %+v", reportedFaults(v.t, mill))
		}
		oak.Start()
		v.WaitUntil("oak follows", 2*time.Minute, func() bool { return len(oak.Log.LinesContaining("moving to another circle")) > 0 })
		time.Sleep(time.Second)
		oak.Stop()
		oak.Start()
		if name := oak.Circle().Roster().Name(); name != "Bantams" {
			v.t.Errorf("oak is in %q", name)
		}
	})
}

func TestRetire_ResumesAfterACrash(t *testing.T) {
	testtier.LongOnly(t)
	withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
		c.hill.MustWrite("carl", "/hen.txt", []byte("his"))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		if err := c.hill.Circle().RetireThisBox(ctx, func(circle.RetireProgress) { cancel() }); !errors.Is(err, context.Canceled) {
			t.Fatalf("the retirement was not interrupted: %v", err)
		}
		hill := c.hill.ID()
		c.hill.Crash()
		c.hill.Start()
		c.WaitUntil("hill has left", 5*time.Minute, func() bool { return c.hill.Circle().HasRetired() && !isActiveMember(t, c.oak, hill) })
		c.oak.MustHaveFile("carl", "/hen.txt", []byte("his"))

		keeper := api.Caller{Account: mustAccountID(t, c.oak, "carl"), Credential: api.ByPassword}
		oak, _ := c.oak.Circle().Roster().Box(c.oak.ID())
		for _, op := range c.hill.Operations().Operations() {
			if err := c.hill.Operations().Check(t.Context(), api.Caller{Account: oak.KeeperID, Credential: api.ByPassword}, op.Route); err == nil {
				t.Errorf("the retired box lets a member call %s", op.Route)
			}
		}
		must(t, c.hill.Operations().Check(t.Context(), keeper, boxapi.ShutDown.Route))
	})
}

// TestMerge_IsCanceledWhenApplicantIsDestroyed destroys the box that is sending its circle's state
// to another circle for a merge, before that circle has received it. The state is read-only during
// the transfer. The remaining boxes must automatically cancel the merge, accept changes again, and
// show the reason.
func TestMerge_IsCanceledWhenApplicantIsDestroyed(t *testing.T) {
	testtier.LongOnly(t)
	withWebEnv(t, func(t *testing.T, w *appliancetest.Env) {
		oak := startBoxWithCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.AddMachine())
		mill := startBoxWithCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.AddMachine())
		hill, pond := w.StartBox("hill", "Hill Road", w.Net.AddMachine()), w.StartBox("pond", "Pond Way", w.Net.AddMachine())
		hill.Join(mill, "carl")
		pond.Join(mill, "dora")
		oak.Stop()
		w.WaitForReplication(3, 3*time.Minute)
		oak.Start()
		requestMerge(w, mill, oak, oak.CreateTicket(), "yes")
		for _, keeper := range []string{"carl", "dora"} {
			must(t, mergeCoordinatorOf(mill).Agree(t.Context(), oak.Circle().Roster().Circle(), keeper, appliancetest.PasswordFor(keeper)))
		}
		for mergeCoordinatorOf(mill).Status().Stage != circlemerge.StageTransferring {
			time.Sleep(5 * time.Millisecond)
		}
		mill.Destroy()
		w.WaitUntil("the merge is called off", 2*time.Minute, func() bool { return mergeCoordinatorOf(hill).Status().Stage == circlemerge.StageCancelled })
		hill.LoggedInBrowser("carl").Get("/circle/joining").WantText("@marry.no.applicant-lost")
		hill.AddAccount("late")
	})
}

// TestPetition_SimultaneousSignaturesCount checks that both signatures count when two keepers sign
// at the same moment on their own boxes.
func TestPetition_SimultaneousSignaturesCount(t *testing.T) {
	testtier.LongOnly(t)
	type signer func(ctx context.Context, box *appliancetest.Box) error
	for name, sign := range map[string]signer{
		"stolen": func(ctx context.Context, box *appliancetest.Box) error {
			_, err := box.Circle().DeclareStolen(ctx, "hill", "", box.KeeperLogin, appliancetest.PasswordFor(box.KeeperLogin))
			return err
		},
		"gone": func(ctx context.Context, box *appliancetest.Box) error {
			_, err := box.Circle().DeclareLost(ctx, "hill", box.KeeperLogin, appliancetest.PasswordFor(box.KeeperLogin))
			return err
		},
		"gone and replace": func(ctx context.Context, box *appliancetest.Box) (err error) {
			if password := appliancetest.PasswordFor(box.KeeperLogin); box.Name == "oak" {
				_, err = box.Circle().DeclareLost(ctx, "hill", box.KeeperLogin, password)
			} else {
				_, err = box.Circle().ReplaceBox(ctx, "hill", "oak", box.KeeperLogin, password)
			}
			return err
		},
		"split": func(ctx context.Context, box *appliancetest.Box) error {
			_, err := splitManagerOf(box).Sign(ctx, []string{"hill"}, box.KeeperLogin, appliancetest.PasswordFor(box.KeeperLogin))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withThreeHouses(t, func(t *testing.T, c threeHouseEnv) {
				var wg sync.WaitGroup
				for _, box := range []*appliancetest.Box{c.oak, c.mill} {
					time.Sleep(2 * time.Millisecond) // gives the two petitions different timestamps
					wg.Go(func() {
						if err := sign(t.Context(), box); err != nil {
							t.Errorf("at %s: %v", box.Name, err)
						}
					})
				}
				wg.Wait()
				c.WaitUntil("hill is out", time.Minute, func() bool { return !isActiveMember(t, c.oak, c.hill.ID()) })
			})
		})
	}
}
