//go:build e2e

package browser

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/chromium"
	"redhen/provision/pair/qr"
	"redhen/provision/testtier/testkit"
)

// pageTimeout is how long a test waits for a page to show something. It is generous because
// machines that run all tests at once are slow.
const pageTimeout = 2 * time.Minute

// phoneBrowser is the browser on one user's phone. It has its own cookies.
type phoneBrowser struct {
	t            testing.TB
	ctx          context.Context
	name         string
	noJS         bool
	checkedPages map[string]bool // names of the pages that checkPage has already checked
	desktop      bool
}

// newPhoneBrowser starts a separate Chromium that emulates a 390×844 phone. Every host name
// resolves to the address boxAddr, as redhen.local does in a house. If boxAddr is empty, no name
// resolves.
func newPhoneBrowser(t testing.TB, name, boxAddr string) *phoneBrowser {
	t.Helper()
	rules := "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"
	if boxAddr != "" {
		rules = "MAP * " + boxAddr + ", EXCLUDE 127.0.0.1"
	}
	ctx := chromium.Start(t, chromedp.Flag("host-resolver-rules", rules))
	p := &phoneBrowser{t: t, ctx: ctx, name: name, checkedPages: map[string]bool{}}
	p.setDesktopMode(false)
	return p
}

// throttleCPU slows the CPU down to that of an old phone.
func (p *phoneBrowser) throttleCPU() {
	callCDP(p, "slow processor", emulation.SetCPUThrottlingRate, emulation.SetCPUThrottlingRateParams{Rate: 4})
}

// disableJavaScript turns off the scripts of all pages.
func (p *phoneBrowser) disableJavaScript() {
	p.noJS = true
	p.setScriptsEnabled(false)
}

func (p *phoneBrowser) setScriptsEnabled(on bool) {
	p.t.Helper()
	callCDP(p, "scripts", emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: !on})
}

// setDesktopMode switches the viewport to desktop size, or back to phone size.
func (p *phoneBrowser) setDesktopMode(desktop bool) {
	p.t.Helper()
	p.desktop = desktop
	p.setViewport(desktop, viewportHeight(desktop))
}

func viewportHeight(desktop bool) int64 { return map[bool]int64{true: 800, false: 844}[desktop] }

// setViewport sets a desktop or phone viewport with the given height. A screenshot of an entire
// page needs a tall viewport.
func (p *phoneBrowser) setViewport(desktop bool, height int64) {
	p.t.Helper()
	if desktop {
		p.runActions("screen", chromedp.EmulateViewport(1280, height))
		return
	}
	p.runActions("screen", chromedp.EmulateViewport(390, height, chromedp.EmulateScale(2), chromedp.EmulateMobile, chromedp.EmulateTouch, chromedp.EmulatePortrait))
}

// setDarkMode selects the dark or the light colour scheme, and requests reduced motion.
func (p *phoneBrowser) setDarkMode(on bool) {
	p.t.Helper()
	scheme := map[bool]string{true: "dark", false: "light"}[on]
	callCDP(p, "colours", emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"}}})
}

// runActions runs the steps in order. If a step fails, it saves a screenshot and ends the test.
func (p *phoneBrowser) runActions(what string, steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	if err := chromium.Do(ctx, steps...); err != nil {
		p.failWithPage(fmt.Sprintf("%s: %v", what, err))
	}
}

// failWithPage saves a screenshot and ends the test with the URL and text of the page.
func (p *phoneBrowser) failWithPage(what string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	text, _ := chromedp.Run(ctx, chromedp.Evaluate[string]("location.href+'\\n'+document.body.innerText"))
	if png, err := chromedp.Run(ctx, chromedp.FullScreenshot(100)); err == nil {
		p.writeScreenshotFile("failed-"+strings.ReplaceAll(p.t.Name(), "/", "-"), png)
	}
	p.t.Fatalf("%s's phone: %s\nthe page ends:\n%s", p.name, what, boxproc.LastLines(text, 25))
}

// writeScreenshotFile writes a PNG image to out/screens.
func (p *phoneBrowser) writeScreenshotFile(name string, png []byte) {
	p.t.Helper()
	if err := os.MkdirAll(screenshotDir, 0o755); err != nil {
		p.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(screenshotDir, name+".png"), png, 0o644); err != nil {
		p.t.Fatal(err)
	}
}

func (p *phoneBrowser) navigate(url string) {
	p.t.Helper()
	p.runActions("open "+url, chromedp.Navigate(url))
}

// fillFields types into form fields. The arguments are pairs of a field name and a text.
func (p *phoneBrowser) fillFields(pairs ...string) {
	p.t.Helper()
	for i := 0; i+1 < len(pairs); i += 2 {
		field := "main [name=" + strconv.Quote(pairs[i]) + "]"
		p.runActions("fill in "+pairs[i], chromedp.Focus(field, chromedp.NodeVisible))
		evalJS[bool](p, "document.activeElement.select(), true") // typing replaces the selected text
		p.runActions("fill in "+pairs[i], chromedp.SendKeys(field, pairs[i+1]))
	}
}

// tap taps the link or button with the given text. It scrolls the element into view first.
func (p *phoneBrowser) tap(text string) {
	p.t.Helper()
	quoted := strconv.Quote(text)
	path := "//main//*[self::a or self::button or self::summary or self::label][contains(normalize-space(.), " + quoted + ") or contains(@aria-label, " + quoted + ")]"
	p.tapElement(text, path)
}

// tapSetting taps an entry in the open section of Settings. The section's heading lists it too.
func (p *phoneBrowser) tapSetting(label string) {
	p.t.Helper()
	p.tapElement(label, "//main//details[@open]//a[contains(normalize-space(.), "+strconv.Quote(label)+")]")
}

// tapElement taps the element at an XPath. Failures name it by text.
func (p *phoneBrowser) tapElement(text, path string) {
	p.t.Helper()
	p.runActions("find “"+text+"”", chromedp.ScrollIntoView(path, chromedp.NodeVisible))
	// Centre the element, as a user would, so that the bottom bar does not cover it.
	evalJS[bool](p, "document.evaluate("+strconv.Quote(path)+", document, null, 9).singleNodeValue?.scrollIntoView({block: 'center', behavior: 'instant'}), true")
	p.runActions("tap “"+text+"”", chromedp.Click(path, chromedp.NodeVisible))
}

// press clicks the first element that matches a CSS selector. It suits a button whose label occurs
// more than once on the page.
func (p *phoneBrowser) press(selector string) {
	p.t.Helper()
	evalJS[bool](p, "document.querySelector("+strconv.Quote(selector)+").click(), true")
}

// followLink opens the target of the first link that matches a CSS selector.
func (p *phoneBrowser) followLink(selector string) {
	p.t.Helper()
	p.navigate(evalJS[string](p, "document.querySelector("+strconv.Quote(selector)+").href"))
}

// pageText returns the visible text of the page.
func (p *phoneBrowser) pageText() string {
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	text, err := chromedp.Run(ctx, chromedp.Evaluate[string]("document.body ? document.body.innerText : ''"))
	if err != nil {
		return "" // a navigation is in progress
	}
	return text
}

// hasText reports whether the page currently contains the text.
func (p *phoneBrowser) hasText(text string) bool { return pagetest.Contains(p.pageText(), text) }

// waitForText waits until the page contains all of the given texts.
func (p *phoneBrowser) waitForText(wants ...string) {
	p.t.Helper()
	lastRefresh := time.Now()
	for deadline := lastRefresh.Add(pageTimeout); ; time.Sleep(50 * time.Millisecond) {
		text, missing := p.pageText(), ""
		for _, want := range wants {
			if !pagetest.Contains(text, want) {
				missing = want
			}
		}
		if missing == "" {
			return
		}
		if time.Now().After(deadline) {
			p.failWithPage(fmt.Sprintf("waits for %q", missing))
		}
		// Without JavaScript the page does not update itself, so the test taps "Check again" to
		// reload it, as a user would. The delay keeps the test from tapping while a page is still
		// loading.
		if p.noJS && time.Since(lastRefresh) > 2*time.Second && strings.Contains(text, "Check again") {
			p.tap("Check again")
			lastRefresh = time.Now()
		}
	}
}

// waitForJSValue waits until a JavaScript expression has the wanted value. It keeps waiting across
// navigations.
func (p *phoneBrowser) waitForJSValue(expression, want string) {
	p.t.Helper()
	var got string
	var err error
	if !testkit.Poll(pageTimeout/4, 50*time.Millisecond, func() bool {
		got, err = chromedp.Run(p.ctx, chromedp.Evaluate[string]("String("+expression+")"))
		return err == nil && got == want
	}) {
		p.failWithPage(fmt.Sprintf("%s is %q (%v), want %q", expression, got, err, want))
	}
}

// pollPageForText reloads a page until it contains the text. It waits for up to twice the page
// timeout.
func (p *phoneBrowser) pollPageForText(url, want string) {
	p.t.Helper()
	if testkit.Poll(2*pageTimeout, 500*time.Millisecond, func() bool { p.navigate(url); return p.hasText(want) }) {
		return
	}
	p.failWithPage("waits for " + want)
}

// evalJS evaluates a JavaScript expression in the page and returns its value.
func evalJS[T any](p *phoneBrowser, expression string) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
	if err != nil {
		p.failWithPage(fmt.Sprintf("%.200s: %v", expression, err))
	}
	return v
}

// scanQRCode takes a screenshot and decodes the QR code in it.
func (p *phoneBrowser) scanQRCode() string {
	p.t.Helper()
	p.runActions("look at the code", chromedp.ScrollIntoView("figure.qr"))
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	png, err := chromium.Screenshot(ctx)
	if err != nil {
		p.failWithPage("take a picture: " + err.Error())
	}
	text, err := qr.Decode(bytes.NewReader(png))
	if err != nil {
		p.writeScreenshotFile("failed-code", png)
		p.failWithPage("read the code: " + err.Error())
	}
	return text
}
