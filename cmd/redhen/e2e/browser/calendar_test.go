//go:build e2e

package browser

import "github.com/chromedp/chromedp"

// addEditAndDeleteEvent checks the month view and the event form. It uses a day long before the
// events that other steps import.
func (p *phoneBrowser) addEditAndDeleteEvent(base string) {
	p.t.Helper()
	p.visitAndCheckPage(base, "month", "/calendar?date=2020-03-10", "March 2020")
	p.tap("New event")
	p.waitForText("Start date")
	p.checkPage("event-new")
	p.fillFields("title", "Picnic")
	p.tap("Save")
	p.waitForText("Event added", "Picnic")
	p.runActions("open the event", chromedp.Click(".day-list summary", chromedp.NodeVisible))
	p.tap("Edit or delete")
	p.waitForText("Edit event")
	p.checkPage("event-edit")
	p.tap("Delete event")
	p.waitForText("Event deleted")
	p.tap("Undo")
	p.waitForText("Event restored", "Picnic")
	p.checkPage("month-event")
}

// addAndEditContact checks the contact form, whose Add buttons need no script.
func (p *phoneBrowser) addAndEditContact(base string) {
	p.t.Helper()
	p.visitAndCheckPage(base, "contact-new", "/contacts/new", "First name")
	p.fillFields("given-name", "Dora", "phone-0", "030 111")
	p.tapElement("Add address", `(//fieldset[contains(@class, "contact-address")]//summary)[1]`) // the later ones are hidden
	p.fillFields("address-0-town", "Bath")
	p.tap("Save")
	p.waitForText("@contact.added", "030 111", "Bath")
	p.tap("Edit or delete")
	p.waitForText("Edit contact")
	p.checkPage("contact-edit")
	p.tap("Delete contact")
	p.waitForText("@contact.deleted")
}
