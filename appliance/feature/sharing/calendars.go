package sharing

import (
	"redhen/appliance/feature/sharing/activity"
	"redhen/appliance/feature/sharing/guestui"
	"redhen/appliance/feature/sharing/linksui"
	"redhen/appliance/feature/sharing/peopleui"
	"redhen/appliance/feature/sharing/sharedui"
	"redhen/appliance/frontend/page"
	"redhen/provision/hook"
)

// Calendars is what the feature that keeps calendars and address books adds to sharing. All fields
// are required.
type Calendars struct {
	// ListReceived finds the collections that the activity feed announces.
	ListReceived activity.CollectionLister
	// ListRows returns the current user's shared collections for the Shared tab.
	ListRows func(*page.Request) []sharedui.CollectionRow
	// ListLinks returns the subscription links of the current user's calendars.
	ListLinks func(*page.Request) []linksui.CalendarLink
	// ListForPerson returns the collections that one person has access to.
	ListForPerson peopleui.Source
	// ServeSubscription answers the visitor of such a link.
	ServeSubscription guestui.CalendarServer
}

// AddCalendars shows calendars and address books wherever sharing appears. It must be called before
// the box runs.
func (m *Module) AddCalendars(c Calendars) {
	hook.Set("sharing.AddCalendars", &m.hasCalendars, true)
	m.Activity.ReportCollections(c.ListReceived)
	if m.overviewPages != nil {
		m.overviewPages.ListCollections = c.ListRows
	}
	if m.Links != nil {
		m.overviewPages.LinkPages.CalendarLinks = c.ListLinks
		m.peoplePages.ListCollections = c.ListForPerson
		m.guestPages.ServeCalendar = c.ServeSubscription
	}
}
