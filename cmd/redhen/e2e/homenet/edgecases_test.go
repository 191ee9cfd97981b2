//go:build night

package homenet

import (
	"testing"

	"redhen/cmd/redhen/e2e/webdriver"
)

// TestSetup_ToleratesRepeatedSubmission: two tabs with the same form, a page that is loaded again, the button back:
// all of them lead in, and nobody has to know which one was first.
func TestSetup_ToleratesRepeatedSubmission(t *testing.T) {
	mill := New(t).AddHome()
	mill.startBox("mill")
	anna := mill.addUser(webdriver.Chromium, "anna", webdriver.Config{})
	fill := func() {
		anna.navigate("http://redhen.local/claim")
		anna.fillFields("circle", "Riverside", "house", "Mill Lane", "person", "Anna Brown", "password", annaPassword)
	}
	fill()
	first, err := anna.OpenTab()
	anna.mustSucceed("open another tab", err)
	fill()
	anna.tap("Begin")
	anna.waitForText("Welcome, Anna Brown", "anna.brown")
	anna.mustSucceed("load it again", anna.Reload())
	anna.waitForText("Welcome, Anna Brown", "anna.brown")
	anna.mustSucceed("go to the first tab", anna.SwitchTab(first))
	anna.tap("Begin")
	anna.waitForText("Welcome, Anna Brown", "anna.brown")
	anna.enterHomePage("mill-lane.local")
	anna.mustSucceed("go back", anna.Back())
	anna.waitForText("Welcome, Anna Brown")
	anna.enterHomePage("mill-lane.local")
}

// TestJoin_ReusesExistingAccount: whoever brings another box, and calls themselves as they do when they
// log in, is greeted as who they are, and gets no second account without their files.
func TestJoin_ReusesExistingAccount(t *testing.T) {
	s := New(t)
	mill, oak := s.AddHome(), s.AddHome()
	first := mill.startBox("mill")
	mill.addUser(webdriver.Chromium, "anna", webdriver.Config{}).createCircle()
	oak.startBox("oak")
	anna := oak.addUser(webdriver.Chromium, "anna-again", webdriver.Config{})
	anna.navigate(first.createInviteLink())
	anna.waitForText("Your friend’s box answers.")
	anna.fillFields("house", "Oak Street", "person", "Anna", "password", annaPassword)
	anna.tap("Ask to join")
	anna.checkWelcomeAndEnter("Anna Brown", "anna.brown", "oak-street.local")
}

// TestSetup_WorksByIPAddressWithoutMDNS: some phones open no NAME.local. By its address the box lets them
// in, too, whether they never found a name, or the box's own one alone is not found.
func TestSetup_WorksByIPAddressWithoutMDNS(t *testing.T) {
	s := New(t)
	mill, oak := s.AddHome(), s.AddHome()
	box := mill.startBox("mill")
	anna := mill.addUserOnHost(mill.AddHost("anna"), webdriver.Chromium, webdriver.Config{})
	addr := box.Address.String()
	anna.navigate("http://" + addr + "/claim")
	anna.fillFields("circle", "Riverside", "house", "Mill Lane", "person", "Anna Brown", "password", annaPassword)
	anna.tap("Begin")
	anna.waitForText("Welcome, Anna Brown", "anna.brown", "Is everything safe?")
	anna.waitForHost(addr)

	box = oak.startBox("oak")
	ben := oak.addUser(webdriver.Chromium, "ben", webdriver.Config{})
	ben.navigate("http://redhen.local/claim")
	ben.fillFields("circle", "Hill", "house", "Oak Street", "person", "Ben Carter", "password", benPassword)
	ben.tap("Begin")
	ben.waitForText("Welcome, Ben Carter")
	ben.tap(box.Address.String())
	ben.waitForHost(box.Address.String())
	ben.waitForText("Is everything safe?")
}
