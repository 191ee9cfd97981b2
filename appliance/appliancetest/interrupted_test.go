//go:build !race || long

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
	"redhen/appliance/circle/circlemerge"
	"redhen/appliance/health/status"
)

// A box is off while its keeper signs a split elsewhere, so it only hears of the split afterwards.
// It follows into the new circle all the same, also across a crash.
func TestSplit_BoxThatMissedItFollows(t *testing.T) {
	inVillage(t, []string{"anna", "bela", "cleo", "dora"}, func(v village, boxes []*appliancetest.Box) {
		mill, oak := boxes[0], boxes[1]
		oak.Crash()
		time.Sleep(10 * time.Second)
		for _, keeper := range []string{"anna", "bela"} {
			v.logsIn(mill, keeper).signs("/circle/part", keeper, "box", "mill", "box", "oak", "anyway", "yes")
		}
		v.Until("mill is out", 2*time.Minute, mill.Circle().Out)
		oak.Start()
		v.Until("oak hears that it is out", 2*time.Minute, oak.Circle().Out)
		v.logsIn(mill, "anna").signs("/box/out/own", "anna", "circle", "Bantams", "with", string(oak.ID())).says("Bantams has begun")
		oak.Crash()
		time.Sleep(10 * time.Second)
		if !slices.ContainsFunc(faultsAt(v.t, mill), func(f status.Fault) bool { return strings.Contains(f.What, "Oak Lane has not followed") }) {
			v.t.Errorf("the new circle is not told what it waits for: %+v", faultsAt(v.t, mill))
		}
		oak.Start()
		v.Until("oak follows", 2*time.Minute, func() bool { return len(oak.Log.Lines("moves to another circle")) > 0 })
		time.Sleep(time.Second)
		oak.Stop()
		oak.Start()
		if name := oak.Circle().Roster().Name(); name != "Bantams" {
			v.t.Errorf("oak is in %q", name)
		}
	})
}

func TestRetire_ResumesAfterACrash(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		c.hill.Write("carl", "/hen.txt", []byte("his"))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		if err := c.hill.Circle().Retire(ctx, func(circle.Leaving) { cancel() }); !errors.Is(err, context.Canceled) {
			t.Fatalf("the retirement was not interrupted: %v", err)
		}
		hill := c.hill.ID()
		c.hill.Crash()
		c.hill.Start()
		c.Until("hill has left", 5*time.Minute, func() bool { return c.hill.Circle().Left() && !member(t, c.oak, hill) })
		c.oak.Holds("carl", "/hen.txt", []byte("his"))
	})
}

// The box that hands a circle over burns before the other circle has the records. The others open
// their records again by themselves, and say why.
func TestMerge_IsCalledOffWhenTheApplicantBurns(t *testing.T) {
	inTwoCircles(t, func(t *testing.T, w *appliancetest.World) {
		oak := ownCircle(w, "oak", "Oak Street", "Hens", "ada", w.Net.Spot())
		mill := ownCircle(w, "mill", "Mill Lane", "Ducks", "bert", w.Net.Spot())
		hill, pond := w.Box("hill", "Hill Road", w.Net.Spot()), w.Box("pond", "Pond Way", w.Net.Spot())
		hill.Join(mill, "carl")
		pond.Join(mill, "dora")
		oak.Stop()
		w.AwaitComplete(3, 3*time.Minute)
		oak.Start()
		proposes(w, mill, oak, oak.Invite(), "yes")
		for _, keeper := range []string{"carl", "dora"} {
			must(t, mill.Marriage().Agree(t.Context(), oak.Circle().Roster().Circle(), keeper, appliancetest.Password(keeper)))
		}
		for mill.Marriage().Standing().Stage != circlemerge.Moving {
			time.Sleep(5 * time.Millisecond)
		}
		mill.Burn()
		w.Until("the merge is called off", 2*time.Minute, func() bool { return hill.Marriage().Standing().Stage == circlemerge.Off })
		visits(w, hill, "carl").Opens("/circle/joining").Says("went offline, so the circles were not joined")
		hill.AddAccount("late")
	})
}

// Two keepers confirm in the same instant, at their own boxes.
func TestPetition_SimultaneousSignaturesCount(t *testing.T) {
	type signer func(ctx context.Context, at *appliancetest.Box) error
	for name, sign := range map[string]signer{
		"stolen": func(ctx context.Context, at *appliancetest.Box) error {
			_, err := at.Circle().Stolen(ctx, "hill", "", at.Keeper, appliancetest.Password(at.Keeper))
			return err
		},
		"gone": func(ctx context.Context, at *appliancetest.Box) error {
			_, err := at.Circle().Gone(ctx, "hill", at.Keeper, appliancetest.Password(at.Keeper))
			return err
		},
		"split": func(ctx context.Context, at *appliancetest.Box) error {
			_, err := at.Partings().Sign(ctx, []string{"hill"}, at.Keeper, appliancetest.Password(at.Keeper))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCircle(t, func(t *testing.T, c houses) {
				var wg sync.WaitGroup
				for _, at := range []*appliancetest.Box{c.oak, c.mill} {
					time.Sleep(2 * time.Millisecond) // so that the two bodies differ in their time
					wg.Go(func() {
						if err := sign(t.Context(), at); err != nil {
							t.Errorf("at %s: %v", at.Name, err)
						}
					})
				}
				wg.Wait()
				c.Until("hill is out", time.Minute, func() bool { return !member(t, c.oak, c.hill.ID()) })
			})
		})
	}
}
