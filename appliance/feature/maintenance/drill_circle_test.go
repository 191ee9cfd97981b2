//go:build !race || long

package maintenance_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/maintenance/drill"
	"redhen/provision/ident"
	"redhen/provision/testtier"
)

// seesOnline reports whether the observer considers the box with the given ID to be online.
func seesOnline(observer *appliancetest.Box, id ident.BoxID) bool {
	for _, b := range observer.NodeStatus().OtherBoxes {
		if b.Box == id {
			return b.Online
		}
	}
	return false
}

// runDrill runs a drill in which the given house simulates an outage. It returns the report and the
// stages that the drill passed through.
func runDrill(t *testing.T, box *appliancetest.Box, house, keeper string) (drill.Report, []string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var stages []string
	r, err := drillRunnerOf(box).Run(ctx, house, keeper, appliancetest.PasswordFor(keeper), func(s drill.Progress) { stages = append(stages, s.Stage) })
	return r, stages, err
}

// TestDrill_SimulatesOutageAndReports runs a drill in which one house simulates an outage for a
// minute. Meanwhile the other houses must log in, read and write, and the users of the silent house
// must be able to keep working locally. The house must come back automatically, and every box must
// have the signed report.
func TestDrill_SimulatesOutageAndReports(t *testing.T) {
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		mill := c.Mill.ID()
		var localWriter sync.WaitGroup
		localWriter.Go(func() {
			c.WaitUntil("hill plays dead", time.Minute, func() bool { return !seesOnline(c.Hill, mill) })
			c.Hill.MustWrite("carl", "/written at home.txt", []byte("at home"))
		})
		start := time.Now()
		r, stages, err := runDrill(t, c.Mill, "Hill Top", "bert")
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%v: %s", time.Since(start), r.Summary(nil))
		if want := []string{drill.StageRequesting, drill.StageOffline, drill.StageProbed, drill.StageProbed, drill.StageRecovered}; !slices.Equal(stages, want) {
			t.Errorf("stages %v, want %v", stages, want)
		}
		if !r.Passed() || len(r.ProbeResults) != 2 || r.HouseName != "Hill Top" {
			t.Errorf("report %+v", r)
		}
		for _, p := range r.ProbeResults {
			if p.HousesWithCopyCount != 2 {
				t.Errorf("%s: kept in %d houses", p.BoxName, p.HousesWithCopyCount)
			}
		}
		localWriter.Wait()
		c.Oak.WaitForFile("carl", "/written at home.txt", []byte("at home"), time.Minute)
		c.WaitForReplication(3, time.Minute) // the house that was offline may still lack the event
		for _, b := range c.Boxes() {
			if last, ok := drillRunnerOf(b).LastReport(); !ok || !slices.Equal(last.Sig, r.Sig) {
				t.Errorf("%s has not the report: %+v", b.Name, last)
			}
			if n := len(appliancetest.EventsOfKind(t, b, "fire-drill")); n != 1 {
				t.Errorf("%s: %d rows in the diary", b.Name, n)
			}
		}
		_, _, err = runDrill(t, c.Oak, "Hill Top", "ada")
		if refused, ok := errors.AsType[*drill.RefusedError](err); !ok || refused.BoxName != "hill" {
			t.Errorf("again at once: %v", err)
		}
	})
}

// TestDrill_EndsAutomatically checks that the silent house ends a drill without help, both when the
// box that ordered the drill crashes and when the silent box itself restarts.
func TestDrill_EndsAutomatically(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		mill, hill := c.Mill.ID(), c.Hill.ID()
		startDrill := func(at *appliancetest.Box, house, keeper string) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			_, err := drillRunnerOf(at).Run(ctx, house, keeper, appliancetest.PasswordFor(keeper), func(s drill.Progress) {
				if s.Stage == drill.StageOffline {
					cancel()
				}
			})
			if !errors.Is(err, context.Canceled) {
				t.Fatal(err)
			}
		}
		start := time.Now()
		startDrill(c.Mill, "Hill Top", "bert")
		c.Mill.Crash()
		c.WaitUntil("hill is back", 2*time.Minute, func() bool { return seesOnline(c.Oak, hill) })
		if took := time.Since(start); took < 50*time.Second || took > 100*time.Second {
			t.Errorf("back after %v", took)
		}
		c.Mill.Start()
		c.WaitForReplication(3, 5*time.Minute)

		start = time.Now()
		startDrill(c.Hill, "Mill Lane", "carl")
		c.Mill.Stop()
		c.Mill.Start()
		c.WaitUntil("mill is back", time.Minute, func() bool { return seesOnline(c.Oak, mill) })
		if took := time.Since(start); took > 40*time.Second {
			t.Errorf("after a restart it plays dead for %v", took)
		}
	})
}

// TestDrill_RefusesInvalidRequests checks that a keeper can refuse drills for their own box. A
// drill must also be refused, without any effect, for an unknown house, for the caller's own house,
// and while another house is offline.
func TestDrill_RefusesInvalidRequests(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		if err := drillRunnerOf(c.Hill).SetOutageConsent(t.Context(), false); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		_, _, err := runDrill(t, c.Mill, "Hill Top", "bert")
		if _, ok := errors.AsType[*drill.RefusedError](err); !ok {
			t.Errorf("its keeper refuses: %v", err)
		}
		for what, want := range map[string]error{"Hill Farm": drill.ErrHouseNotFound, "Mill Lane": drill.ErrOwnHouse} {
			if _, _, err := runDrill(t, c.Mill, what, "bert"); !errors.Is(err, want) {
				t.Errorf("%s: %v", what, err)
			}
		}
		if _, err := drillRunnerOf(c.Mill).Run(t.Context(), "Oak Street", "bert", "not the password", func(drill.Progress) {}); err == nil {
			t.Error("without the password")
		}
		if _, err := drillRunnerOf(c.Mill).Run(t.Context(), "Oak Street", "zoe", appliancetest.PasswordFor("zoe"), func(drill.Progress) {}); err == nil {
			t.Error("by somebody who keeps no box")
		}
		hill := c.Hill.ID()
		c.Hill.Stop()
		c.WaitUntil("hill is away", time.Minute, func() bool { return !seesOnline(c.Mill, hill) })
		if _, _, err := runDrill(t, c.Mill, "Oak Street", "bert"); !errors.Is(err, drill.ErrCircleDegraded) {
			t.Errorf("with a house away: %v", err)
		}
		if !seesOnline(c.Mill, c.Oak.ID()) || len(appliancetest.EventsOfKind(t, c.Oak, "fire-drill")) != 0 {
			t.Error("something happened all the same")
		}
	})
}
