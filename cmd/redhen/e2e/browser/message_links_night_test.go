//go:build night

package browser

import "testing"

// TestMessageLinks_AreReadableAndLeadToSettings has Anna follow a link in a toast and one in a
// paragraph. The checks of a page include its contrast in both colour schemes.
func TestMessageLinks_AreReadableAndLeadToSettings(t *testing.T) {
	mill, p := newTestBox(t, t.TempDir(), "mill"), newPhoneBrowser(t, "Anna", "")
	p.createCircle(mill)
	p.navigate(mill.URL() + evalJS[string](p, `fetch("/me/checklist", {method: "POST"}).then(r => "/" + new URL(r.url).search)`))
	p.waitForText("Checklist dismissed.")
	p.checkPage("link-in-toast")
	p.followLink(".toast .page-link")
	p.waitForText("My devices")

	p.navigate(mill.URL() + "/me")
	p.waitForText("Any keeper can set one up under Remote access.")
	p.checkPage("link-in-paragraph")
	p.followLink(`main .page-link[href="/circle/name"]`)
}
