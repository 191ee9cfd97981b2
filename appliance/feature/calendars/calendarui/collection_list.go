package calendarui

import (
	"context"
	"net/url"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/sharing/linksui"
	"redhen/appliance/feature/sharing/sharedui"
	"redhen/appliance/frontend/page"
)

// overviewTimeout limits how long the Shared tab and the list of links wait for a user's
// collections, because those pages have other content to show.
const overviewTimeout = time.Second

// section holds what differs between the pages for calendars and those for address books.
type section struct {
	kind organizer.CollectionKind
	icon string
	// Path is the URL path of the section's main page.
	Path string
	// The remaining fields are message keys.
	TitleKey, ListKey, EmptyKey, NewKey, ShareHintKey, DeleteKey string
}

var (
	calendarSection = section{
		kind: organizer.KindCalendar, icon: "calendar", Path: "/calendar", TitleKey: "agenda.title", ListKey: "collection.calendars", EmptyKey: "collection.calendars.none",
		NewKey: "collection.new.calendar", ShareHintKey: "collection.share.calendar", DeleteKey: "collection.delete.calendar",
	}
	contactsSection = section{
		kind: organizer.KindAddressBook, icon: "contacts", Path: "/contacts", TitleKey: "contacts.title", ListKey: "collection.books", EmptyKey: "collection.books.none",
		NewKey: "collection.new.book", ShareHintKey: "collection.share.book", DeleteKey: "collection.delete.book",
	}
)

// collectionURL returns the URL of one of a collection's pages, such as "settings".
func (s section) collectionURL(pageName string, c organizer.Collection) string {
	return s.Path + "/" + pageName + "?" + url.Values{"in": {c.Name}}.Encode()
}

// collectionList is the data of the template "collection-list".
type collectionList struct {
	Section section
	Rows    []CollectionRow
}

// CollectionRow describes a calendar or an address book in the user's language.
type CollectionRow struct {
	Title, Colour string
	// SharingText says who has access.
	SharingText string
	// URL is the settings page. ExportURL is empty while the collection is unavailable.
	URL, ExportURL       string
	IsCalendar, CanShare bool
}

func (or *organizerRequest) newCollectionList(s section, all []organizer.Collection) collectionList {
	list := collectionList{Section: s}
	for _, c := range all {
		list.Rows = append(list.Rows, or.newCollectionRow(s, c))
	}
	return list
}

func (or *organizerRequest) newCollectionRow(s section, c organizer.Collection) CollectionRow {
	row := CollectionRow{
		Title: or.displayTitle(c.Title), Colour: c.Colour, SharingText: or.describeSharing(c), URL: s.collectionURL("settings", c),
		IsCalendar: c.Kind == organizer.KindCalendar, CanShare: c.IsOwn(),
	}
	if !c.IsUnavailable {
		row.ExportURL = s.collectionURL("export", c)
	}
	return row
}

// describeSharing says who has access to a collection of the user, or whose collection it is.
func (or *organizerRequest) describeSharing(c organizer.Collection) string {
	switch {
	case c.IsUnavailable:
		return or.Translate("collection.unavailable")
	case !c.IsOwn():
		return or.Translate("collection.shared.by", "name", c.Owner.Name, "access", or.accessLabel(c.Access))
	}
	var names []string
	members, _ := or.Organizer.Members(c) // the settings page reports the error
	for _, m := range members {
		if m.Access != organizer.AccessNone {
			names = append(names, m.Name)
		}
	}
	if or.hasLink(c) {
		names = append(names, or.Translate("collection.shared.link"))
	}
	if len(names) == 0 {
		return or.Translate("album.private")
	}
	return or.Translate("collection.shared.with", "names", or.Translator.JoinList(names))
}

// overviewCollections lists a user's collections for a page of another package. It returns none if
// they cannot be read in time.
func (p *Pages) overviewCollections(q *page.Request, s section) []organizer.Collection {
	ctx, cancel := context.WithTimeout(q.R.Context(), overviewTimeout)
	defer cancel()
	files, err := p.SpaceOpener.Space(ctx, q.UserSession.Account, q.UserSession.LoginName)
	if err != nil {
		return nil
	}
	all, _ := p.Organizer.ListCollections(ctx, files, s.kind) // the section's own page reports the error
	return all
}

// SharedCollections returns the calendars and address books that the current user shares with other
// users, and those that others share with the user.
func (p *Pages) SharedCollections(q *page.Request) (rows []sharedui.CollectionRow) {
	or := &organizerRequest{Pages: p, Request: q}
	for _, s := range []section{calendarSection, contactsSection} {
		for _, c := range p.overviewCollections(q, s) {
			if c.IsShared() {
				row := or.newCollectionRow(s, c)
				rows = append(rows, sharedui.CollectionRow{Title: row.Title, SharingText: row.SharingText, URL: row.URL, Icon: s.icon})
			}
		}
	}
	return rows
}

// CalendarLinks returns the subscription links of the current user's calendars.
func (p *Pages) CalendarLinks(q *page.Request) (links []linksui.CalendarLink) {
	or := &organizerRequest{Pages: p, Request: q}
	for _, c := range p.overviewCollections(q, calendarSection) {
		if c.IsOwn() && or.hasLink(c) {
			settings := calendarSection.collectionURL("settings", c)
			links = append(links, linksui.CalendarLink{Title: or.displayTitle(c.Title), URL: settings + "#link", RevokeURL: settings + "&what=unlink"})
		}
	}
	return links
}
