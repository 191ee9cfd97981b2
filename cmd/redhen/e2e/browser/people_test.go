//go:build night

package browser

import (
	"strings"
	"testing"
)

const demoPassword = "robin likes eggs"

// TestDemo_StopsSharingAndDisconnectsALostPhone has Robin stop sharing with Anna. Robin then loses a
// phone and disconnects it, and Anna, who is a keeper, logs Robin out.
func TestDemo_StopsSharingAndDisconnectsALostPhone(t *testing.T) {
	choir := startDemo(t)["choir"]
	if len(choir) == 0 {
		t.Fatal("the demo printed no address")
	}
	base := strings.TrimSuffix(choir[0], "/~choir/")
	robin := newPhoneBrowser(t, "Robin", "")
	robin.checkedPages["login"] = true // other tests check that page
	robin.logInAtURL(base, "robin", demoPassword)
	robin.navigate(base + "/calendar/create")
	robin.fillFields("title", "Allotment")
	robin.tap("Create")
	robin.waitForText("“Allotment” created.")
	robin.tap("Anna")
	robin.tap("Create link") // also saves the choice of Anna
	robin.waitForText("Copy link")
	robin.navigate(base + "/links/ask")
	robin.fillFields("title", "Harvest\r")
	robin.waitForText("Copy link")
	robin.visitAndCheckPage(base, "people-shared", "/shared", "See or stop what you share")
	robin.tap("See or stop what you share")
	robin.waitForText("Choose a person")
	robin.checkPage("people-list")
	robin.tap("Anna")
	robin.waitForText("Allotment", "Other access")
	robin.checkPage("people-person")
	robin.setLanguage("de")
	robin.visitAndCheckPage(base, "people-person-de", "/shared/people/anna", "Weiterer Zugriff")
	robin.visitAndCheckPage(base, "people-lost-de", "/devices/lost", "Verlorenes Gerät trennen")
	robin.setLanguage("en")
	robin.navigate(base + "/shared/people/anna")
	robin.tap("Stop sharing everything")
	robin.waitForText("loses access")
	robin.checkPage("people-question")
	robin.tap("Yes, stop sharing")
	robin.waitForText("You stopped sharing", "You don’t share anything directly")
	robin.checkPage("people-stopped")

	for _, name := range []string{"Pixel", "Laptop"} {
		robin.navigate(base + "/connect/folder")
		robin.fillFields("device", name+"\r")
		robin.waitForText("This app password is only shown once")
	}
	robin.visitAndCheckPage(base, "people-devices", "/devices", "Pixel")
	robin.tap("Lost or stolen device")
	robin.waitForText("Apps to disconnect")
	robin.tap("Pixel")
	robin.checkPage("people-lost")
	robin.tap("Disconnect lost device")
	robin.waitForText("“Pixel” disconnected.", "Still connected")
	robin.checkPage("people-lost-done")

	anna := newPhoneBrowser(t, "Anna", "")
	anna.checkedPages["login"] = true
	anna.logInAtURL(base, "anna", demoPassword)
	anna.visitAndCheckPage(base, "people-circle-person", "/circle/people/robin", "See or stop what you share")
	anna.tap("Lost or stolen device")
	anna.waitForText("Enter your own password")
	anna.checkPage("people-lost-password")
	anna.fillFields("password", demoPassword+"\r")
	anna.waitForText("Laptop")
	anna.checkPage("people-lost-keeper")
	anna.tap("Disconnect lost device")
	anna.waitForText("gets a notice")
	anna.checkPage("people-lost-keeper-done")
	robin.logInAtURL(base, "robin", demoPassword)
	robin.visitAndCheckPage(base, "people-lost-notice", "/me/security", "A keeper disconnected a lost device")
}
