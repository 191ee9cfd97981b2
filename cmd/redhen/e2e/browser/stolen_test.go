//go:build night

package browser

import "testing"

// TestRevokeAppPassword_OffersLogoutEverywhere has Anna revoke the app password of a phone and then
// log out everywhere else. She stays logged in on her own phone.
func TestRevokeAppPassword_OffersLogoutEverywhere(t *testing.T) {
	mill, p := newTestBox(t, t.TempDir(), "mill"), newPhoneBrowser(t, "Anna", "")
	p.createCircle(mill)
	p.navigate(mill.URL() + "/connect")
	p.tap("Show QR code")
	p.waitForText("Already on your phone?")
	p.checkPage("connect-code")
	p.navigate(mill.URL() + "/devices")
	p.tap("Disconnect")
	p.waitForText("” disconnected.", "log out of its browser too")
	p.checkPage("me-shut-out")
	p.press(`.toast a[href="/devices/lost"]`)
	p.waitForText("No apps are connected.")
	p.tap("Disconnect lost device")
	p.waitForText("All other browsers are logged out.", "Change password")
}
