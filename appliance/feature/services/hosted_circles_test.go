//go:build long

package services_test

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/merges/mergestest"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/snapshot"
	"redhen/raftnode/fsm/circlestate"
)

// The tests in this file take a running program through a merge, a split and a reunion.

// variable returns an environment variable of the running program, or "" if it does not answer.
func (e hostedEnv) variable(at *appliancetest.Box, name string) string {
	_, env := e.request(at, "GET", "", "")
	m := regexp.MustCompile(` ` + name + `=([^ \]]+)`).FindStringSubmatch(env)
	if m == nil {
		return ""
	}
	return m[1]
}

// waitUntilWorks waits until the program runs with its secret, the service's current name, and a
// client secret that the circle accepts.
func (e hostedEnv) waitUntilWorks(at *appliancetest.Box) {
	e.T.Helper()
	e.WaitUntil("the program has its settings at "+at.Name, 3*time.Minute, func() bool {
		s, err := servicesOf(at).ByName(e.name)
		return err == nil && e.variable(at, "KEY") == "s3cret-"+e.name && s.MatchesClientSecret(e.variable(at, "REDHEN_CLIENT_SECRET"))
	})
}

// writeWhenUp is like write, for a time at which new settings may still restart the program.
func (e hostedEnv) writeWhenUp(at *appliancetest.Box, name, body string) {
	e.T.Helper()
	e.WaitUntil("the program stores "+name, 2*time.Minute, func() bool {
		code, _ := e.request(at, "PUT", name, body)
		return code == http.StatusOK
	})
}

// waitUntilSaved waits until the box that runs the program has saved all earlier writes.
func (e hostedEnv) waitUntilSaved(at *appliancetest.Box) {
	e.T.Helper()
	began := time.Now()
	e.WaitUntil("a snapshot at "+at.Name, 3*time.Minute, func() bool {
		s := e.status(at)
		return s.State == hosting.StateRunning && s.SavedAgo < time.Since(began)
	})
}

// handOver allows the program at one box, withdraws it from another, and waits until it has moved.
func (e hostedEnv) handOver(from, to *appliancetest.Box) {
	e.T.Helper()
	e.must(e.tryConsent(to))
	e.must(programHostOf(from).Withdraw(e.service))
	e.await(to, hosting.StateRunning, "")
}

// The inviting circle has a service of the same name, so the program continues under a new one.
func TestHosted_ContinuesAfterAMerge(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		e.consent(e.oak, e.mill)
		if code, text := e.callBucket("PUT", "a picture"); code != http.StatusOK {
			t.Fatalf("the bucket answers %d %s", code, text)
		}
		e.machines["pond"] = e.program.newMachine(t)
		pond := appliancetest.StartBoxWithCircle(e.Env, "pond", "Pond Lane", "Ducks", "dora", e.Net.AddMachine())
		_, err := servicesOf(pond).Create(t.Context(), appliancetest.MustAccountID(t, pond, "dora"), "notes", service.Change{})
		e.must(err)

		mergestest.RequestMerge(e.Env, e.oak, pond, pond.CreateTicket(), "yes")
		e.write(e.oak, "post", "during the merge")
		e.mill.LoggedInBrowser("miller").PostWithPassword("/circle/joining/yes", "miller", "into", string(pond.Circle().Roster().Circle()))
		mergestest.RestartIntoMergedCircle(e.Env, e.oak, pond)
		mergestest.RestartIntoMergedCircle(e.Env, e.mill, pond)
		e.name = "notes2"
		e.waitUntilWorks(pond)
		e.expect(pond, "post", "during the merge")
		if _, text := e.callBucket("GET", ""); text != "a picture" {
			t.Errorf("the bucket answers %q", text)
		}
		if disks, _ := e.runtime(pond).Disks(); len(disks) != 0 {
			t.Errorf("a box without consent has the disks %v", disks)
		}

		e.WaitForReplication(3, 5*time.Minute)
		e.writeWhenUp(pond, "post", "after the merge")
		e.handOver(e.mill, e.oak)
		e.handOver(e.oak, pond)
		e.expect(e.mill, "post", "after the merge")
	})
}

// splitOffOak has Ada take her box out of the circle, and returns her browser.
func (e hostedEnv) splitOffOak() *appliancetest.Browser {
	e.T.Helper()
	ada := e.oak.LoggedInBrowser("ada")
	ada.PostWithPassword("/circle/part", "ada", "box", string(e.oak.ID()), "anyway", "yes")
	ada.WaitForText("/box/out", "@left-circle.own")
	return ada
}

// startInOwnCircle has Ada found a circle, checks that the program is stopped there, and starts it.
func (e hostedEnv) startInOwnCircle(ada *appliancetest.Browser) {
	e.T.Helper()
	ada.PostWithPassword("/box/out/own", "ada", "circle", "Ducks").WantText("@own-circle.done|circle=Ducks")
	e.await(e.oak, hosting.StateStopped, "")
	e.WaitUntil("the program ends on the side that has left", time.Minute, func() bool { return e.runtime(e.oak).Running() == 0 })
	e.change(func(p *circlestate.Program) { p.IsStopped = false })
}

// The box that runs the program leaves, with a change that it has not saved.
func TestHosted_SurvivesASplitAndAReunion(t *testing.T) {
	for _, houses := range []int{2, 3} {
		t.Run(fmt.Sprint(houses, " houses"), func(t *testing.T) { withHostedService(t, houses, testSplitAndReunion) })
	}
}

func testSplitAndReunion(t *testing.T, e hostedEnv) {
	leaves, stays := e.oak, e.mill
	e.consent(leaves, stays)
	e.write(leaves, "post", "common")
	e.waitUntilSaved(leaves)
	e.write(leaves, "late", "just before the split")
	ada := e.splitOffOak()
	e.await(stays, hosting.StateRunning, "")
	if e.runtime(leaves).Running() != 0 {
		t.Error("the program runs on both sides")
	}
	e.waitUntilWorks(stays)
	e.expect(stays, "post", "common")
	e.writeWhenUp(stays, "post", "of the side that stays")
	e.waitUntilSaved(stays)

	e.startInOwnCircle(ada)
	e.waitUntilWorks(leaves)
	e.expect(leaves, "post", "common")
	e.expect(leaves, "late", "just before the split")
	e.writeWhenUp(leaves, "post", "of the side that has left")
	e.waitUntilSaved(leaves)

	mergestest.RequestMerge(e.Env, leaves, stays, stays.CreateTicket(), "yes")
	mergestest.RestartIntoMergedCircle(e.Env, leaves, stays)
	e.waitUntilWorks(leaves)
	e.expect(leaves, "post", "of the side that stays")
	e.WaitUntil("the data of the other side is set aside", 3*time.Minute, func() bool {
		return e.hasSetAside(stays, "data/post", "of the side that has left")
	})

	// The box that has returned must not continue on its old working copy.
	e.handOver(stays, leaves)
	e.expect(stays, "post", "of the side that stays")
}

// Two of three houses leave. They were a majority, but must leave the program to the house that stays.
func TestHosted_StaysWithTheMinorityAfterASplit(t *testing.T) {
	withHostedService(t, 3, func(t *testing.T, e hostedEnv) {
		hill := e.Boxes()[2]
		e.consent(e.oak, e.mill, hill)
		e.write(e.oak, "post", "common")
		e.waitUntilSaved(e.oak)
		for _, box := range []*appliancetest.Box{e.oak, hill} {
			keeper := box.LoggedInBrowser(box.KeeperLogin)
			keeper.PostWithPassword("/circle/part", box.KeeperLogin, "box", "oak", "box", "hill", "anyway", "yes")
		}
		e.await(e.mill, hosting.StateRunning, "")
		e.expect(e.mill, "post", "common")
		time.Sleep(2 * lease.TakeoverDelay)
		if running := e.runtime(e.oak).Running() + e.runtime(hill).Running(); running != 0 {
			t.Errorf("%d programs run on the side that has left", running)
		}
	})
}

// A standby leaves, and only its side changes the data. The box that stays must then give up its
// working copy, although it has run the program all the time.
func TestHosted_TakesTheOnlyChangesAtAReunion(t *testing.T) {
	withHostedService(t, 2, func(t *testing.T, e hostedEnv) {
		leaves, stays := e.oak, e.mill
		e.consent(stays, leaves)
		e.write(stays, "post", "common")
		e.waitUntilSaved(stays)
		ada := e.splitOffOak()
		time.Sleep(2 * lease.TakeoverDelay)
		if e.runtime(leaves).Running() != 0 {
			t.Error("a standby that has left has started the program")
		}
		e.expect(stays, "post", "common")

		e.startInOwnCircle(ada)
		e.waitUntilWorks(leaves)
		e.expect(leaves, "post", "common")
		e.writeWhenUp(leaves, "post", "of the side that has left")
		e.waitUntilSaved(leaves)

		mergestest.RequestMerge(e.Env, leaves, stays, stays.CreateTicket(), "yes")
		mergestest.RestartIntoMergedCircle(e.Env, leaves, stays)
		e.WaitUntil("the program has the changes", 3*time.Minute, func() bool {
			_, text := e.request(stays, "GET", "post", "")
			return text == "of the side that has left"
		})
		e.writeWhenUp(stays, "next", "after the reunion")
		for _, move := range [][2]*appliancetest.Box{{stays, leaves}, {leaves, stays}} {
			e.handOver(move[0], move[1])
			e.expect(stays, "post", "of the side that has left")
			e.expect(stays, "next", "after the reunion")
		}
	})
}

// hasSetAside reports whether a merge has set aside data in which a file has the given content.
func (e hostedEnv) hasSetAside(at *appliancetest.Box, name, content string) bool {
	ctx := e.T.Context()
	list, _ := service.ListSetAsideData(ctx, at.RaftNode().Space(e.service)) // the caller tries again
	return slices.ContainsFunc(list, func(data service.SetAsideData) bool {
		var archive strings.Builder
		head, err := snapshot.Head(ctx, data.Store)
		if err != nil || snapshot.WriteTar(ctx, data.Store, head.Seq, e.T.TempDir(), &archive) != nil {
			return false
		}
		return fileInTar(archive.String(), name) == content
	})
}
