//go:build e2e

package browser

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/chromedp"

	"redhen/cmd/redhen/e2e/chromium"
	"redhen/provision/testtier"
)

// callCDP sends one Chrome DevTools Protocol command to the browser.
func callCDP[P, R any](p *phoneBrowser, what string, cmd cdp.Command[P, R], params P) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	if _, err := chromedp.Call(ctx, cmd, params); err != nil {
		p.failWithPage(what + ": " + err.Error())
	}
}

// checkPage checks the open page and saves screenshots of it, once for each page name. The axe-core
// accessibility checker must find no violation, nothing may overflow horizontally, and every touch
// target must be large enough. With the build tag night, it checks the light and dark colour
// schemes at both phone and desktop size.
func (p *phoneBrowser) checkPage(page string) {
	p.t.Helper()
	if p.checkedPages[page] {
		return
	}
	p.checkedPages[page] = true
	variants := []struct{ desktop, dark bool }{{false, false}}
	if testtier.Night && !p.noJS {
		variants = append(variants, struct{ desktop, dark bool }{true, false}, struct{ desktop, dark bool }{true, true}, struct{ desktop, dark bool }{false, true})
	}
	for _, v := range variants {
		if v.desktop != p.desktop {
			p.setDesktopMode(v.desktop)
		}
		if len(variants) > 1 {
			p.setDarkMode(v.dark)
		}
		p.checkPageVariant(page, v.desktop, v.dark)
	}
	if len(variants) > 1 {
		p.setDarkMode(false)
		p.checkReflow(page)
	}
}

// checkReflow checks that nothing overflows horizontally on a desktop at 400% zoom, except within a
// code block that scrolls. It also checks that no animation runs when the user prefers reduced motion.
func (p *phoneBrowser) checkReflow(page string) {
	p.t.Helper()
	p.runActions("narrow screen", chromedp.EmulateViewport(320, 256))
	if wide := evalJS[string](p, `[...document.querySelectorAll("body *")].filter(e => e.getBoundingClientRect().right > 321 && !e.closest(".hidden, svg") && !(e.matches("pre > code") && getComputedStyle(e.parentElement).overflowX == "auto")).map(e => e.outerHTML.slice(0, 100)).slice(0, 3).join("\n")`); wide != "" {
		p.t.Errorf("%s: at 320 px these stick out:\n%s", page, wide)
	}
	p.setDesktopMode(p.desktop)
	if moving := evalJS[int](p, "document.getAnimations().length"); moving > 0 {
		p.t.Errorf("%s: %d things move, though less motion is wanted", page, moving)
	}
}

// saveScreenshot saves a screenshot of the viewport in out/screens.
func (p *phoneBrowser) saveScreenshot(name string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	png, err := chromium.Screenshot(ctx)
	if err != nil {
		p.failWithPage("take a picture: " + err.Error())
	}
	p.writeScreenshotFile(name, png)
}

// checkPageVariant saves a screenshot of the entire page in one size and colour scheme, and runs
// the layout and accessibility checks.
func (p *phoneBrowser) checkPageVariant(page string, desktop, dark bool) {
	p.t.Helper()
	name := fmt.Sprintf("%s-%s-%s", page, map[bool]string{true: "desk", false: "phone"}[desktop], map[bool]string{true: "dark", false: "light"}[dark])
	if p.noJS {
		name += "-plain"
	}
	p.setViewport(desktop, max(viewportHeight(desktop), evalJS[int64](p, "document.documentElement.scrollHeight")))
	if !p.noJS { // without JavaScript, images load eagerly and a script cannot wait
		evalJS[bool](p, waitForImagesJS)
	}
	p.saveScreenshot(name)
	p.setViewport(desktop, viewportHeight(desktop))
	if wide := evalJS[bool](p, "document.documentElement.scrollWidth > document.documentElement.clientWidth"); wide {
		p.t.Errorf("%s: sticks out sideways", name)
	}
	if small := evalJS[string](p, smallTouchTargetsJS); small != "" {
		p.t.Errorf("%s: too small to touch: %s", name, small)
	}
	if evalJS[bool](p, `Boolean(document.querySelector(".member main > .note ~ .crumbs, .member main > .note ~ * .crumbs"))`) {
		p.t.Errorf("%s: a message is above the back link", name)
	}
	if cut := evalJS[string](p, brokenDrawingsJS); cut != "" {
		p.t.Errorf("%s: cut off or squeezed in a drawing: %s", name, cut)
	}
	if p.noJS { // enable JavaScript for axe-core; the page has already loaded, so its own scripts do not run
		p.setScriptsEnabled(true)
		defer p.setScriptsEnabled(false)
	}
	if violations := p.runAxe(); violations != "" {
		p.t.Errorf("%s: axe finds\n%s", name, violations)
	}
}

// waitForImagesJS waits until the images of a page have loaded, for five seconds at most.
const waitForImagesJS = `Promise.race([new Promise(r => setTimeout(r, 5000)), Promise.all([...document.images].map(i => i.complete || new Promise(r => { i.onload = i.onerror = r; })))]).then(() => true)`

// smallTouchTargetsJS lists the touch targets that are less than 44 px high, except for links
// within text, and the manual's contents on a computer with a mouse.
const smallTouchTargetsJS = `[...document.querySelectorAll("a[href], button, input, select, textarea, summary")].filter(e => {
	const r = e.getBoundingClientRect();
	if (!r.width || !r.height || e.type == "hidden" || e.closest(".skip, .hidden, .upload.simple input")) return false;
	if (e.matches("a") && getComputedStyle(e).display == "inline" && e.closest("p, li, td, th, dd")) return false;
	if (e.matches("nav a[href^='/help/']") && matchMedia("(pointer: fine)").matches) return false;
	if (e.matches("input[type=checkbox], input[type=radio]")) return e.closest("label")?.getBoundingClientRect().height < 43.5;
	return r.height < 43.5 && r.width > 1;
}).map(e => e.outerHTML.slice(0, 120)).join("\n")`

// brokenDrawingsJS lists labels that extend beyond the diagram of the houses, and a status icon
// (the egg) that does not fill its area. It skips drawings in closed sections, whose layout may be
// out of date.
const brokenDrawingsJS = `[...document.querySelectorAll(".houses text, .calm path:first-child")].filter(e => {
	if (e.closest("details:not([open])") && !e.closest("summary")) return false;
	const r = e.getBoundingClientRect(), all = e.ownerSVGElement.getBoundingClientRect();
	return e.matches("text") ? r.left < all.left - 3 || r.right > all.right + 3 : r.width < all.width / 2;
}).map(e => e.outerHTML.slice(0, 120)).join("\n")`

// runAxe returns the accessibility violations that axe-core finds on the page, or the empty string
// if there are none.
func (p *phoneBrowser) runAxe() string {
	p.t.Helper()
	source, err := os.ReadFile(axePath)
	if err != nil {
		p.t.Fatalf("axe-core is missing (%v); make setup installs it", err)
	}
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	if _, err := chromedp.Run(ctx, chromedp.Evaluate[bool]("window.axe ? true : ("+"(() => {"+string(source)+"})(), true)")); err != nil {
		p.failWithPage("load axe: " + err.Error())
	}
	return evalJS[string](p, `axe.run(document, {resultTypes: ["violations"]}).then(r => r.violations.map(v =>
		v.id + ": " + v.help + "\n" + v.nodes.map(n => "    " + n.html.slice(0, 160) + "  " + n.failureSummary.replace(/\s+/g, " ").slice(0, 240)).join("\n")).join("\n"))`)
}

// TestPages_OfRunningBox checks the pages of a box that is already running. It is meant for
// developers who work on those pages. Set REDHEN_LOOK=http://127.0.0.1:8411 and
// REDHEN_LOOK_AS=ada:password, and list the paths to visit in REDHEN_LOOK_AT, separated by spaces.
func TestPages_OfRunningBox(t *testing.T) {
	base := os.Getenv("REDHEN_LOOK")
	if base == "" {
		t.Skip("for people: set REDHEN_LOOK to an address")
	}
	p := newPhoneBrowser(t, "somebody", "")
	checkPaths(p, base, os.Getenv("REDHEN_LOOK_AS"), os.Getenv("REDHEN_LOOK_AT"))
}

// waitForStableText waits until the text of the page stops changing for a moment.
func (p *phoneBrowser) waitForStableText() {
	for last := ""; ; time.Sleep(150 * time.Millisecond) {
		text := p.pageText()
		if text == last && text != "" {
			return
		}
		last = text
	}
}
