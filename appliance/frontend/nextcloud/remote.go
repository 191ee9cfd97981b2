package nextcloud

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/frontend/caldav"
	"redhen/appliance/frontend/nextcloud/syncguard"
)

// The folders below /remote.php.
const (
	davRoot         = "/remote.php/dav"
	filesRoot       = davRoot + "/files"
	uploadsRoot     = davRoot + "/uploads"
	trashRoot       = davRoot + "/trashbin"
	legacyFilesRoot = "/remote.php/webdav" // the person's files, without their name
)

// serveDAV answers in WebDAV.
func (q *request) serveDAV() error {
	if q.r.Method == http.MethodOptions {
		return q.serveOptions()
	}
	return q.withAuth(func() error {
		if !q.isPhoneApp() {
			q.guard = syncguard.NewGuard(q.w, q.r, q.user.ID, q.user.ReadState)
			q.w = q.guard
		}
		switch {
		case q.r.Method == "SEARCH":
			return q.serveSearch()
		case q.isBelow(filesRoot), q.isBelow(legacyFilesRoot):
			return q.serveFiles()
		case q.isBelow(uploadsRoot):
			return q.serveUploads()
		case q.isBelow(trashRoot):
			return q.serveTrash()
		case q.path == "/", q.path == davRoot, q.isBelow("/principals"), q.isBelow(davRoot + "/principals"):
			return q.serveOrganizer(false)
		case q.isBelow(davRoot + "/calendars"), q.isBelow(davRoot + "/addressbooks"):
			return q.serveOrganizer(q.r.Method == "PROPFIND" || q.r.Method == "REPORT")
		}
		return errNotSupported
	})
}

// serveOptions says what the door can do, whoever asks. Android searches only where SEARCH is allowed.
func (q *request) serveOptions() error {
	header := q.w.Header()
	header.Set("Allow", "OPTIONS, GET, HEAD, PUT, DELETE, MKCOL, MKCALENDAR, COPY, MOVE, PROPFIND, PROPPATCH, REPORT, SEARCH, LOCK, UNLOCK")
	header.Set("DAV", "1, 2, 3, extended-mkcol, calendar-access, addressbook")
	header.Set("DASL", "<DAV:basicsearch>")
	header.Set("MS-Author-Via", "DAV")
	q.w.WriteHeader(http.StatusOK)
	return nil
}

// serveOrganizer hands a request to the door of calendars and contacts.
func (q *request) serveOrganizer(isListing bool) error {
	if isListing {
		if err := q.admitListing(syncguard.RegularListing); err != nil {
			return err
		}
	}
	return q.caldav.Serve(caldav.UserRequest{Writer: q.w, Request: q.r, Login: q.user.urlLogin(), FullName: q.user.FullName, Files: q.user.Files, Translator: q.translator()})
}

// isPrincipalDiscovery tells a calendar that has only the bare address from Windows, which looks for folders there.
func (q *request) isPrincipalDiscovery() bool {
	if q.path != "/" || q.r.Method != "PROPFIND" {
		return false
	}
	head, _ := io.ReadAll(io.LimitReader(q.r.Body, 16<<10)) // whoever answers meets the same error
	q.r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(head), q.r.Body), q.r.Body}
	return bytes.Contains(head, []byte("principal"))
}

// isPhoneApp reports whether the request is from a phone's app. Those keep a copy of what their person
// has opened, and remove no original by a list.
func (q *request) isPhoneApp() bool {
	agent := q.r.UserAgent()
	return strings.Contains(agent, "Nextcloud-android") || strings.Contains(agent, "Nextcloud-iOS") || strings.Contains(agent, "ownCloud-android")
}

// phoneBarrierTimeout is how long a phone waits for the other houses before it gets the list that is here.
const phoneBarrierTimeout = time.Second

// admitListing returns nil when this house may answer with a list.
func (q *request) admitListing(kind syncguard.ListingKind) error {
	if q.guard != nil {
		return q.guard.AdmitListing(kind)
	}
	ctx, cancel := context.WithTimeout(q.r.Context(), phoneBarrierTimeout)
	defer cancel()
	_ = q.mount.ReadState.Barrier(ctx) // an older list is better than none
	return nil
}
