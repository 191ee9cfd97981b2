//go:build e2e

package browser

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// checkAllKeeperPages checks every page that a keeper can open, in a circle that contains files.
func (p *phoneBrowser) checkAllKeeperPages(at *testBox) {
	p.t.Helper()
	base := at.URL()
	p.navigate(base + "/files")
	p.waitForText("No files yet")
	p.press(newMenuButton)
	p.tap("New folder")
	p.fillFields("folder", "Recipes")
	p.tap("Create")
	p.waitForText("Folder “Recipes” created.")
	p.uploadTextFile("Apple cake.txt", "600 g apples\n200 g flour\n4 eggs from the brown hens\n")
	p.uploadFiles([]string{writeTextFile(p.t, "Apple cake.txt", "500 g apples\n200 g flour\n3 eggs from the brown hens\n")})
	p.waitForText("“Apple cake.txt” already exists, so the new file was saved as")
	p.checkPage("files-beside")
	p.tap("Replace existing file")
	p.waitForText("“Apple cake.txt” replaced.")
	p.navigate(base + "/files/anna/Apple%20cake.txt")
	p.waitForText("500 g apples", "Storage locations", "Version history")
	p.checkPage("file")
	p.tap("More")
	p.checkPage("file-menu")
	p.tap("Add star")
	p.waitForText("“Apple cake.txt” starred.")
	p.visitAndCheckPage(base, "files-starred", "/files?view=starred", "Apple cake.txt")
	p.visitAndCheckPage(base, "files-recent", "/files?view=recent", "Apple cake.txt")
	p.visitAndCheckPage(base, "files-move", "/files/anna?action=move&pick=Apple%20cake.txt", "Move here")
	p.navigate(base + "/files/anna?pick=Apple%20cake.txt")
	p.waitForText("Select items")
	p.checkPage("files-pick")
	p.tap("Delete")
	p.waitForText("deleted. You can restore it for 30 days.")
	p.checkPage("files-removed")
	p.visitAndCheckPage(base, "storage", "/storage", "You have no personal storage limit.")
	p.visitAndCheckPage(base, "settings", "/settings/account", "Emergency sheet")
	p.visitAndCheckPage(base, "settings-search", "/settings?q=2fa", "Passkeys")
	p.visitAndCheckPage(base, "programs", "/programs", "@program.install")
	p.visitAndCheckPage(base, "program-form", "/programs?preset=gitea", "@program.preset.gitea")
	p.visitAndCheckPage(base, "hosting", "/hosting", "@hosting.none")
	p.visitAndCheckPage(base, "photos-recent", "/photos/recent", "@photos.recent.about")
	p.visitAndCheckPage(base, "licenses", "/licenses", "Go standard library")
	p.visitAndCheckPage(base, "license", "/licenses?part=Public+Suffix+List", "Source code")
	p.navigate(base + "/removed/anna")
	p.waitForText("Apple cake.txt")
	p.checkPage("removed")
	p.tap("Delete permanently")
	p.waitForText("Permanently delete “Apple cake.txt”?", "This frees")
	p.checkPage("for-good")
	p.tap("Cancel")
	p.tap("Restore")
	p.waitForText("“Apple cake.txt” restored.")
	p.visitAndCheckPage(base, "share-file", "/share?pick=/Apple%20cake.txt", "Create link")
	p.visitAndCheckPage(base, "album-add", "/share/album?pick=/Apple%20cake.txt", "Add to shared folder")
	p.checkDropUpload(base)
	p.checkWebDAVConsistency(at)
	p.checkKeyboardNavigation(base)
	p.navigate(base + "/files/anna?q=apple")
	p.waitForText("Results for “apple”")
	p.checkPage("files-found")
	p.visitAndCheckPage(base, "photo-search", "/photos/search", "Categories")
	p.visitAndCheckPage(base, "photo-places", "/photos/places", "Places")
	p.visitAndCheckPage(base, "photo-partner", "/photos/partner", "Choose a person")
	p.visitAndCheckPage(base, "photo-left-out", "/photos/left-out", "Folders that are left out")
	p.visitAndCheckPage(base, "circle", "/circle", "Houses")
	p.waitForText("Stored in 2 houses.")
	p.checkPrintLayout("circle-paper", 3)
	p.visitAndCheckPage("", "circle-house", evalJS[string](p, `document.querySelector("#houses a").href`), "kept by Anna Brown")
	p.visitAndCheckPage(base, "circle-person", "/circle/people/ben", "Reset password")
	p.visitAndCheckPage(base, "protection", "/protection", "A house burns down")
	p.visitAndCheckPage(base, "encryption", "/circle/encryption", "Encryption is off")
	p.visitAndCheckPage(base, "circle-log", "/circle/log", "joined the circle")
	p.visitAndCheckPage(base, "circle-lost", "/circle/lost", "Select the box to report.")
	p.visitAndCheckPage(base, "circle-new", "/circle/new", "Set up a new box")
	p.visitAndCheckPage(base, "gone", "/circle/gone?box=Oak%20Street", "Report Oak Street as lost?")
	p.visitAndCheckPage(base, "manual", "/help/", "Set up a box")
	p.visitAndCheckPage(base, "manual-guide", "/help/guide/start", "If your phone's photos don't upload")
	p.visitAndCheckPage(base, "manual-runbook", "/help/operator/lost-box", "Wait until the files are copied back")
	p.createAndRevokeGift(base)
	p.checkBackupPages(base)
	p.visitAndCheckPage(base, "drill", "/circle/drill", "goes offline for a minute")
	p.visitAndCheckPage(base, "name", "/circle/name", "Free web address")
	p.visitAndCheckPage(base, "relay-invitation", "/n", "Invitation link")
	p.visitAndCheckPage(base, "name-free", "/circle/name?way=desec", "desec.io token")
	p.visitAndCheckPage(base, "name-home", "/circle/name?way=home", "Secure connection at home")
	p.visitAndCheckPage(base, "name-duckdns", "/circle/name?way=duckdns&home=yes", "Limits of Duck DNS")
	p.visitAndCheckPage(base, "name-cloudflare", "/circle/name?way=cloudflare", "Limits of Cloudflare")
	p.visitAndCheckPage(base, "name-server", "/circle/name?way=rfc2136", "Key name")
	p.visitAndCheckPage(base, "returns", "/circle/home", "No boxes are waiting to rejoin")
	p.visitAndCheckPage(base, "care", "/box/care", "Retire this box")
	p.visitAndCheckPage(base, "network", "/circle/addresses", "Public directories")
	p.visitAndCheckPage(base, "diagnostics", "/box/log", "Storage check")
	p.tap("Check now")
	p.waitForText("No errors found.")
	p.visitAndCheckPage(base, "shared", "/shared", "Request photos")
	p.visitAndCheckPage(base, "shared-activity", "/shared/activity", "Get a daily email")
	p.visitAndCheckPage(base, "shared-email", "/shared/email", "The daily email is off.")
	p.visitAndCheckPage(base, "me", "/me", "Change password")
	p.visitAndCheckPage(base, "box", "/box", "Shared storage")
	p.visitAndCheckPage(base, "restart", "/box/restart", "Only redhen restarts")
	p.visitAndCheckPage(base, "forgot", "/forgot", "Ask a keeper")
	p.visitAndCheckPage(base, "nothing", "/nothing", "Page not found")
	p.visitAndCheckPage(base, "trouble", "/files/anna/no-such-thing", "File or folder not found.")
	p.visitAndCheckPage(base, "help", "/circle/help?who=ben", "Create a link for Ben Carter")
	p.fillFields("password", annaPassword)
	p.tap("Create link")
	p.waitForText("Ask Ben Carter to scan")
	p.checkPage("help-link")
	link := p.scanQRCode()
	p.checkConnectPages(base)
	p.importCalendarAndContact(base)
	p.addEditAndDeleteEvent(base)
	p.addAndEditContact(base)
	p.visitAndCheckPage(base, "reset", strings.TrimPrefix(link, base), "Choose a new password")
}

// checkDropUpload uploads a file by dropping it onto the page.
func (p *phoneBrowser) checkDropUpload(base string) {
	p.t.Helper()
	if p.noJS { // dropping needs JavaScript
		return
	}
	p.navigate(base + "/files")
	p.waitForText("Recipes")
	evalJS[bool](p, `(() => { const files = new DataTransfer(); files.items.add(new File(["red hens"], "dropped.txt"));
		return document.body.dispatchEvent(new DragEvent("drop", {dataTransfer: files, bubbles: true, cancelable: true})), true; })()`)
	p.waitForText("“dropped.txt” uploaded.")
	p.checkBrowsingDuringUpload(base)
	p.checkUploadSurvivesNavigation(base)
}

// checkUploadSurvivesNavigation navigates to another page while photos are being uploaded, and
// checks that the uploads continue. All of the photos have the same file name.
func (p *phoneBrowser) checkUploadSurvivesNavigation(base string) {
	p.t.Helper()
	var photos []string
	for i := range 3 {
		path := filepath.Join(p.t.TempDir(), "image.jpg")
		if err := os.WriteFile(path, bytes.Repeat([]byte{byte(i)}, 3<<20), 0o600); err != nil {
			p.t.Fatal(err)
		}
		photos = append(photos, path)
	}
	p.navigate(base + "/files/anna/Recipes")
	p.waitForText("No files yet")
	p.throttleUpload(256 << 10)
	p.uploadFiles(photos)
	p.navigateDuringUpload("/")
	p.waitForText("File status", "of 3 uploaded")
	p.throttleUpload(-1)
	p.waitForText("File status", "Upload complete.")
	p.checkPage("home-arrived")
	p.runActions("tap “Show”", chromedp.Click(".sending button.show", chromedp.NodeVisible))
	p.waitForText("3 files uploaded.", "image.jpg", "image (2).jpg", "image (3).jpg")
}

// throttleUpload limits the upload rate of the browser, in bytes per second. A rate of -1 removes
// the limit.
func (p *phoneBrowser) throttleUpload(rate float64) {
	p.t.Helper()
	callCDP(p, "line", network.EmulateNetworkConditionsByRule, network.EmulateNetworkConditionsByRuleParams{
		MatchedNetworkConditions: []*network.Conditions{{DownloadThroughput: -1, UploadThroughput: rate}}})
}

// navigateDuringUpload navigates to one of the main pages. On a slow phone, the page may ask
// whether to discard the uploads in progress. The helper then declines, as a user would, and tries
// again.
func (p *phoneBrowser) navigateDuringUpload(path string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	dialogOpened := make(chan struct{}, 8)
	if err := chromedp.Listen(ctx, func(event any) {
		if _, ok := event.(*page.EventJavascriptDialogOpening); ok {
			dialogOpened <- struct{}{}
		}
	}); err != nil {
		p.failWithPage("hear questions: " + err.Error())
	}
	tap := chromedp.Evaluate[bool](`document.querySelector("nav a[href='` + path + `']").click(), true`)
	go func() {
		for {
			select {
			case <-dialogOpened: // the page is unresponsive while the dialog is open
				chromedp.Call(ctx, page.HandleJavaScriptDialog, page.HandleJavaScriptDialogParams{})
				chromedp.Run(ctx, tap)
			case <-ctx.Done():
				return
			}
		}
	}()
	chromedp.Run(ctx, tap)
	for at := ""; at != path; time.Sleep(100 * time.Millisecond) { // polls a real browser
		if ctx.Err() != nil {
			p.failWithPage("waits to be at " + path)
		}
		at, _ = chromedp.Run(ctx, chromedp.Evaluate[string]("location.pathname")) // empty during a navigation
	}
}

// checkWebDAVConsistency checks that a file stored over WebDAV appears on the page at once, and
// that WebDAV clients see changes that were made on the page.
func (p *phoneBrowser) checkWebDAVConsistency(at *testBox) {
	p.t.Helper()
	dav := func(method, path string) int {
		r, err := http.NewRequestWithContext(p.t.Context(), method, at.URL()+"/dav/anna/"+path, strings.NewReader("eggs, flour"))
		if err != nil {
			p.t.Fatal(err)
		}
		r.SetBasicAuth("anna", annaPassword)
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			p.t.Fatal(err)
		}
		resp.Body.Close()
		return resp.StatusCode
	}
	if code := dav(http.MethodPut, "Shopping.txt"); code != http.StatusCreated {
		p.t.Errorf("put: %d", code)
	}
	p.navigate(at.URL() + "/files/anna/Shopping.txt")
	p.waitForText("eggs, flour")
	p.tap("More")
	p.tap("Delete")
	p.waitForText("“Shopping.txt” deleted.")
	if code := dav(http.MethodGet, "Shopping.txt"); code != http.StatusNotFound {
		p.t.Errorf("a program still finds what the page removed: %d", code)
	}
}

// checkKeyboardNavigation checks that the page can be used with the keyboard alone. The first Tab
// must reach the link that skips the navigation, and the focus must always be visible.
func (p *phoneBrowser) checkKeyboardNavigation(base string) {
	p.t.Helper()
	p.navigate(base + "/files")
	p.waitForText("Recipes")
	p.runActions("press Tab", chromedp.KeyEvent(kb.Tab))
	if got := evalJS[string](p, "document.activeElement.className"); got != "skip" {
		p.t.Errorf("the first key leads to %q", got)
	}
	for range 12 {
		p.runActions("press Tab", chromedp.KeyEvent(kb.Tab))
		withoutOutline := evalJS[string](p, `(() => { const e = document.activeElement, s = getComputedStyle(e), r = e.getBoundingClientRect();
			return e === document.body || s.outlineStyle !== "none" && r.width > 1 ? "" : e.outerHTML.slice(0, 120); })()`)
		if withoutOutline != "" {
			p.t.Errorf("the focus is not seen on %s", withoutOutline)
		}
	}
}

// visitAndCheckPage opens a page, waits for the last of the wanted texts, and checks the page.
func (p *phoneBrowser) visitAndCheckPage(base, name, path string, wants ...string) {
	p.t.Helper()
	p.navigate(base + path)
	p.waitForText(wants[len(wants)-1])
	p.checkPage(name)
}

// uploadTextFile uploads a small text file and waits until two houses store it.
func (p *phoneBrowser) uploadTextFile(name, text string) {
	p.t.Helper()
	p.uploadFiles([]string{writeTextFile(p.t, name, text)})
	p.waitForText("“"+name+"” uploaded.", "Copied to another house.")
}

// logInByQRCode logs in on a second phone with the QR code that the first phone shows.
func (p *phoneBrowser) logInByQRCode(at *testBox, other *phoneBrowser) {
	p.t.Helper()
	p.navigate(at.URL() + "/devices")
	p.waitForText("Log in on another device")
	p.tap("Log in on another device")
	p.waitForText("It’s valid until", "can log in as you")
	p.checkPage("another")
	link := p.scanQRCode()
	other.navigate(link)
	other.waitForText("Log in as Anna Brown?")
	other.checkPage("enter")
	other.tap("Continue")
	other.waitForText("File status")
}

// createAndRevokeGift uses the web UI to prepare a box as a gift for a friend, and then takes the
// gift back.
func (p *phoneBrowser) createAndRevokeGift(base string) {
	p.t.Helper()
	p.visitAndCheckPage(base, "gift", "/invite/gift", "Who is it for?")
	p.fillFields("invitee", "Dora", "house", "Quay Cottage", "wifi", "Quay", "wifi-password", "a long password")
	p.tap("Continue")
	p.waitForText("Box for Quay Cottage")
	p.checkPage("present")
	giftURL := evalJS[string](p, "location.href")
	p.navigate(giftURL + "/card")
	p.waitForText("A box for Dora")
	p.saveScreenshot("gift-card") // only a screenshot: this printable page forbids scripts, so the axe-core accessibility check cannot run
	p.checkPrintLayout("gift-card-paper", 1)
	p.navigate(giftURL)
	p.waitForText("Cancel gift")
	p.tap("Cancel gift")
	p.waitForText("Invitation cancelled.")
}

// writeTextFile writes a temporary file to upload and returns its path.
func writeTextFile(t testing.TB, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
