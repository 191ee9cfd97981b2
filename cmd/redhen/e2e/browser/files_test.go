//go:build e2e

package browser

import (
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// newMenuButton selects the button "+" of a folder.
const newMenuButton = ".menu.new > summary"

func TestFiles_LayoutMenusAndCleaningUp(t *testing.T) {
	p, box := newGridOwner(t)
	p.navigate(box.URL() + "/files")
	p.press(newMenuButton)
	p.tap("New folder")
	p.checkPage("files-new")
	p.fillFields("folder", "Garden plans")
	p.tap("Create")
	p.waitForText("Folder “Garden plans” created.")
	for _, folder := range []string{"/files/anna/Garden%20plans", "/files/anna"} {
		p.navigate(box.URL() + folder)
		p.uploadFiles(writeDistinctPhotos(t, 3))
		p.waitForText("3 files uploaded.")
		p.navigate(box.URL() + folder)
		if share := evalJS[float64](p, `document.querySelector("ul.files").getBoundingClientRect().top / innerHeight`); share > 1.0/3 {
			t.Errorf("the list of %s starts at %.0f%% of the screen, below its upper third", folder, 100*share)
		}
	}

	p.setDesktopMode(true)
	p.tap("Grid view")
	p.waitForText("List view")
	p.navigate(box.URL() + "/files")
	p.waitForJSCondition("the tiles share a row", `(rows => rows[0].offsetTop === rows[1].offsetTop)(document.querySelectorAll("ul.files > li"))`)
	p.checkContextMenu()
	p.setDesktopMode(false)

	p.visitAndCheckPage(box.URL(), "storage-largest", "/storage/largest", "Largest files")
	p.tap("Select all")
	p.press(".pickbar button")
	p.waitForText("6 items deleted.", "Nothing found.")
	p.visitAndCheckPage(box.URL(), "removed-photos", "/removed", "Photos and videos")
	p.press(".shots input")
	p.tap("Restore")
	p.waitForText("1 item restored.")
}

// checkContextMenu opens the menu of the first row with the right mouse button and with the menu key.
func (p *phoneBrowser) checkContextMenu() {
	p.t.Helper()
	const isOpen = `document.querySelector("ul.files > li .menu").open`
	at := evalJS[[]float64](p, `(r => [r.x + 20, r.y + 20])(document.querySelector("ul.files a").getBoundingClientRect())`)
	p.runActions("right-click", chromedp.MouseClickXY(at[0], at[1], chromedp.Button("right")))
	p.waitForJSCondition("a right-click opens the menu", isOpen)
	if left := evalJS[float64](p, `document.querySelector(".menu[open] > div").getBoundingClientRect().x`); left < at[0]-2 || left > at[0]+2 {
		p.t.Errorf("the menu is at %v, and the pointer at %v", left, at[0])
	}
	p.runActions("press Escape", chromedp.KeyEvent(kb.Escape))
	p.waitForJSCondition("Escape closes the menu", "!"+isOpen)
	p.runActions("press the menu key", chromedp.Focus("ul.files a.file"), chromedp.KeyEvent(kb.ContextMenu))
	p.waitForJSCondition("the menu key opens the menu", isOpen+` && Boolean(document.activeElement.closest(".menu"))`)
}

// acceptDialogs confirms every question of the browser from now on, such as the one before leaving a page.
func (p *phoneBrowser) acceptDialogs() {
	p.t.Helper()
	err := chromedp.Listen(p.ctx, func(event any) {
		if _, ok := event.(*page.EventJavascriptDialogOpening); ok {
			go chromedp.Call(p.ctx, page.HandleJavaScriptDialog, page.HandleJavaScriptDialogParams{Accept: true})
		}
	})
	if err != nil {
		p.failWithPage("hear questions: " + err.Error())
	}
}

// An upload is not at 100% before the box has stored it. Once it is complete, the next tab must not call
// it stopped, even if the browser closes this one without any event.
func TestUpload_IsNeitherDoneTooEarlyNorStoppedAfterwards(t *testing.T) {
	p, box := newGridOwner(t)
	p.navigate(box.URL() + "/files")
	evalJS[bool](p, `(() => {
		window.progressTexts = [];
		const record = () => progressTexts.push(document.querySelector(".sending p")?.textContent);
		new MutationObserver(record).observe(document.body, { subtree: true, childList: true });
		document.querySelector("input[type=search]").focus(); // the page stays while the user is typing
		return true;
	})()`)
	p.uploadFiles([]string{writeTextFile(t, "long.txt", strings.Repeat("hen ", 1<<19))})
	p.waitForText("Upload complete.")
	if evalJS[bool](p, `progressTexts.includes("0 of 1 uploaded (100%)")`) {
		t.Error("the progress reached 100% before the file was uploaded")
	}
	if names := evalJS[string](p, `localStorage.getItem("redhen-chosen") ?? ""`); names != "" {
		t.Errorf("the browser still lists unfinished uploads: %s", names)
	}
}

func TestTextEditor_NeverLosesTypedText(t *testing.T) {
	p, box := newGridOwner(t)
	wantText := func(when string) {
		t.Helper()
		if got := evalJS[string](p, `document.querySelector("textarea").value`); got != "\neggs\nmilk" {
			t.Errorf("%s, the editor holds %q", when, got)
		}
	}
	p.navigate(box.URL() + "/files")
	p.uploadFiles([]string{writeTextFile(t, "List.txt", "\ufeff\r\neggs\r\n")})
	p.waitForText("“List.txt” uploaded.")
	p.visitAndCheckPage(box.URL(), "text-editor", "/edit/anna/List.txt", "List.txt")
	evalJS[bool](p, `(text => (text.focus(), text.setSelectionRange(99, 99), true))(document.querySelector("textarea"))`)
	p.runActions("type", chromedp.KeyEvent("milk"))

	evalJS[bool](p, `window.confirm = (question) => (window.asked = question, false), true`)
	p.tap("Cancel")
	p.waitForJSCondition("leaving asks", `window.asked === "Leave without saving your changes?"`)
	if evalJS[bool](p, `dispatchEvent(new Event("beforeunload", { cancelable: true }))`) {
		t.Error("closing the tab does not ask")
	}

	setOffline := func(on bool) {
		conditions := []*network.Conditions{{Offline: on, DownloadThroughput: -1, UploadThroughput: -1}}
		callCDP(p, "line", network.EmulateNetworkConditionsByRule, network.EmulateNetworkConditionsByRuleParams{MatchedNetworkConditions: conditions})
	}
	setOffline(true)
	p.tap("Save")
	p.waitForText("@edit.offline")
	wantText("without the box")
	setOffline(false)

	callCDP(p, "end the login", network.ClearBrowserCookies, cdp.Empty{})
	p.tap("Save")
	p.waitForText("@edit.logged-out")
	p.checkPage("text-editor-logged-out")
	wantText("after the login has ended")

	p.acceptDialogs()
	p.logIn(box, "anna", annaPassword)
	p.navigate(box.URL() + "/edit/anna/List.txt")
	p.waitForText("@edit.draft")
	wantText("after the page was loaded again")
	p.tap("Save")
	p.waitForText("“List.txt” saved.")
	if got := string(p.download(box, "/get/anna/List.txt")); got != "\ufeff\r\neggs\r\nmilk" {
		t.Errorf("the file holds %q", got)
	}
}

// dropOnFolder drags onto the row of a folder. It drags the row called name, or else a new file with
// that name from the desktop.
func (p *phoneBrowser) dropOnFolder(name, folder string) {
	p.t.Helper()
	evalJS[bool](p, `((name, folder) => {
		const row = (name) => document.querySelector("li[data-name='" + name + "']"), dataTransfer = new DataTransfer();
		const send = (target, type) => target.dispatchEvent(new DragEvent(type, {dataTransfer, bubbles: true, cancelable: true}));
		row(name) ? send(row(name), "dragstart") : dataTransfer.items.add(new File(["red hens"], name));
		return send(row(folder), "drop"), true;
	})(`+strconv.Quote(name)+`, `+strconv.Quote(folder)+`)`)
}

// checkBrowsingDuringUpload creates a folder and moves a file into it while a slow upload runs. The
// page must never be loaded again, because a large upload would not survive that.
func (p *phoneBrowser) checkBrowsingDuringUpload(base string) {
	p.t.Helper()
	p.navigate(base + "/files")
	p.waitForText("dropped.txt")
	p.throttleUpload(64 << 10)
	p.uploadFiles([]string{writeTextFile(p.t, "long.txt", strings.Repeat("hen ", 2<<20))})
	p.waitForText("0 of 1 uploaded")
	evalJS[bool](p, `window.isSamePage = true`)
	p.press(newMenuButton)
	p.tap("New folder")
	p.fillFields("folder", "Drawer")
	p.tap("Create")
	p.waitForText("Folder “Drawer” created.")
	p.dropOnFolder("dropped.txt", "Drawer")
	p.waitForText("“dropped.txt” moved to “Drawer”.")
	p.dropOnFolder("desktop.txt", "Drawer")
	p.waitForText("1 of 2 uploaded")
	p.tap("Open folder")
	p.waitForPath("/files/anna/Drawer")
	p.waitForText("dropped.txt", "desktop.txt")
	if !evalJS[bool](p, `window.isSamePage === true`) {
		p.failWithPage("the page was loaded again")
	}
	p.throttleUpload(-1)
	p.waitForText("2 files uploaded.")
}

// waitForPath waits until the page at path has loaded, for example after submitting a form.
func (p *phoneBrowser) waitForPath(path string) {
	p.t.Helper()
	p.waitForJSCondition(path+" has loaded", "location.pathname === "+strconv.Quote(path)+" && document.readyState === 'complete'")
}
