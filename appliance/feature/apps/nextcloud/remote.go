package nextcloud

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"time"

	"redhen/appliance/feature/apps/nextcloud/syncguard"
	"redhen/appliance/feature/devices/device"
	"redhen/appliance/frontend/dav"
)

// The URL prefixes below /remote.php.
const (
	davRoot         = "/remote.php/dav"
	filesRoot       = davRoot + "/files"
	uploadsRoot     = davRoot + "/uploads"
	trashRoot       = davRoot + "/trashbin"
	legacyFilesRoot = "/remote.php/webdav" // the user's files, without the login name in the path
)

// serveDAV authenticates a WebDAV request and dispatches it by method and path.
func (q *request) serveDAV() error {
	if q.r.Method == http.MethodOptions {
		return q.serveOptions()
	}
	return q.withAuth(func() error {
		if !q.isPhoneApp() {
			q.syncGuard = syncguard.NewGuard(q.w, q.r, q.user.ID, q.user.ReadState)
			q.syncGuard.BeforeReupload = q.user.BeforeReupload
			q.w = q.syncGuard
		}
		if q.isFileProvider() {
			q.r = q.r.WithContext(context.WithValue(q.r.Context(), fileProviderKey{}, true))
		}
		if err := q.checkPause(); err != nil {
			return err
		}
		switch {
		case q.r.Method == "SEARCH":
			return q.serveSearch()
		case q.isBelow(photosRoot), q.isCopyToAlbumsScreen():
			return q.servePhotos()
		case q.isBelow(filesRoot), q.isBelow(legacyFilesRoot):
			return q.serveFiles()
		case q.isBelow(uploadsRoot):
			return q.serveUploads()
		case q.isBelow(trashRoot):
			return q.serveTrash()
		case !q.hasCalendars():
			return errNotSupported
		case q.isAccountDiscovery():
			return q.serveCalendarsAndContacts(false)
		case q.isBelow(davRoot + "/calendars"), q.isBelow(davRoot + "/addressbooks"):
			return q.serveCalendarsAndContacts(q.r.Method == "PROPFIND" || q.r.Method == "REPORT")
		}
		return errNotSupported
	})
}

// serveOptions lists the supported methods and WebDAV classes, without authentication. The Android
// app searches only if SEARCH is allowed.
//
// Before iOS uploads a photo for the iPhone app, it asks whether the server can resume uploads. Only
// status 501 makes it send an ordinary PUT.
func (q *request) serveOptions() error {
	if q.r.Header.Get("X-NC-PhotoKit-Upload") == "1" {
		q.w.WriteHeader(http.StatusNotImplemented)
		return nil
	}
	header := q.w.Header()
	if q.hasCalendars() {
		header.Set("Allow", "OPTIONS, GET, HEAD, PUT, DELETE, MKCOL, MKCALENDAR, COPY, MOVE, PROPFIND, PROPPATCH, REPORT, SEARCH, LOCK, UNLOCK")
		header.Set("DAV", "1, 2, 3, extended-mkcol, calendar-access, addressbook")
	} else {
		header.Set("Allow", "OPTIONS, GET, HEAD, PUT, DELETE, MKCOL, COPY, MOVE, PROPFIND, PROPPATCH, REPORT, SEARCH, LOCK, UNLOCK")
		header.Set("DAV", "1, 2, 3")
	}
	header.Set("DASL", "<DAV:basicsearch>")
	header.Set("MS-Author-Via", "DAV")
	q.w.WriteHeader(http.StatusOK)
	return nil
}

// serveCalendarsAndContacts passes a request to the CalDAV and CardDAV handler. If the request
// lists a collection (isListing), it is first checked with admitListing, which rejects it if this
// box could return stale data.
func (q *request) serveCalendarsAndContacts(isListing bool) error {
	if isListing {
		if err := q.admitListing(syncguard.RegularListing); err != nil {
			return err
		}
	} else if err := dav.WaitForFreshData(q.w, q.r, q.user.Files); err != nil {
		return err
	}
	return q.calendars.Serve(CalendarRequest{Writer: q.w, Request: q.r, Login: q.user.urlLogin(), FullName: q.user.FullName, UserFS: q.user.Files, Translator: q.translator()})
}

// isPrincipalDiscovery reports whether the request is a PROPFIND on "/" that asks for the user's
// WebDAV principal. A calendar client that knows only the host name sends such a request. Only the
// body distinguishes it from the PROPFIND with which Windows lists the folders at "/".
func (q *request) isPrincipalDiscovery() bool {
	if q.path != "/" || q.r.Method != "PROPFIND" {
		return false
	}
	head, _ := io.ReadAll(io.LimitReader(q.r.Body, 16<<10)) // the handler that reads the body later gets the same error
	q.r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(head), q.r.Body), q.r.Body}
	return bytes.Contains(head, []byte("principal"))
}

// isPhoneApp reports whether the request comes from a Nextcloud or ownCloud phone app. These
// apps get a stale listing rather than none, because they drop only their own copy of a file that it
// lacks, and never an original in the phone's photos.
func (q *request) isPhoneApp() bool { return device.IsPhoneApp(q.r.UserAgent()) }

// phoneReadBarrierTimeout is how long a phone app's listing waits for this box to catch up with the
// other houses. After that the app gets the local listing.
const phoneReadBarrierTimeout = time.Second

// admitListing returns nil if this box is up to date enough to answer the client with a directory
// listing. The check is needed because a sync client treats a file that a stale listing lacks as
// deleted.
func (q *request) admitListing(kind syncguard.ListingKind) error {
	if q.syncGuard != nil {
		if err := q.targetMount.Files.CheckComplete(); err != nil {
			return err
		}
		return q.completeAdmission(q.syncGuard.AdmitListing(kind))
	}
	ctx, cancel := context.WithTimeout(q.r.Context(), phoneReadBarrierTimeout)
	defer cancel()
	if q.r.Header.Get("Depth") == "0" { // an app asks about each photo that it has uploaded, which must not cost a round trip
		q.targetMount.Files.CatchUp(ctx, true)
		return nil
	}
	_ = q.targetMount.ReadState.Barrier(ctx) // ignore the error: for a phone app, a stale listing is better than none
	return nil
}
