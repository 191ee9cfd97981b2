package caldav

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/frontend/dav/davxml"
)

// handleSyncCollection handles the sync-collection report. It returns all changes and ignores any
// limit in the request.
func (s *requestState) handleSyncCollection(c organizer.Collection, body *davxml.Element) (err error) {
	var state organizer.Snapshot
	var deleted []string
	if since := body.Child(davxml.NamespaceDAV, "sync-token").Text(); since == "" {
		state, err = s.organizer.TakeSnapshot(s.ctx(), c.Files, c)
	} else {
		state, deleted, err = s.organizer.ChangesSince(s.ctx(), c.Files, c, strings.TrimPrefix(since, syncTokenPrefix))
	}
	if errors.Is(err, organizer.ErrUnknownSyncToken) {
		return s.requestFullSync(c)
	}
	if err != nil {
		return err
	}
	var rows []reportRow
	for _, name := range deleted { // list deletions first, because a changed item may reuse a deleted item's UID
		rows = append(rows, reportRow{href: s.target.collectionHref(c.Name) + name, errorStatus: http.StatusNotFound})
	}
	return s.writeReport(c, body, append(rows, s.rowsForItems(state.Items)...), "<d:sync-token>"+syncTokenPrefix+state.SyncToken+"</d:sync-token>")
}

// requestFullSync makes the client discard its sync token and compare the whole collection.
//
// The usual status for the precondition valid-sync-token (RFC 6578 §3.2) is 403. Thunderbird's
// address book recovers only from 400 (CardDAVDirectory.sys.mjs, updateAllFromServerV2), so address
// books use that status. Apple's clients get 403, because their source cannot be checked.
//
// In a read-only address book, Thunderbird's recovery throws an exception at the first changed or
// deleted card (fetchAllFromServer). An empty token makes it compare ETags from the next sync on
// (updateAllFromServerV1), which works there.
func (s *requestState) requestFullSync(c organizer.Collection) error {
	switch {
	case c.Kind == organizer.KindCalendar, s.userAgentContains("iOS/", "iPadOS/", "macOS/", "AddressBook"):
		return newStatusError(http.StatusForbidden, "<d:valid-sync-token/>")
	case c.Files.ReadOnly() && s.userAgentContains("Thunderbird/", "Betterbird/"):
		s.beginMultistatus(davxml.PropRequest{}).End("<d:sync-token/>")
		return nil
	}
	return newStatusError(http.StatusBadRequest, "<d:valid-sync-token/>")
}

func (s *requestState) userAgentContains(products ...string) bool {
	return slices.ContainsFunc(products, func(p string) bool { return strings.Contains(s.Request.UserAgent(), p) })
}
