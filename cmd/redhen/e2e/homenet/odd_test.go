//go:build night

package homenet

import (
	"testing"

	"redhen/cmd/redhen/e2e/webdriver"
)

// TestSetUpTwice: two tabs with the same form, a page that is loaded again, the button back:
// all of them lead in, and nobody has to know which one was first.
func TestSetUpTwice(t *testing.T) {
	mill := New(t).Home()
	mill.box("mill")
	anna := mill.person(webdriver.Chromium, "anna", webdriver.Config{})
	fill := func() {
		anna.opens("http://redhen.local/claim")
		anna.fills("circle", "Riverside", "house", "Mill Lane", "person", "Anna Brown", "password", annas)
	}
	fill()
	first, err := anna.Tab()
	anna.try("open another tab", err)
	fill()
	anna.taps("Begin")
	anna.sees("Welcome, Anna Brown", "anna.brown")
	anna.try("load it again", anna.Reload())
	anna.sees("Welcome, Anna Brown", "anna.brown")
	anna.try("go to the first tab", anna.Switch(first))
	anna.taps("Begin")
	anna.sees("Welcome, Anna Brown", "anna.brown")
	anna.goesIn("mill-lane.local")
	anna.try("go back", anna.Back())
	anna.sees("Welcome, Anna Brown")
	anna.goesIn("mill-lane.local")
}

// TestANewBoxForAnOldAccount: whoever brings another box, and calls themselves as they do when they
// log in, is greeted as who they are, and gets no second account without their files.
func TestANewBoxForAnOldAccount(t *testing.T) {
	s := New(t)
	mill, oak := s.Home(), s.Home()
	first := mill.box("mill")
	mill.person(webdriver.Chromium, "anna", webdriver.Config{}).claims()
	oak.box("oak")
	anna := oak.person(webdriver.Chromium, "anna-again", webdriver.Config{})
	anna.opens(first.invite())
	anna.sees("Your friend’s box answers.")
	anna.fills("house", "Oak Street", "person", "Anna", "password", annas)
	anna.taps("Ask to join")
	anna.isLetIn("Anna Brown", "anna.brown", "oak-street.local")
}

// TestPhonesThatFindNoNames: some phones open no NAME.local. By its address the box lets them
// in, too, whether they never found a name, or the box's own one alone is not found.
func TestPhonesThatFindNoNames(t *testing.T) {
	s := New(t)
	mill, oak := s.Home(), s.Home()
	box := mill.box("mill")
	anna := mill.at(mill.Place("anna"), webdriver.Chromium, webdriver.Config{})
	at := box.Address.String()
	anna.opens("http://" + at + "/claim")
	anna.fills("circle", "Riverside", "house", "Mill Lane", "person", "Anna Brown", "password", annas)
	anna.taps("Begin")
	anna.sees("Welcome, Anna Brown", "anna.brown", "Is everything safe?")
	anna.isAt(at)

	box = oak.box("oak")
	ben := oak.person(webdriver.Chromium, "ben", webdriver.Config{})
	ben.opens("http://redhen.local/claim")
	ben.fills("circle", "Hill", "house", "Oak Street", "person", "Ben Carter", "password", bens)
	ben.taps("Begin")
	ben.sees("Welcome, Ben Carter")
	ben.taps(box.Address.String())
	ben.isAt(box.Address.String())
	ben.sees("Is everything safe?")
}
