// Package caldav serves CalDAV (RFC 4791) and CardDAV (RFC 6352) on top of package organizer. It
// supports sync-collection (RFC 6578) and extended MKCOL (RFC 5689).
//
// The paths are the same as those of Nextcloud. Calendars and address books are stored in the
// user's space, which is the tree of that user's files:
//
//	/, /principals/, /remote.php/dav/                   lead to the principal
//	/remote.php/dav/principals/users/LOGIN/             the principal, which leads to both homes
//	/remote.php/dav/calendars/LOGIN/NAME/FILE           /Calendars/NAME/FILE in the user's space
//	/remote.php/dav/addressbooks/users/LOGIN/NAME/FILE  /Contacts/NAME/FILE in the user's space
//
// The homes also list the collections that other users share with the user.
//
// Invitations, free-busy queries, push, locks and COPY are not supported, and clients cannot change
// who a collection is shared with. See docs/reference/calendars.md.
package caldav

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"redhen/appliance/feature/apps/nextcloud"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/dav/davxml"
)

// Handler serves CalDAV and CardDAV for all users of one box. It implements
// [nextcloud.CalendarServer].
type Handler struct {
	organizer *organizer.Organizer
	timeZones ical.ZoneCache
}

// NewHandler returns a Handler that is backed by o.
func NewHandler(o *organizer.Organizer) *Handler { return &Handler{organizer: o} }

// FileGuard returns the guard that protects the calendars and address books in a user's own space.
func (h *Handler) FileGuard(files *space.FS) dav.FileGuard { return h.organizer.FileGuard(files) }

// requestState holds the state of a request while it is being handled.
type requestState struct {
	*Handler
	nextcloud.CalendarRequest
	target           resourcePath
	recurrenceBudget *ical.ExpansionBudget // limits the work spent on expanding recurring events
}

func (s *requestState) ctx() context.Context { return s.Request.Context() }

// Serve handles a CalDAV or CardDAV request. If it returns an error, it has written nothing. The
// error comes from package space or is a [*davxml.StatusError].
//
// If a response cannot be completed after it has been started, Serve aborts it by panicking with
// [http.ErrAbortHandler].
func (h *Handler) Serve(c nextcloud.CalendarRequest) error {
	target, err := parseResourcePath(c.Request.URL.Path, c.Login)
	q := &requestState{h, c, target, new(ical.ExpansionBudget)}
	if errors.Is(err, space.ErrNotFound) && c.Request.Method == "PROPFIND" && strings.HasPrefix(c.Request.URL.Path, principalsPath) {
		return q.handleOwnerPropfind()
	}
	if err != nil {
		return err
	}
	return q.mapOrganizerError(q.serve())
}

func (s *requestState) serve() error {
	switch s.Request.Method {
	case "PROPFIND":
		return s.handlePropfind()
	case "PROPPATCH":
		return s.handleProppatch()
	case "REPORT":
		return s.handleReport()
	case "MKCALENDAR", "MKCOL":
		return s.handleMakeCollection()
	case http.MethodGet, http.MethodHead:
		return s.handleGet()
	case http.MethodPut:
		return s.handlePut()
	case http.MethodDelete:
		return s.handleDelete()
	case "MOVE":
		return s.handleMove()
	}
	return s.methodNotAllowed()
}

func (s *requestState) methodNotAllowed() error {
	allow := map[pathLevel]string{levelCollection: ", GET, HEAD, DELETE", levelItem: ", GET, HEAD, PUT, DELETE, MOVE"}[s.target.level]
	s.Writer.Header().Set("Allow", "OPTIONS, PROPFIND, PROPPATCH, REPORT"+allow)
	return newStatusError(http.StatusMethodNotAllowed, "")
}

// newStatusError returns an error with an HTTP status and, optionally, the XML of a failed
// precondition.
func newStatusError(status int, condition string) error {
	return &davxml.StatusError{Status: status, PreconditionXML: condition}
}

// mapOrganizerError maps the errors of package organizer to the precondition errors that CalDAV and
// CardDAV define for them.
func (s *requestState) mapOrganizerError(err error) error {
	d := protocolNamesFor(s.target.kind)
	if e, ok := errors.AsType[*organizer.UIDConflictError](err); ok { // 409, not 403, because 403 makes the DAVx5 client abort its whole sync
		href := davxml.HrefElement(s.target.collectionHref(s.target.collectionName) + e.Name)
		return newStatusError(http.StatusConflict, "<"+d.xmlPrefix+"no-uid-conflict>"+href+"</"+d.xmlPrefix+"no-uid-conflict>")
	}
	switch cause, _ := errors.AsType[organizer.RejectReason](err); {
	case cause == organizer.ReasonTooLarge:
		explained := &space.CodedError{Cause: cause, Code: "item-limit"}
		return &davxml.StatusError{Status: http.StatusRequestEntityTooLarge, PreconditionXML: "<" + d.xmlPrefix + "max-resource-size/>", Err: explained}
	case cause == organizer.ReasonNotSingleItem && s.target.kind == organizer.KindCalendar:
		return newStatusError(http.StatusForbidden, "<cal:valid-calendar-object-resource/>")
	case cause != "":
		return newStatusError(http.StatusForbidden, "<"+d.xmlPrefix+"valid-"+d.itemDataPropName+"/>")
	}
	return err
}

// setWriteHeaders sets a response header that reports how many houses have stored a write. If the
// write conflicted with a concurrent change and was saved under another name, a second header gives
// the path of that conflict copy.
func (s *requestState) setWriteHeaders(a space.WriteResult) {
	s.Writer.Header().Set("Redhen-Kept", strconv.Itoa(a.DurableCopyCount))
	if a.IsConflictCopy {
		s.Writer.Header().Set("Redhen-Beside", (&url.URL{Path: a.Info.Path}).EscapedPath())
	}
}

// respondToWrite sends the response to a successful write: 201 if the write created a resource, and
// 204 otherwise.
func (s *requestState) respondToWrite(a space.WriteResult, created bool) error {
	s.setWriteHeaders(a)
	s.Writer.WriteHeader(map[bool]int{true: http.StatusCreated, false: http.StatusNoContent}[created])
	return nil
}
