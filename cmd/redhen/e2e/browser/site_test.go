//go:build e2e

package browser

import (
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/chromedp/chromedp"

	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

const (
	siteTitle      = "Fresh Eggs"
	siteAdminPath  = "/site/fresh-eggs"
	sitePublicPath = "/~fresh-eggs/"
)

// createAndPublishSite is the core of the site scenario, and is also part of the first-hour
// scenario. The user creates a site in four taps, and her friend opens it at his house. After one
// more tap, an anonymous visitor can open it too. Then a change is published and undone. The friend
// must be logged in at the house other.
func (p *phoneBrowser) createAndPublishSite(ownBox *testBox, friend *phoneBrowser, other *testBox) {
	p.t.Helper()
	start := time.Now()
	defer func() { p.t.Logf("the core of a site's story: %v", time.Since(start).Round(time.Millisecond)) }()
	friend.navigate(other.URL() + "/sites")
	friend.waitForText("No websites yet")
	p.navigate(ownBox.URL() + "/sites")
	p.createSite(friend)
	p.checkPage("site")

	if body := fetchSiteAnonymously(p, other); strings.Contains(body, siteTitle) {
		p.t.Error("a stranger reads a site that is for the circle")
	}
	p.waitForText("anyone can see the website without logging in", "only available on the Wi-Fi")
	p.tap("Make public")
	p.waitForText("Visible to everyone.")
	p.waitUntil("a stranger reads it", func() bool { return strings.Contains(fetchSiteAnonymously(p, other), siteTitle) })

	p.tap("Edit")
	p.waitForText("Home page")
	p.replacePageText("Six for two coins.")
	if !p.noJS {
		p.checkToolbarAndPreview()
	}
	p.checkPage("site-editor")
	p.tap("Save")
	p.waitForText("There are unpublished changes.")
	p.publishAndUndo(other, "Six for two coins.")
}

// replacePageText types text in the site editor, in place of everything below the title.
func (p *phoneBrowser) replacePageText(text string) {
	p.t.Helper()
	if p.noJS {
		p.fillFields("body", text)
		return
	}
	p.waitForJSCondition("the editor's script has run", `document.querySelector(".editor.simple")`)
	evalJS[bool](p, `document.querySelector(".formatted").focus(), document.execCommand("selectAll")`)
	p.runActions("type the text", chromedp.KeyEvent(text))
}

// checkToolbarAndPreview continues the text in the site editor with a line that looks like Markdown
// and with a bold word. The preview must show both as they were typed, in the chosen colour.
func (p *phoneBrowser) checkToolbarAndPreview() {
	p.t.Helper()
	p.runActions("type a second line", chromedp.KeyEvent("\r1. Take 2*3*4 "))
	p.tap("Bold")
	p.runActions("type a bold word", chromedp.KeyEvent("eggs"))
	p.tap("Green")
	p.tap("Preview")
	p.waitForJSCondition("the preview shows the changes", `document.querySelector(".site-preview iframe").contentDocument.querySelector("html.green .lead")?.innerHTML
		== "Six for two coins.<br>\n1. Take 2*3*4 <strong>eggs</strong>"`)
	p.checkPage("site-preview")
	p.runActions("return to the fields", chromedp.Click(".views button:first-child", chromedp.NodeVisible))
}

// createSite creates a site, and counts the taps and seconds from "New site" until a friend has the
// site open.
func (p *phoneBrowser) createSite(friend *phoneBrowser) {
	p.t.Helper()
	taps, start := 0, time.Now()
	tap := func(text string) { p.t.Helper(); taps++; p.tap(text) }
	tap("New website")
	p.waitForText("Choose a template")
	taps++
	p.runActions("touch the field", chromedp.Click("#f-title", chromedp.NodeVisible))
	p.runActions("type the name", chromedp.KeyEvent(siteTitle+"\r")) // types into whichever element has the focus
	tap("Single page")
	p.waitForText("Anything you leave empty")
	p.fillFields("hours", "Saturdays from nine")
	tap("Create website")
	if friend.noJS {
		p.waitForText("Website created.")
	}
	friend.waitForText(siteTitle)
	p.waitForText("Website created.", "Visible to your circle.")
	friend.tap(siteTitle)
	friend.waitForText(siteTitle, "Opening hours")
	p.t.Logf("from “New website” until it is open at another house: %d taps and a name", taps)
	testtier.CheckLimitIfBenchmark(p.t, "new site at a friend", time.Since(start), 10*time.Second)
}

// publishAndUndo publishes the draft and then undoes that. It checks that anonymous visitors at
// another house see each step.
func (p *phoneBrowser) publishAndUndo(other *testBox, text string) {
	p.t.Helper()
	isVisible := func() bool { return strings.Contains(fetchSiteAnonymously(p, other), text) }
	if isVisible() {
		p.t.Error("a stranger reads the draft")
	}
	p.tap("Publish")
	p.waitForText("Website published.")
	p.waitUntil("it is published at the other house", isVisible)
	p.tap("Undo")
	p.waitForText("Previous version restored")
	p.waitUntil("it is undone at the other house", func() bool { return !isVisible() })
}

// fetchSiteAnonymously returns the front page of the site as a visitor without cookies receives it.
func fetchSiteAnonymously(p *phoneBrowser, at *testBox) string {
	p.t.Helper()
	res, err := http.Get(at.URL() + sitePublicPath)
	if err != nil {
		p.t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		p.t.Fatal(err)
	}
	return string(b)
}

func (p *phoneBrowser) waitUntil(what string, cond func() bool) {
	p.t.Helper()
	if !testkit.Poll(pageTimeout, 50*time.Millisecond, cond) {
		p.failWithPage("waits until " + what)
	}
}
