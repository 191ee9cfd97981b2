package calendars

import (
	"context"
	"net/http"

	"redhen/appliance/feature/calendars/calendarui"
	"redhen/appliance/feature/calendars/collectionfile"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/sharing"
	"redhen/appliance/feature/sharing/activity"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/space"
)

// addToSharing shows shared calendars and address books in the activity feed and on the Shared tab,
// and serves subscription links.
func (m *Module) addToSharing(share *sharing.Module, pages *calendarui.Pages) {
	share.AddCalendars(sharing.Calendars{
		ListReceived:      m.listReceived,
		ListRows:          pages.SharedCollections,
		ListLinks:         pages.CalendarLinks,
		ListForPerson:     pages.SharedWith,
		ServeSubscription: m.serveSubscription,
	})
}

// listReceived is an [activity.CollectionLister].
func (m *Module) listReceived(ctx context.Context, files *space.FS) (list []activity.SharedCollection, _ error) {
	for _, kind := range []struct {
		stored organizer.CollectionKind
		shown  activity.CollectionKind
	}{
		{organizer.KindCalendar, activity.CollectionKind{MessageKey: "activity.shared.calendar", URL: "/calendar", Icon: "calendar"}},
		{organizer.KindAddressBook, activity.CollectionKind{MessageKey: "activity.shared.book", URL: "/contacts", Icon: "contacts"}},
	} {
		shared, err := m.Organizer.SharedCollections(ctx, files, kind.stored)
		if err != nil {
			return nil, err
		}
		for _, c := range shared {
			list = append(list, activity.SharedCollection{
				Kind:      kind.shown,
				Name:      c.Name,
				Title:     c.Title,
				Owner:     c.Owner.ID,
				OwnerName: c.Owner.Name,
				SharedAt:  c.SharedAt,
			})
		}
	}
	return list, nil
}

// serveSubscription sends the calendar of a subscription link as an iCalendar file.
func (m *Module) serveSubscription(w http.ResponseWriter, r *http.Request, link sharelink.Link, files *space.FS) error {
	c, err := organizer.ViewCollection(r.Context(), files, organizer.KindCalendar, link.CatalogNodeID)
	if err != nil {
		return err
	}
	if c.Title == organizer.DefaultCollectionName { // this title would mean nothing to a subscriber
		c.Title = link.HostDisplayName
	}
	return collectionfile.Serve(w, r, m.Organizer, c)
}
