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

	"redhen/cmd/redhen/boxproc"
	"redhen/cmd/redhen/e2e/chromium"
	"redhen/provision/qr"
)

// pageTimeout is how long a page may take to show what is waited for: machines that
// run all tests at once are slow.
const pageTimeout = 2 * time.Minute

// phoneBrowser is one person's phone: a browser with cookies of its own.
type phoneBrowser struct {
	t            testing.TB
	ctx          context.Context
	name         string
	noJS         bool
	checkedPages map[string]bool // pages that were looked at
	desktop      bool
}

// newPhoneBrowser puts a phone of 390×844 into somebody's hand: a Chromium of its own. home is
// the address to which every name leads, as redhen.local does in a house; empty for none.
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

// throttleCPU gives the phone the processor of an old one.
func (p *phoneBrowser) throttleCPU() {
	callCDP(p, "slow processor", emulation.SetCPUThrottlingRate, emulation.SetCPUThrottlingRateParams{Rate: 4})
}

// disableJavaScript switches the scripts of pages off.
func (p *phoneBrowser) disableJavaScript() {
	p.noJS = true
	p.setScriptsEnabled(false)
}

func (p *phoneBrowser) setScriptsEnabled(on bool) {
	p.t.Helper()
	callCDP(p, "scripts", emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: !on})
}

// setDesktopMode makes the screen that of a desktop, or of a phone.
func (p *phoneBrowser) setDesktopMode(desktop bool) {
	p.t.Helper()
	p.desktop = desktop
	p.setViewport(desktop, viewportHeight(desktop))
}

func viewportHeight(desktop bool) int64 { return map[bool]int64{true: 800, false: 844}[desktop] }

// setViewport gives the screen a height; pictures of whole pages need a high one.
func (p *phoneBrowser) setViewport(desktop bool, height int64) {
	p.t.Helper()
	if desktop {
		p.runActions("screen", chromedp.EmulateViewport(1280, height))
		return
	}
	p.runActions("screen", chromedp.EmulateViewport(390, height, chromedp.EmulateScale(2), chromedp.EmulateMobile, chromedp.EmulateTouch, chromedp.EmulatePortrait))
}

// setDarkMode chooses the colours.
func (p *phoneBrowser) setDarkMode(on bool) {
	p.t.Helper()
	scheme := map[bool]string{true: "dark", false: "light"}[on]
	callCDP(p, "colours", emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"}}})
}

// runActions carries steps out, and keeps a picture when one does not succeed.
func (p *phoneBrowser) runActions(what string, steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.failWithPage(fmt.Sprintf("%s: %v", what, err))
	}
}

// failWithPage ends the test with what the page shows.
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

// writeScreenshotFile writes a picture to out/screens.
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

// fillFields types into the fields of these names, given as pairs of name and text.
func (p *phoneBrowser) fillFields(pairs ...string) {
	p.t.Helper()
	for i := 0; i+1 < len(pairs); i += 2 {
		field := "main [name=" + strconv.Quote(pairs[i]) + "]"
		p.runActions("fill in "+pairs[i], chromedp.Focus(field, chromedp.NodeVisible))
		evalJS[bool](p, "document.activeElement.select(), true") // what is typed takes its place
		p.runActions("fill in "+pairs[i], chromedp.SendKeys(field, pairs[i+1]))
	}
}

// tap touches the link or button with this text; it need not be in sight.
func (p *phoneBrowser) tap(text string) {
	p.t.Helper()
	quoted := strconv.Quote(text)
	path := "//main//*[self::a or self::button or self::summary or self::label][contains(normalize-space(.), " + quoted + ") or contains(@aria-label, " + quoted + ")]"
	p.runActions("find “"+text+"”", chromedp.ScrollIntoView(path, chromedp.NodeVisible))
	// A person moves what they tap out from under the bar at the bottom.
	evalJS[bool](p, "document.evaluate("+strconv.Quote(path)+", document, null, 9).singleNodeValue?.scrollIntoView({block: 'center', behavior: 'instant'}), true")
	p.runActions("tap “"+text+"”", chromedp.Click(path, chromedp.NodeVisible))
}

// pageText is what the page shows.
func (p *phoneBrowser) pageText() string {
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	text, err := chromedp.Run(ctx, chromedp.Evaluate[string]("document.body ? document.body.innerText : ''"))
	if err != nil {
		return "" // between two pages
	}
	return text
}

// hasText tells whether the page shows a text now.
func (p *phoneBrowser) hasText(text string) bool { return strings.Contains(p.pageText(), text) }

// waitForText waits until the page shows all of these texts.
func (p *phoneBrowser) waitForText(wants ...string) {
	p.t.Helper()
	lastRefresh := time.Now()
	for deadline := lastRefresh.Add(pageTimeout); ; time.Sleep(50 * time.Millisecond) {
		text, missing := p.pageText(), ""
		for _, want := range wants {
			if !strings.Contains(text, want) {
				missing = want
			}
		}
		if missing == "" {
			return
		}
		if time.Now().After(deadline) {
			p.failWithPage(fmt.Sprintf("waits for %q", missing))
		}
		// A person looks again when they heard from their friend, not while a page is on its way.
		if p.noJS && time.Since(lastRefresh) > 2*time.Second && strings.Contains(text, "Look again") {
			p.tap("Look again")
			lastRefresh = time.Now()
		}
	}
}

// evalJS evaluates an expression in the page.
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

// scanQRCode decodes the QR code that the screen shows, from a picture of the screen.
func (p *phoneBrowser) scanQRCode() string {
	p.t.Helper()
	p.runActions("look at the code", chromedp.ScrollIntoView("figure.qr"))
	ctx, cancel := context.WithTimeout(p.ctx, pageTimeout)
	defer cancel()
	png, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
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
