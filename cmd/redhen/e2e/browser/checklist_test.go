//go:build e2e

package browser

import (
	"strings"
	"time"

	"github.com/chromedp/chromedp"
)

// completeChecklist completes the setup checklist on the home page: it connects a phone and opens
// the printable emergency card. The user must have photos from this month and must not own a box.
func (p *phoneBrowser) completeChecklist(at *testBox) {
	p.t.Helper()
	p.navigate(at.URL() + "/")
	p.unfoldNotices("Next step")
	p.tap("Next step") // the checklist is collapsed for a user who has photos
	p.checkPage("home-checklist")
	p.tap("Upload your phone’s photos")
	p.waitForText("Install the Nextcloud app")
	p.tap("Show QR code")
	p.waitForText("Scan this QR code in the app")
	_, rest, _ := strings.Cut(p.scanQRCode(), "&password:")
	password, _, _ := strings.Cut(rest, "&")
	p.navigate(at.URL() + "/")
	p.unfoldNotices("Next step")
	p.uploadAsApp(at.URL()+"/remote.php/webdav/First.txt", "clara", password)
	p.navigate(at.URL() + "/")
	p.unfoldNotices("Next step")
	p.checkPage("home-photos")
	p.checkLiveUpdateKeepsFocus()
	p.tap("Next step")
	p.tap("Print your emergency sheet")
	p.waitForText("After a fire", "clara", "redhen.local", "Anna Brown", "Ben Carter")
	p.checkPage("fridge")
	p.checkPrintLayout("fridge-paper", 1)
	p.navigate(at.URL() + "/")
	if p.waitForText(time.Now().Format("January 2006")); evalJS[bool](p, `Boolean(document.querySelector(".checklist"))`) {
		p.failWithPage("still shows the completed checklist")
	}
}

// unfoldNotices opens the notices behind the status line above the photos, and waits for texts in them.
func (p *phoneBrowser) unfoldNotices(wants ...string) {
	p.t.Helper()
	p.waitForJSCondition("the photos are shown", `document.readyState == "complete" && document.querySelector(".timeline, .nothing")`)
	p.runActions("unfold the notices", chromedp.Click(".notices-toggle summary", chromedp.NodeVisible))
	p.waitForText(wants...)
}

// checkLiveUpdateKeepsFocus uploads a photo while the home page is open. The page must show it
// without recreating the other photo elements or moving the focus.
func (p *phoneBrowser) checkLiveUpdateKeepsFocus() {
	p.t.Helper()
	if p.noJS {
		return
	}
	evalJS[bool](p, `(async () => {
		window.held = document.querySelector(".months li:last-child img");
		held.parentNode.focus();
		const canvas = new OffscreenCanvas(160, 120);
		canvas.getContext("2d").fillRect(0, 0, 160, 120);
		const body = new FormData();
		body.append("files", await canvas.convertToBlob({ type: "image/jpeg" }), "Night.jpg");
		return (await fetch("/files/clara?do=upload", { method: "POST", body })).ok;
	})()`)
	p.waitForJSCondition("the new photo is shown", `document.querySelector(".months img[alt*='Night.jpg']")`)
	if !evalJS[bool](p, "held.isConnected && document.activeElement === held.parentNode") {
		p.t.Error("a photo was made anew, or lost the focus")
	}
}
