//go:build night

package browser

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier/testkit"
)

// restart starts the box again with its existing state directory.
func (tb *testBox) restart(t testing.TB) {
	t.Helper()
	b, err := boxproc.Start(t.Context(), tb.Config)
	if err != nil {
		t.Fatal(err)
	}
	tb.Box, tb.stopped = b, false
}

// powerOff kills the box, as a power cut would.
func (tb *testBox) powerOff() {
	tb.stopped = true
	tb.Kill()
}

// TestCircleLifecycle_DrillTakeoverRejoinAndRetire takes a circle of two houses through the events
// that can follow its setup, using only the web pages. The houses run a fire drill, in which one of
// them simulates an outage. A house that was declared lost rejoins. Both houses declare each other
// lost. Finally, one house leaves the circle permanently.
func TestCircleLifecycle_DrillTakeoverRejoinAndRetire(t *testing.T) {
	dir := t.TempDir()
	mill, oak := newTestBox(t, dir, "mill"), newTestBox(t, dir, "oak")
	anna, ben := newPhoneBrowser(t, "Anna", mill.HTTPAddr), newPhoneBrowser(t, "Ben", oak.HTTPAddr)
	anna.createCircle(mill)
	anna.pairWithFriend(ben, oak)
	anna.checkConcurrentRename(ben, mill, oak)
	anna.waitUntilReplicated(mill)
	anna.runDrill(mill)
	ben.logIn(oak, "ben", benPassword)
	ben.uploadSmallFile(oak, "before.txt")
	oak.powerOff()
	anna.declareHouseLost(mill, "Oak Street", annaPassword)
	oak.restart(t)
	anna.approveRejoin(mill)
	anna.waitUntilReplicated(mill)
	ben.logIn(oak, "ben", benPassword) // the box has a new identity in the circle, but the accounts are the same
	ben.navigate(oak.URL() + "/files")
	ben.waitForText("before.txt")

	oak.powerOff()
	anna.uploadSmallFile(mill, "by Anna alone.txt")
	anna.declareHouseLost(mill, "Oak Street", annaPassword)
	mill.powerOff()
	oak.restart(t)
	ben.logIn(oak, "ben", benPassword)
	ben.uploadSmallFile(oak, "by Ben alone.txt")
	ben.declareHouseLost(oak, "Mill Lane", benPassword)
	mill.restart(t)
	anna.chooseWinningSide(mill, "Oak Street")
	ben.waitUntilReplicated(oak)
	anna.waitUntilReplicated(mill)
	anna.logIn(mill, "anna", annaPassword)
	anna.navigate(mill.URL() + "/files")
	anna.waitForText("by Anna alone.txt")
	ben.navigate(oak.URL() + "/files")
	ben.waitForText("by Ben alone.txt")

	ben.retireBox(oak)
	anna.pollPageForText(mill.URL()+"/circle", "Everything is stored in just one house")
}

// checkConcurrentRename gives one file two different names at two boxes at the same moment. The
// same name must win at both boxes, each page must report the outcome, and nothing may be lost.
func (p *phoneBrowser) checkConcurrentRename(other *phoneBrowser, firstBox, secondBox *testBox) {
	p.t.Helper()
	p.uploadSmallFile(firstBox, "hens.txt")
	other.logIn(secondBox, "anna", annaPassword)
	other.pollPageForText(secondBox.URL()+"/files/anna/hens.txt", "Storage locations")
	p.navigate(firstBox.URL() + "/files/anna/hens.txt")
	p.waitForText("Storage locations")
	for _, browser := range []*phoneBrowser{p, other} {
		browser.tap("More")
		browser.tap("Rename")
	}
	p.fillFields("name", "our hens.txt")
	other.fillFields("name", "the hens.txt")
	send := `(document.querySelector("form[action$='do=rename'] button").click(), true)`
	evalJS[bool](p, send)
	evalJS[bool](other, send)
	for _, browser := range []*phoneBrowser{p, other} {
		browser.waitForPath("/files/anna")
		if !browser.hasText("renamed to “") && !browser.hasText("Someone else has renamed, moved or deleted “hens.txt”") {
			browser.failWithPage("says nothing of it")
		}
	}
	p.navigate(firstBox.URL() + "/files/anna")
	p.waitForText(" hens.txt")
	name := "our hens.txt"
	if p.hasText("the hens.txt") {
		name = "the hens.txt"
		if p.hasText("our hens.txt") {
			p.failWithPage("the file has two names")
		}
	}
	other.pollPageForText(secondBox.URL()+"/files/anna", name)
	for _, at := range []*testBox{firstBox, secondBox} {
		if got := p.download(at, "/get/anna/"+url.PathEscape(name)); string(got) != "hens\n" {
			p.t.Errorf("%s: %q", at.URL(), got)
		}
	}
}

// waitUntilReplicated waits until everything is stored in two houses, so that either house could be
// lost.
func (p *phoneBrowser) waitUntilReplicated(at *testBox) {
	p.t.Helper()
	testkit.Eventually(p.t, 2*pageTimeout, 500*time.Millisecond, func() error {
		if r, err := boxapi.GetStatus.Get(p.t.Context(), at.Client); err != nil || !r.IsFullyReplicated() {
			return fmt.Errorf("not settled: %v\n%s", err, boxproc.FormatStatus(r))
		}
		return nil
	})
	p.pollPageForText(at.URL()+"/", "Stored in 2 houses.")
}

// uploadSmallFile uploads a small text file, regardless of how many houses store it.
func (p *phoneBrowser) uploadSmallFile(at *testBox, name string) {
	p.t.Helper()
	p.navigate(at.URL() + "/files")
	p.uploadFiles([]string{writeTextFile(p.t, name, "hens\n")})
	p.waitForText("“" + name + "” uploaded.")
}

// runDrill runs a fire drill, in which the other house simulates an outage.
func (p *phoneBrowser) runDrill(at *testBox) {
	p.t.Helper()
	p.navigate(at.URL() + "/circle/drill")
	p.waitForText("House to take offline")
	p.fillFields("password", annaPassword)
	p.tap("Start drill")
	p.waitForText("Testing without Oak Street")
	p.checkPage("drill-running")
	p.pollPageForText(at.URL()+"/circle/drill", "and has reconnected.")
	p.checkPage("drill-done")
	p.navigate(at.URL() + "/protection")
	p.waitForText("Last fire drill: Oak Street")
}

// declareHouseLost declares the offline house named lost to be permanently lost, so that the box at
// continues the circle without it.
func (p *phoneBrowser) declareHouseLost(at *testBox, lost, password string) {
	p.t.Helper()
	p.pollPageForText(at.URL()+"/circle/takeover", "If this house’s box is permanently lost, enter the house name: "+lost)
	p.fillFields("house1", lost, "password", password)
	p.tap("Report as lost")
	p.waitForText("The circle is now running without " + lost + ".")
}

// approveRejoin lets a box that was declared lost rejoin the circle.
func (p *phoneBrowser) approveRejoin(at *testBox) {
	p.t.Helper()
	p.pollPageForText(at.URL()+"/", "is back online and wants to rejoin")
	p.checkPage("home-returns")
	p.navigate(at.URL() + "/circle/home")
	p.waitForText("never been in the wrong hands")
	p.checkPage("returns-asked")
	p.tap("Allow to rejoin")
	p.confirmAdmission(annaPassword)
	p.waitForText("has rejoined.")
}

// chooseWinningSide resolves the conflict that arises when two houses have declared each other
// lost, continued separately and then reconnected. It has Anna choose the house named side as the
// one whose version of the circle continues for both.
func (p *phoneBrowser) chooseWinningSide(at *testBox, side string) {
	p.t.Helper()
	p.logIn(at, "anna", annaPassword)
	p.pollPageForText(at.URL()+"/", "have been running separately")
	p.checkPage("home-two-sides")
	p.navigate(at.URL() + "/circle#faults")
	p.tap("Choose a side")
	p.waitForText("Which should be the main side?")
	p.checkPage("sides")
	p.tap(side)
	p.fillFields("password", annaPassword)
	p.tap("Set as main side")
	p.waitForText("The side with " + side + " is now the main side.")
}

// retireBox makes the box leave the circle permanently.
func (p *phoneBrowser) retireBox(at *testBox) {
	p.t.Helper()
	p.navigate(at.URL() + "/box/care")
	p.tap("Retire this box")
	p.waitForText("Enter the box’s name")
	p.fillFields("box-name", "Oak Street", "password", benPassword)
	p.tap("Retire box")
	p.waitForPath("/box/retire")
	p.pollPageForText(at.URL()+"/box/retire", "The box has left the circle.")
	p.checkPage("left")
}
