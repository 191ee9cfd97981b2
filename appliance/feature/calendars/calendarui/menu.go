package calendarui

import "redhen/appliance/frontend/page"

// menuEntries returns the links to the calendar and the contacts.
func menuEntries(q *page.Request) []page.MenuEntry {
	return []page.MenuEntry{
		{Path: "/calendar", Label: q.Translate("agenda.title"), Icon: "calendar"},
		{Path: "/contacts", Label: q.Translate("contacts.title"), Icon: "contacts"},
	}
}
