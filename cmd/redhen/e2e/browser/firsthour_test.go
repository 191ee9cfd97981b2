//go:build e2e

package browser

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"

	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

// The passwords that the test users choose.
const (
	annaPassword  = "brown hens at noon"
	benPassword   = "an oak and a robin"
	claraPassword = "seven warm eggs"
)

// testBox is a box process that is the only box in its house.
type testBox struct {
	*boxproc.Box
	stopped bool
}

func newTestBox(t testing.TB, dir, name string) *testBox {
	t.Helper()
	b, err := boxproc.StartOnFreePorts(t.Context(), os.Getenv(boxproc.ProgramEnvVar), dir, name)
	if err != nil {
		t.Fatal(err)
	}
	h := &testBox{Box: b}
	t.Cleanup(func() {
		if !h.stopped {
			h.Stop()
		}
		if logText, err := os.ReadFile(b.LogFile); err == nil && (t.Failed() || bytes.Contains(logText, []byte("panic:"))) {
			t.Logf("%s ends:\n%s", name, boxproc.LastLines(string(logText), 12))
		}
	})
	return h
}

// destroy simulates a house fire. It kills the box and deletes its state directory.
func (tb *testBox) destroy(t testing.TB) {
	t.Helper()
	tb.stopped = true
	tb.Kill()
	if err := os.RemoveAll(tb.StateDir); err != nil {
		t.Fatal(err)
	}
}

// TestFirstHour_SetupSharingAndHouseLoss follows three users with phones. Anna creates a circle.
// Ben joins it with his own box and opens Anna's site. Clara is invited and has no box. Then Ben's
// house is lost, and Clara continues at Anna's house.
func TestFirstHour_SetupSharingAndHouseLoss(t *testing.T) { runFirstHourScenario(t, false) }

func runFirstHourScenario(t testing.TB, noJS bool) {
	dir := t.TempDir()
	mill, oak := newTestBox(t, dir, "mill"), newTestBox(t, dir, "oak")
	anna := newPhoneBrowser(t, "Anna", mill.HTTPAddr)
	ben := newPhoneBrowser(t, "Ben", oak.HTTPAddr)
	if noJS {
		anna.disableJavaScript()
		ben.disableJavaScript()
	} else if testtier.Night {
		anna.throttleCPU()
	}
	anna.createCircle(mill)
	anna.pairWithFriend(ben, oak)
	anna.checkAllKeeperPages(mill)
	anna.logInByQRCode(mill, ben)
	ben.logIn(oak, "ben", benPassword)
	anna.createAndPublishSite(mill, ben, oak)
	invitation := anna.inviteUser("Clara")
	clara := ben // Clara is visiting and uses Ben's phone
	clara.clearCookies()
	clara.acceptInvitation(invitation)
	pictures := writeDistinctPhotos(t, 23)
	clara.logInAndUpload(oak, pictures[:20])
	clara.completeChecklist(oak)
	// Wait until Anna's box has seen both copies of Clara's files, since her account is only seconds old.
	anna.pollPageForText(mill.URL()+"/circle/people/clara", "Clara’s files\nStored in 2 houses")
	ben.t.Log("Ben's house burns")
	oak.destroy(t)
	clara.checkFilesAfterHouseLoss(mill, pictures)
	anna.performTakeover(mill)
}

// createCircle creates a circle on an unclaimed box.
func (p *phoneBrowser) createCircle(at *testBox) {
	p.t.Helper()
	p.navigate(at.URL() + "/")
	p.waitForText("Set up your box")
	p.checkPage("hello")
	p.tap("Create a circle")
	p.waitForText("Your house")
	p.checkPage("claim")
	p.fillFields("circle", "Riverside", "house", "Mill Lane", "person", "Anna Brown", "login", "anna", "password", annaPassword)
	p.tap("Create circle")
	p.waitForText("Your files are only stored here.", "Welcome, Anna Brown", "Finish setting up")
	p.checkPage("home-alone")
}

// pairWithFriend adds a friend's box to the circle. The phone shows an invitation as a QR code, and
// the friend's phone opens it at the friend's house.
func (p *phoneBrowser) pairWithFriend(friend *phoneBrowser, at *testBox) {
	p.t.Helper()
	p.showBoxInvite()
	link := p.scanQRCode()
	if !strings.HasPrefix(link, "http://redhen.local/p#") {
		p.t.Fatalf("the code says %q", link)
	}
	friend.askToJoin(link, at)
	p.waitForText("is waiting to join")
	p.checkPage("ticket-asked")
	if mine, theirs := p.verificationWords(), friend.verificationWords(); mine != theirs || strings.Count(mine, "\n") != 4 {
		p.t.Errorf("Anna sees\n%s\nand Ben\n%s", mine, theirs)
	}
	p.tap("Yes, they match")
	p.confirmAdmission(annaPassword)
	friend.waitForText("Welcome, Ben Carter", "Your account in Riverside is ready.")
	friend.checkPage("joined")
	friend.tap("Continue")
	friend.waitForText("File status")
	p.navigate(evalJS[string](p, "location.origin") + "/")
	p.waitForText("Stored in 2 houses.")
	p.checkPage("home")
	p.tap("Stored in 2 houses.")
	p.waitForText("Oak Street", "People and houses")
}

// askToJoin opens an invitation link at an unclaimed box, and asks to join as Ben.
func (p *phoneBrowser) askToJoin(link string, at *testBox) {
	p.t.Helper()
	if p.noJS { // without JavaScript the page cannot read the invitation from the URL fragment, so type it in
		p.navigate(at.URL() + "/p")
		p.waitForText("Join your friend’s circle")
		p.fillFields("ticket", link)
	} else {
		p.navigate(link)
		p.waitForText("Join your friend’s circle")
	}
	p.checkPage("join")
	p.fillFields("house", "Oak Street", "person", "Ben Carter", "login", "ben", "password", benPassword)
	p.tap("Ask to join")
	p.waitForText("see the same four pictures")
	p.checkPage("joining")
}

// showBoxInvite opens the page that shows the invitation QR code for a friend's box.
func (p *phoneBrowser) showBoxInvite() {
	p.t.Helper()
	p.navigate(evalJS[string](p, "location.origin") + "/circle")
	p.waitForText("Invite a friend’s box")
	p.tap("Invite a friend’s box")
	p.waitForText("Where is your friend right now?")
	p.checkPage("invite-box")
	p.tap("Here with me")
	p.waitForText("Show this to your friend")
	p.checkPage("ticket")
}

// verificationWords returns the four pictures on the page with their names, one per line. Two users
// compare these pictures to verify the pairing of their boxes.
func (p *phoneBrowser) verificationWords() string {
	p.t.Helper()
	return evalJS[string](p, `[...document.querySelectorAll("ol.pictures li")].map(e => e.innerText.replace(/\s+/g, " ") + "\n").join("")`)
}

// inviteUser invites a user and returns the content of the QR code on the screen.
func (p *phoneBrowser) inviteUser(name string) string {
	p.t.Helper()
	p.navigate(evalJS[string](p, "location.origin") + "/circle")
	p.tap("Invite someone")
	p.waitForText("their own account")
	p.checkPage("invite-person")
	p.fillFields("person", name)
	p.tap("Create invitation")
	p.waitForText("Invitation for " + name)
	p.checkPage("invitation")
	return p.scanQRCode()
}

// acceptInvitation accepts an invitation as Clara and arrives at the home page.
func (p *phoneBrowser) acceptInvitation(invitation string) {
	p.t.Helper()
	p.navigate(invitation)
	p.waitForText("Welcome to Riverside", "Anna Brown invited you")
	p.checkPage("welcome")
	p.fillFields("password", claraPassword)
	p.tap("Get started")
	p.waitForText("Your username is “clara”")
	p.checkPage("home-clara")
}

// logInAndUpload logs in as Clara at a house, uploads the files, and waits until two houses store
// them.
func (p *phoneBrowser) logInAndUpload(at *testBox, files []string) {
	p.t.Helper()
	p.logIn(at, "clara", claraPassword)
	p.navigate(at.URL() + "/files")
	p.waitForText("No files yet")
	p.checkPage("files-empty")
	p.uploadFiles(files)
	p.waitForText(fmt.Sprintf("%d files uploaded", len(files)), "Copied to another house.")
	p.checkPage("files")
}

// uploadFiles selects files in the upload form of a folder, which starts the upload.
func (p *phoneBrowser) uploadFiles(files []string) {
	p.t.Helper()
	p.runActions("choose files", chooseFiles(files))
	if p.noJS {
		p.press(newMenuButton)
		p.tap("Upload files")
	}
}

// clearCookies resets the browser to a state in which nobody has used it.
func (p *phoneBrowser) clearCookies() {
	p.t.Helper()
	p.navigate("about:blank") // a logged-out page reloads itself, which would disturb the next navigation
	callCDP(p, "forget who it is", network.ClearBrowserCookies, cdp.Empty{})
}

func (p *phoneBrowser) logIn(at *testBox, name, password string) {
	p.t.Helper()
	p.logInAtURL(at.URL(), name, password)
}

func (p *phoneBrowser) logInAtURL(base, name, password string) {
	p.t.Helper()
	p.clearCookies()
	p.navigate(base + "/login")
	p.waitForText("Log in")
	p.checkPage("login")
	p.fillFields("login", name, "password", password)
	p.tap("Log in")
	p.waitForText("File status")
}

// checkFilesAfterHouseLoss checks that all of Clara's files are available at the remaining house,
// and uploads more.
func (p *phoneBrowser) checkFilesAfterHouseLoss(at *testBox, pictures []string) {
	p.t.Helper()
	p.logIn(at, "clara", claraPassword)
	p.navigate(at.URL() + "/files")
	p.waitForText("p01.jpg", "p20.jpg")
	for _, path := range pictures[:20] {
		name := filepath.Base(path)
		want, err := os.ReadFile(path)
		if err != nil {
			p.t.Fatal(err)
		}
		if got := p.download(at, "/get/clara/"+url.PathEscape(name)); !bytes.Equal(got, want) {
			p.t.Errorf("%s: %d bytes instead of %d, or others", name, len(got), len(want))
		}
	}
	p.uploadFiles(pictures[20:])
	p.waitForText("3 files uploaded", "Only stored in 1 house so far. Other houses get a copy automatically.")
	p.navigate(at.URL() + "/circle")
	p.waitForText("Only one copy is available right now", "Offline since")
	p.checkPage("circle-fire")
	p.pollPageForText(evalJS[string](p, `document.querySelector("#houses a:has(.away)").href`), "The box isn’t responding at its last known address.")
	p.checkPage("circle-house-offline")
}

// performTakeover has Anna declare Ben's house permanently lost in the web UI, so that her box
// continues the circle alone. This is called a takeover.
func (p *phoneBrowser) performTakeover(at *testBox) {
	p.t.Helper()
	p.logIn(at, "anna", annaPassword)
	// Reload until the page offers to go on without the lost house. For the first few seconds the
	// box still expects the other box to answer, and shows the ordinary removal form for circles in
	// which enough houses remain.
	for deadline := time.Now().Add(pageTimeout); !strings.Contains(p.pageText(), "Continue without a house") && time.Now().Before(deadline); time.Sleep(500 * time.Millisecond) {
		p.navigate(at.URL() + "/circle/gone?box=Oak%20Street")
	}
	p.waitForText("Continue without a house", "Oak Street has been offline since")
	p.checkPage("takeover")
	p.fillFields("house1", "Oak Street", "password", annaPassword)
	p.tap("Report as lost")
	p.waitForText("The circle is now running without Oak Street.")
	p.checkPage("home-after")
	p.navigate(at.URL() + "/circle")
	p.waitForText("Invite a friend’s box")
	p.checkPage("circle-after")
}

// download downloads a path from a box with the cookies of the browser.
func (p *phoneBrowser) download(at *testBox, path string) []byte {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	b, err := fetchWithCookies(ctx, at.URL()+path)
	if err != nil {
		p.failWithPage(fmt.Sprintf("fetch %s: %v", path, err))
	}
	return b
}

// writeDistinctPhotos writes n photos that all differ, and returns their paths.
func writeDistinctPhotos(t testing.TB, n int) (paths []string) {
	t.Helper()
	dir := t.TempDir()
	for i := range n {
		img := image.NewRGBA(image.Rect(0, 0, 320, 240))
		r := rand.New(rand.NewPCG(uint64(i), 7))
		hue := uint8(r.IntN(120))
		for y := range 240 {
			for x := range 320 {
				img.Set(x, y, color.RGBA{220 - hue, uint8(90+y/2) + hue/4, uint8(60+x/3) + uint8(r.IntN(24)), 255})
			}
		}
		var b bytes.Buffer
		if err := jpeg.Encode(&b, img, nil); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(dir, fmt.Sprintf("p%02d.jpg", i+1))
		if err := os.WriteFile(path, b.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	return paths
}

// confirmAdmission answers the page that asks for the password before a box is admitted.
func (p *phoneBrowser) confirmAdmission(password string) {
	p.t.Helper()
	p.waitForText("so confirm that it’s you")
	p.checkPage("admit")
	p.fillFields("password", password)
	p.tap("Confirm")
}
