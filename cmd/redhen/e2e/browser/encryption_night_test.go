//go:build night

package browser

import "testing"

// TestEncryption_KeeperTurnsItOn uses a box that is alone, so that the disk needs no fscrypt.
func TestEncryption_KeeperTurnsItOn(t *testing.T) {
	mill := newTestBox(t, t.TempDir(), "mill")
	anna := newPhoneBrowser(t, "Anna", mill.HTTPAddr)
	anna.createCircle(mill)
	anna.visitAndCheckPage(mill.URL(), "encryption", "/circle/encryption", "Encrypt the boxes")
	anna.tap("Encrypt the boxes")
	anna.waitForText("Before you turn it on", "only one house")
	anna.checkPage("encryption-warnings")
	anna.fillFields("password", annaPassword)
	anna.tap("Continue")
	anna.waitForText("Keep it away from the boxes")
	anna.checkPage("encryption-sheet")
	anna.checkPrintLayout("encryption-paper", 1)
	anna.fillFields("group", evalJS[string](anna, `document.getElementById("recovery-code").textContent.split("-").pop()`))
	anna.tap("Turn on encryption")
	anna.waitForText("Encryption is on", "no other house to unlock this box")
	anna.checkPage("encryption-on")
	anna.visitAndCheckPage(mill.URL(), "encryption-mode", "/circle/encryption/mode", "Recommended")
	anna.visitAndCheckPage(mill.URL(), "encryption-circle", "/circle", "Not protected")
}
