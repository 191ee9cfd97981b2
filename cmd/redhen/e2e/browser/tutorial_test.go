//go:build night

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"redhen/cmd/redhen/demo/poster"
	"redhen/cmd/redhen/tutorialtest"
	"redhen/provision/testtier/testkit"
)

const repositoryRoot = "../../../.."

// tutorialReader is a browser at one box that follows appliance/docs/tutorial.md. It chooses only
// what the tutorial quotes.
type tutorialReader struct {
	*phoneBrowser
	tutorial *tutorialtest.Page
	base     string // the URL of the box
}

func newTutorialReader(t *testing.T, tutorial *tutorialtest.Page, name, base string) tutorialReader {
	port := base[strings.LastIndex(base, ":"):]
	return tutorialReader{newPhoneBrowser(t, name, "127.0.0.1"+port), tutorial, base}
}

// checkQuoted checks that the tutorial quotes text.
func (r tutorialReader) checkQuoted(text string) {
	r.t.Helper()
	if !strings.Contains(r.tutorial.Text, "“"+text+"”") {
		r.t.Errorf("the tutorial does not quote “%s”", text)
	}
}

// choose taps each label in turn.
func (r tutorialReader) choose(labels ...string) {
	r.t.Helper()
	for _, label := range labels {
		r.checkQuoted(label)
		r.tap(label)
	}
}

// see waits for a text that the tutorial promises.
func (r tutorialReader) see(text string) {
	r.t.Helper()
	r.checkQuoted(text)
	r.waitForText(text)
}

// openSetting opens a page of Settings by the path that the tutorial gives.
func (r tutorialReader) openSetting(section, label string) {
	r.t.Helper()
	r.checkQuoted("Settings” → “" + section + "” → “" + label)
	r.navigate(r.base + "/settings")
	const findLink = `[...document.querySelectorAll(".sections details")]
		.filter(section => section.querySelector("summary").textContent.trim().startsWith(%q))
		.flatMap(section => [...section.querySelectorAll("a")])
		.find(link => link.textContent.trim().startsWith(%q)).href`
	r.navigate(evalJS[string](r.phoneBrowser, fmt.Sprintf(findLink, section, label)))
}

// openNewBox opens the first page of a box that is in no circle.
func (r tutorialReader) openNewBox() {
	r.navigate(r.base)
	r.see("Set up your box")
}

// createRiverside is step 3.
func (r tutorialReader) createRiverside() {
	r.choose("Create a circle")
	r.see("Circle name")
	r.fillFields("circle", "Riverside", "house", "Mill Lane", "person", "Anna", "password", annaPassword)
	r.choose("Create circle")
	r.see("Finish setting up")
}

// addPhoto is step 4.
func (r tutorialReader) addPhoto(path string) {
	r.see("Add photos")
	r.uploadFiles([]string{path})
	r.waitForPhoto()
	r.see("Add a friend’s box for a second copy.")
}

// waitForPhoto waits until the open page shows a thumbnail.
func (r tutorialReader) waitForPhoto() {
	r.t.Helper()
	const isShown = `[...document.querySelectorAll(".shots img")].some(img => img.naturalWidth > 0)`
	if !testkit.Poll(2*pageTimeout, time.Second, func() bool {
		shown, _ := chromedp.Run(r.ctx, chromedp.Evaluate[bool](isShown)) // fails during a navigation
		return shown
	}) {
		r.failWithPage("waits for the photo")
	}
}

// invite is step 5, until Anna sees the four pictures.
func (r tutorialReader) invite(ben tutorialReader) {
	r.openSetting("Circle", "People and houses")
	r.choose("Invite a friend’s box", "At their home")
	r.see("Copy")
	invitation := evalJS[string](r.phoneBrowser, `document.querySelector("main textarea").value`)
	ben.openNewBox()
	ben.choose("Join a circle")
	ben.see("Invitation link")
	ben.fillFields("ticket", invitation, "house", "Oak Street", "person", "Ben", "password", benPassword)
	ben.choose("Ask to join")
	r.see("Yes, they match")
}

// admit continues step 5, until Ben has logged in.
func (r tutorialReader) admit(ben tutorialReader) {
	r.choose("Yes, they match")
	r.fillFields("password", annaPassword)
	r.choose("Confirm")
	ben.waitForText("Welcome, Ben")
	ben.choose("Continue")
}

// findAnnasPhoto is the end of step 7, at Ben's box.
func (r tutorialReader) findAnnasPhoto() {
	r.navigate(r.base + "/settings")
	r.choose("Log out")
	r.fillFields("login", "anna", "password", annaPassword)
	r.tap("Log in")
	r.waitForPhoto()
	r.pollPageForText(r.base, "Mill Lane is offline")
}

// TestTutorial_TakesScreenshots saves the pictures of the tutorial as out/screens/tutorial-*.png. Its
// boxes are processes, which start much faster than virtual machines.
func TestTutorial_TakesScreenshots(t *testing.T) {
	dir := t.TempDir()
	tutorial := testkit.Value(tutorialtest.Load(repositoryRoot))
	mill, oak := newTestBox(t, dir, "mill"), newTestBox(t, dir, "oak")
	anna := newTutorialReader(t, tutorial, "Anna", mill.URL())
	ben := newTutorialReader(t, tutorial, "Ben", oak.URL())
	for _, r := range []tutorialReader{anna, ben} {
		r.setDarkMode(false)
		r.useManualViewport()
	}
	photo := poster.SampleAlbum(time.Now())[0]
	photoPath := filepath.Join(dir, photo.FileName())
	testkit.Must(t, os.WriteFile(photoPath, photo.JPEG(), 0o600))

	anna.openNewBox()
	anna.saveScreenshot("tutorial-new-box")
	anna.createRiverside()
	anna.addPhoto(photoPath)
	anna.navigate(anna.base) // a fresh page has no toast
	anna.waitForPhoto()
	anna.saveScreenshot("tutorial-photo")
	anna.invite(ben)
	evalJS[bool](anna.phoneBrowser, "scrollTo({top: 0, behavior: 'instant'}), true")
	anna.saveScreenshot("tutorial-pictures")
	anna.admit(ben)
	ben.waitForText("File status")
	anna.logIn(oak, "anna", annaPassword) // Ben's box learns a moment after Anna's that its copy is complete
	anna.pollPageForText(ben.base, "Stored in 2 houses")
	mill.destroy(t)
	ben.findAnnasPhoto()
	ben.waitForPhoto()
	ben.saveScreenshot("tutorial-fire")
}
