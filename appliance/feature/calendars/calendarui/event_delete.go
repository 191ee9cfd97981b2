package calendarui

import (
	"errors"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// handleDeleteEvent deletes an event or occurrence, unless it has changed since the form was shown.
// An event that is already gone counts as deleted, so that a repeated request can be undone too.
func (or *organizerRequest) handleDeleteEvent(form *page.Form) error {
	ref := or.requestedEvent()
	switch change, err := or.deleteEvent(form); {
	case errors.Is(err, space.ErrPrecondition):
		or.RedirectFlash(or.eventURL("/calendar/event", ref), page.Flash{Text: or.Translate("event.conflict.delete"), IsError: true})
	case errors.Is(err, ical.ErrCannotSplit):
		or.RedirectFlash(or.eventURL("/calendar/event", ref), page.Flash{Text: or.Translate("event.error.split"), IsError: true})
	case errors.Is(err, errEventMoved):
		or.RedirectFlash(or.returnURL(), page.Flash{Text: or.Translate("event.missing"), IsError: true})
	case err != nil:
		return err
	default:
		done := or.reportChange(or.describeDeletion(form), change)
		if done.UndoURL == "" {
			done.SetUndo(or.eventURL("/calendar/restore", ref), or.Translate("undo"), "etag", form.Get("etag"), "zone", or.userTimeZone().String())
		}
		or.RedirectFlash(or.returnURL(), done)
	}
	return nil
}

func (or *organizerRequest) describeDeletion(form *page.Form) string {
	switch form.Get("scope") { // only the form of a repeating event has a scope
	case "this":
		return or.Translate("event.deleted.this")
	case "following":
		return or.Translate("event.deleted.following")
	}
	return or.Translate("event.deleted")
}

// errEventMoved means that an event is no longer where the form saw it, but was not deleted.
var errEventMoved = errors.New("calendarui: the event has moved")

func (or *organizerRequest) deleteEvent(form *page.Form) (change organizer.EventChange, err error) {
	ctx, ref, etag, scope := or.R.Context(), or.requestedEvent(), form.Get("etag"), chosenOccurrenceScope(form)
	e, err := or.openEvent(ref)
	if err == nil && e.ETag != etag {
		return change, space.ErrPrecondition
	}
	if errors.Is(err, space.ErrNotFound) && scope == ical.ThisAndFollowing { // the request may be a repeated one
		e, err = or.openShownVersion(form)
	}
	if err == nil {
		change, err = e.Delete(ctx, scope)
	}
	if !errors.Is(err, space.ErrNotFound) && !errors.Is(err, space.ErrPrecondition) {
		return change, err
	}
	if _, openErr := or.openEvent(ref); openErr == nil {
		return change, err
	}
	if !or.Organizer.IsEventDeleted(ctx, or.userFiles, ref, etag, scope, or.editOptions()) {
		return change, errEventMoved
	}
	return organizer.EventChange{RemovedPast: change.RemovedPast}, nil
}

func (or *organizerRequest) handleRestoreEvent(form *page.Form) (err error) {
	result := page.Flash{Text: or.Translate("event.restored")}
	err = or.Organizer.RestoreEvent(or.R.Context(), or.userFiles, or.requestedEvent(), form.Get("etag"), or.editOptions())
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrPrecondition) {
		result = page.Flash{Text: or.Translate("event.error.restore"), IsError: true}
	} else if err != nil {
		return err
	}
	or.RedirectFlash(or.returnURL(), result)
	return nil
}
