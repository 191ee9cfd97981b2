package calendarui

import (
	"errors"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// reportChange returns the message for a change to an event. It says whether past events are gone,
// and has an Undo button if the change has left a file to restore.
func (or *organizerRequest) reportChange(text string, change organizer.EventChange) page.Flash {
	done := page.Flash{Text: text}
	switch past := change.RemovedPast; {
	case past.Count == 0:
	case past.IsEstimate:
		done.Details = []string{or.Translate("event.removed-past.many")}
	default:
		done.Details = []string{or.Translate("event.removed-past", "n", past.Count)}
	}
	if change.Changed.ItemName != "" {
		changed := organizer.EventRef{CalendarName: change.Changed.CalendarName, ItemName: change.Changed.ItemName}
		done.SetUndo(or.eventURL("/calendar/undo", changed), or.Translate("undo"),
			"etag", change.Changed.ETag, "previous-etag", change.PreviousETag, "previous-in", change.PreviousCalendar,
			"added-in", change.Added.CalendarName, "added-item", change.Added.ItemName, "added-etag", change.Added.ETag)
	}
	return done
}

// handleUndoEventChange answers the Undo button of [organizerRequest.reportChange].
func (or *organizerRequest) handleUndoEventChange(form *page.Form) error {
	ref := or.requestedEvent()
	if err := or.checkCanEdit(ref.CalendarName); errors.Is(err, errViewOnly) {
		return err
	}
	change := organizer.EventChange{
		Changed:          organizer.ItemVersion{CalendarName: ref.CalendarName, ItemName: ref.ItemName, ETag: form.Get("etag")},
		PreviousETag:     form.Get("previous-etag"),
		PreviousCalendar: form.Values["previous-in"],
		Added:            organizer.ItemVersion{CalendarName: form.Values["added-in"], ItemName: form.Get("added-item"), ETag: form.Get("added-etag")},
	}
	result := page.Flash{Text: or.Translate("event.undone")}
	err := or.Organizer.UndoEventChange(or.R.Context(), or.userFiles, change, or.Now())
	if errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrPrecondition) {
		result = page.Flash{Text: or.Translate("event.error.undo"), IsError: true}
	} else if err != nil {
		return err
	}
	or.RedirectFlash(or.returnURL(), result)
	return nil
}
