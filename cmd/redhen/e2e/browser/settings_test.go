//go:build e2e

package browser

import "testing"

// TestSettings_SearchWithAndWithoutJavaScript has Anna find two tasks on the More tab of her phone.
func TestSettings_SearchWithAndWithoutJavaScript(t *testing.T) {
	mill, p := newTestBox(t, t.TempDir(), "mill"), newPhoneBrowser(t, "Anna", "")
	p.createCircle(mill)
	p.visitAndCheckPage(mill.URL(), "more-tab", "/more", "Recently deleted")
	p.fillFields("q", "stolen phone")
	p.waitForText("Lost or stolen device")
	p.checkPage("settings-results")
	p.tap("Lost or stolen device")
	p.waitForText("Disconnect lost device")
	p.tap("Connected devices")
	p.waitForText("Log out all other browsers")
	p.tap("My devices")
	p.waitForText("Apps and browsers")

	p.disableJavaScript()
	p.navigate(mill.URL() + "/settings")
	p.fillFields("q", "Sprache\r")
	p.waitForText("Search the manual for “Sprache”")
	p.tap("Language")
	p.waitForText("Browser default")
}
