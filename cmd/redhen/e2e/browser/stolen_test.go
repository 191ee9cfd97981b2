//go:build night

package browser

import "testing"

// TestRevokeAppPassword_OffersLogoutEverywhere: Anna shuts a phone out, logs out everywhere else, and stays logged in.
func TestRevokeAppPassword_OffersLogoutEverywhere(t *testing.T) {
	mill, p := newTestBox(t, t.TempDir(), "mill"), newPhoneBrowser(t, "Anna", "")
	p.createCircle(mill)
	p.navigate(mill.URL() + "/connect")
	p.tap("Show the code")
	p.waitForText("Is this the phone itself?")
	p.checkPage("connect-code")
	p.navigate(mill.URL() + "/me")
	p.tap("Shut out")
	p.waitForText("is shut out.", "one step is left")
	p.checkPage("me-shut-out")
	p.tap("Log out everywhere else")
	p.waitForText("If a lost phone has your password saved", "You log in as")
}
