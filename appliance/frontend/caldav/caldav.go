// Package caldav answers CalDAV (RFC 4791) and CardDAV (RFC 6352) from package organizer, with
// sync-collection (RFC 6578) and extended MKCOL (RFC 5689). The paths are those of Nextcloud:
//
//	/, /principals/, /remote.php/dav/                     lead to the principal
//	/remote.php/dav/principals/users/LOGIN/               the principal: leads to both homes
//	/remote.php/dav/calendars/LOGIN/NAME/FILE             /Calendars/NAME/FILE of the person's space
//	/remote.php/dav/addressbooks/users/LOGIN/NAME/FILE    /Contacts/NAME/FILE
//
// What it does not do: invitations and free-busy, sharing, push, locks, COPY. An event or a card is always
// answered whole and as it was stored: without expand, limits or a choice of lines, and in its own version of vCard.
package caldav

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/feature/organizer/ical"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/i18n"
)

// Call is a request of somebody who is known.
type Call struct {
	W http.ResponseWriter
	R *http.Request
	// Login is the name in the person's paths, FullName the one that apps show.
	Login, FullName string
	// Files is the person's space.
	Files *space.FS
	// Words are those of the person's language.
	Words *i18n.Words
}

// Door answers for all people at one box.
type Door struct {
	organizer *organizer.Organizer
	zones     ical.Zones
}

// New returns the door to an organizer.
func New(o *organizer.Organizer) *Door { return &Door{organizer: o} }

// A request is a call on its way.
type request struct {
	*Door
	Call
	at   address
	work *ical.Work // on recurring events
}

func (q *request) ctx() context.Context { return q.R.Context() }

// Serve answers a call, or returns an error of package space or a *davxml.Refusal, and has then written nothing.
// An answer that cannot be ended is broken off by a panic with http.ErrAbortHandler.
func (d *Door) Serve(c Call) error {
	at, err := addressOf(c.R.URL.Path, c.Login)
	if err != nil {
		return err
	}
	q := &request{d, c, at, new(ical.Work)}
	return q.refusal(q.serve())
}

func (q *request) serve() error {
	switch q.R.Method {
	case "PROPFIND":
		return q.propfind()
	case "PROPPATCH":
		return q.proppatch()
	case "REPORT":
		return q.report()
	case "MKCALENDAR", "MKCOL":
		return q.makeCollection()
	case http.MethodGet, http.MethodHead:
		return q.get()
	case http.MethodPut:
		return q.put()
	case http.MethodDelete:
		return q.delete()
	case "MOVE":
		return q.move()
	}
	return q.notAllowed()
}

func (q *request) notAllowed() error {
	allow := map[level]string{atCollection: ", DELETE", atItem: ", GET, HEAD, PUT, DELETE, MOVE"}[q.at.level]
	q.W.Header().Set("Allow", "OPTIONS, PROPFIND, PROPPATCH, REPORT"+allow)
	return refuse(http.StatusMethodNotAllowed, "")
}

func refuse(status int, condition string) error {
	return &davxml.Refusal{Status: status, Condition: condition}
}

// refusal gives the errors of package organizer the preconditions that the protocols have for them.
func (q *request) refusal(err error) error {
	d := dialectOf(q.at.kind)
	if e, ok := errors.AsType[*organizer.UIDError](err); ok { // not 403, at which DAVx5 ends the whole sync
		href := davxml.Href(q.at.collectionHref(q.at.name) + e.Name)
		return refuse(http.StatusConflict, "<"+d.prefix+"no-uid-conflict>"+href+"</"+d.prefix+"no-uid-conflict>")
	}
	switch cause, _ := errors.AsType[organizer.Cause](err); {
	case errors.Is(err, organizer.ErrForgotten):
		return refuse(http.StatusForbidden, "<d:valid-sync-token/>")
	case cause == organizer.TooLarge:
		return &davxml.Refusal{Status: http.StatusRequestEntityTooLarge, Condition: "<" + d.prefix + "max-resource-size/>", Err: cause}
	case cause == organizer.NotOne && q.at.kind == organizer.Calendar:
		return refuse(http.StatusForbidden, "<cal:valid-calendar-object-resource/>")
	case cause != "":
		return refuse(http.StatusForbidden, "<"+d.prefix+"valid-"+d.data+"/>")
	}
	return err
}

// kept says in how many houses a write is, and where, if not at the place that was meant.
func (q *request) kept(a space.Answer) {
	q.W.Header().Set("Redhen-Kept", strconv.Itoa(a.Kept))
	if a.Beside {
		q.W.Header().Set("Redhen-Beside", (&url.URL{Path: a.Info.Path}).EscapedPath())
	}
}

// done answers a write: 201 when it made something, else 204.
func (q *request) done(a space.Answer, created bool) error {
	q.kept(a)
	q.W.WriteHeader(map[bool]int{true: http.StatusCreated, false: http.StatusNoContent}[created])
	return nil
}
