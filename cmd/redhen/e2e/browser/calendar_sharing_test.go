//go:build night

package browser

import (
	"strings"
	"testing"
)

// TestDemo_SharesCalendar creates a calendar, shares it with a user and by a link, and checks the
// pages that the owner and the member see.
func TestDemo_SharesCalendar(t *testing.T) {
	choir := startDemo(t)["choir"]
	if len(choir) < 2 {
		t.Fatal("the demo printed too few addresses")
	}
	base, otherHouse := strings.TrimSuffix(choir[0], "/~choir/"), strings.TrimSuffix(choir[1], "/~choir/")
	robin := newPhoneBrowser(t, "Robin", "")
	robin.checkedPages["login"] = true // other tests check that page
	robin.logInAtURL(base, "robin", "robin likes eggs")
	robin.visitAndCheckPage(base, "calendar-create", "/calendar/create", "Colour")
	robin.fillFields("title", "Allotment")
	robin.tap("Create")
	robin.waitForText("“Allotment” created.")
	robin.tap("Anna")
	robin.press(`input[value="people"] ~ .act button`)
	robin.waitForText("Shared with Anna")
	robin.tap("Bela")
	robin.tap("Create link") // also saves the choice of Bela
	robin.waitForText("Copy link", "Shared with Anna, Bela")
	robin.checkPage("calendar-settings")
	robin.visitAndCheckPage(base, "calendar-list", "/calendar", "anyone with the link")
	robin.visitAndCheckPage(base, "address-books", "/contacts", "New address book")

	anna := newPhoneBrowser(t, "Anna", "")
	anna.checkedPages["login"] = true
	anna.logInAtURL(otherHouse, "anna", "robin likes eggs") // all demo accounts have the same password
	anna.pollPageForText(otherHouse+"/shared", "shared the calendar “Allotment” with you")
	anna.checkPage("shared-calendar")
	anna.tap("Can edit")
	anna.waitForText("Owner")
	anna.checkPage("calendar-member")
	anna.tap("Leave")
	anna.tap("Yes, leave")
	anna.waitForText("You left “Allotment”.")
}
