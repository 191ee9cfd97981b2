// Package caldav answers NamespaceCalDAV (RFC 4791) and NamespaceCardDAV (RFC 6352) from package organizer, with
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

// UserRequest is a request of somebody who is known.
type UserRequest struct {
	Writer  http.ResponseWriter
	Request *http.Request
	// Login is the name in the person's paths, FullName the one that apps show.
	Login, FullName string
	// Files is the person's space.
	Files *space.FS
	// Translator are those of the person's language.
	Translator *i18n.Translator
}

// Handler answers for all people at one box.
type Handler struct {
	organizer *organizer.Organizer
	timeZones ical.ZoneCache
}

// NewHandler returns the door to an organizer.
func NewHandler(o *organizer.Organizer) *Handler { return &Handler{organizer: o} }

// A request is a call on its way.
type requestState struct {
	*Handler
	UserRequest
	target         resourcePath
	recurrenceWork *ical.ExpansionBudget // on recurring events
}

func (q *requestState) ctx() context.Context { return q.Request.Context() }

// Serve answers a call, or returns an error of package space or a *davxml.StatusError, and has then written nothing.
// An answer that cannot be ended is broken off by a panic with http.ErrAbortHandler.
func (d *Handler) Serve(c UserRequest) error {
	target, err := parseResourcePath(c.Request.URL.Path, c.Login)
	if err != nil {
		return err
	}
	q := &requestState{d, c, target, new(ical.ExpansionBudget)}
	return q.mapOrganizerError(q.serve())
}

func (q *requestState) serve() error {
	switch q.Request.Method {
	case "PROPFIND":
		return q.handlePropfind()
	case "PROPPATCH":
		return q.handleProppatch()
	case "REPORT":
		return q.handleReport()
	case "MKCALENDAR", "MKCOL":
		return q.handleMakeCollection()
	case http.MethodGet, http.MethodHead:
		return q.handleGet()
	case http.MethodPut:
		return q.handlePut()
	case http.MethodDelete:
		return q.handleDelete()
	case "MOVE":
		return q.handleMove()
	}
	return q.methodNotAllowed()
}

func (q *requestState) methodNotAllowed() error {
	allow := map[pathLevel]string{levelCollection: ", DELETE", levelItem: ", GET, HEAD, PUT, DELETE, MOVE"}[q.target.level]
	q.Writer.Header().Set("Allow", "OPTIONS, PROPFIND, PROPPATCH, REPORT"+allow)
	return newStatusError(http.StatusMethodNotAllowed, "")
}

func newStatusError(status int, condition string) error {
	return &davxml.StatusError{Status: status, Condition: condition}
}

// mapOrganizerError gives the errors of package organizer the preconditions that the protocols have for them.
func (q *requestState) mapOrganizerError(err error) error {
	d := protocolNamesFor(q.target.kind)
	if e, ok := errors.AsType[*organizer.UIDConflictError](err); ok { // not 403, at which DAVx5 ends the whole sync
		href := davxml.HrefElement(q.target.collectionHref(q.target.collectionName) + e.Name)
		return newStatusError(http.StatusConflict, "<"+d.xmlPrefix+"no-uid-conflict>"+href+"</"+d.xmlPrefix+"no-uid-conflict>")
	}
	switch cause, _ := errors.AsType[organizer.RejectReason](err); {
	case errors.Is(err, organizer.ErrUnknownSyncToken):
		return newStatusError(http.StatusForbidden, "<d:valid-sync-token/>")
	case cause == organizer.ReasonTooLarge:
		return &davxml.StatusError{Status: http.StatusRequestEntityTooLarge, Condition: "<" + d.xmlPrefix + "max-resource-size/>", Err: cause}
	case cause == organizer.ReasonNotSingleItem && q.target.kind == organizer.KindCalendar:
		return newStatusError(http.StatusForbidden, "<cal:valid-calendar-object-resource/>")
	case cause != "":
		return newStatusError(http.StatusForbidden, "<"+d.xmlPrefix+"valid-"+d.dataProp+"/>")
	}
	return err
}

// setWriteHeaders says in how many houses a write is, and where, if not at the place that was meant.
func (q *requestState) setWriteHeaders(a space.WriteResult) {
	q.Writer.Header().Set("Redhen-Kept", strconv.Itoa(a.Copies))
	if a.IsConflictCopy {
		q.Writer.Header().Set("Redhen-Beside", (&url.URL{Path: a.Info.Path}).EscapedPath())
	}
}

// respondToWrite answers a write: 201 when it made something, else 204.
func (q *requestState) respondToWrite(a space.WriteResult, created bool) error {
	q.setWriteHeaders(a)
	q.Writer.WriteHeader(map[bool]int{true: http.StatusCreated, false: http.StatusNoContent}[created])
	return nil
}
