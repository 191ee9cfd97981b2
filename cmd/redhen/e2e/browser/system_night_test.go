//go:build night

package browser

import (
	"testing"

	"github.com/chromedp/cdproto/network"
)

// TestSystemPages_ShowLogAndRestart has Anna read the system log and restart her box.
func TestSystemPages_ShowLogAndRestart(t *testing.T) {
	mill, p := newTestBox(t, t.TempDir(), "mill"), newPhoneBrowser(t, "Anna", "")
	p.createCircle(mill)
	p.visitAndCheckPage(mill.URL(), "box-system", "/settings/box", "Restart or shut down")
	p.tapSetting("Diagnostics")
	p.waitForText("Download log", "Recent messages")
	p.checkPage("system-log")
	p.visitAndCheckPage(mill.URL(), "shutdown-refused", "/box/shutdown", "doesn’t control the computer")
	p.visitAndCheckPage(mill.URL(), "restart", "/box/restart", "Only redhen restarts")
	// The next page moves on as soon as the box answers, so it gets no answer until it is checked.
	callCDP(p, "block the health check", network.SetBlockedURLs, network.SetBlockedURLsParams{
		URLPatterns: []*network.BlockPattern{{URLPattern: mill.URL() + "/healthz", Block: true}}})
	p.tap("Restart")
	p.waitForText("Leave the box plugged in.")
	p.checkPage("restarting")
	callCDP(p, "allow the health check", network.SetBlockedURLs, network.SetBlockedURLsParams{URLPatterns: []*network.BlockPattern{{URLPattern: mill.URL() + "/healthz"}}})
	p.waitForText("No photos yet")
}
