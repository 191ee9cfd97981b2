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
	davRoot     = "/remote.php/dav"
	filesRoot   = davRoot + "/files"
	uploadsRoot = davRoot + "/uploads"
	trashRoot   = davRoot + "/trashbin"
	oldRoot     = "/remote.php/webdav" // the person's files, without their name
)

// remote answers in WebDAV.
func (q *request) remote() error {
	if q.r.Method == http.MethodOptions {
		return q.options()
	}
	return q.loggedIn(func() error {
		if !q.onlyLooks() {
			q.visit = syncguard.Begin(q.w, q.r, q.who.ID, q.who.Marks)
			q.w = q.visit
		}
		switch {
		case q.r.Method == "SEARCH":
			return q.search()
		case q.below(filesRoot), q.below(oldRoot):
			return q.files()
		case q.below(uploadsRoot):
			return q.uploads()
		case q.below(trashRoot):
			return q.trash()
		case q.path == "/", q.path == davRoot, q.below("/principals"), q.below(davRoot + "/principals"):
			return q.organizer(false)
		case q.below(davRoot + "/calendars"), q.below(davRoot + "/addressbooks"):
			return q.organizer(q.r.Method == "PROPFIND" || q.r.Method == "REPORT")
		}
		return errUnknown
	})
}

// options says what the door can do, whoever asks. Android searches only where SEARCH is allowed.
func (q *request) options() error {
	head := q.w.Header()
	head.Set("Allow", "OPTIONS, GET, HEAD, PUT, DELETE, MKCOL, MKCALENDAR, COPY, MOVE, PROPFIND, PROPPATCH, REPORT, SEARCH, LOCK, UNLOCK")
	head.Set("DAV", "1, 2, 3, extended-mkcol, calendar-access, addressbook")
	head.Set("DASL", "<DAV:basicsearch>")
	head.Set("MS-Author-Via", "DAV")
	q.w.WriteHeader(http.StatusOK)
	return nil
}

// organizer hands a request to the door of calendars and contacts.
func (q *request) organizer(lists bool) error {
	if lists {
		if err := q.admit(syncguard.List); err != nil {
			return err
		}
	}
	return q.caldav.Serve(caldav.Call{W: q.w, R: q.r, Login: q.who.inPaths(), FullName: q.who.FullName, Files: q.who.Files, Words: q.words()})
}

// asksForPrincipal tells a calendar that has only the bare address from Windows, which looks for folders there.
func (q *request) asksForPrincipal() bool {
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

// onlyLooks reports whether the request is from a phone's app. Those keep a copy of what their person
// has opened, and remove no original by a list.
func (q *request) onlyLooks() bool {
	agent := q.r.UserAgent()
	return strings.Contains(agent, "Nextcloud-android") || strings.Contains(agent, "Nextcloud-iOS") || strings.Contains(agent, "ownCloud-android")
}

// lookPatience is how long a phone waits for the other houses before it gets the list that is here.
const lookPatience = time.Second

// admit returns nil when this house may answer with a list.
func (q *request) admit(ask syncguard.Ask) error {
	if q.visit != nil {
		return q.visit.Admit(ask)
	}
	ctx, end := context.WithTimeout(q.r.Context(), lookPatience)
	defer end()
	_ = q.in.Marks.Barrier(ctx) // an older list is better than none
	return nil
}
