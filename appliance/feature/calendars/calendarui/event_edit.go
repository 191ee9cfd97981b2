package calendarui

import (
	"crypto/rand"
	"errors"
	"maps"
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// errViewOnly means that the user has tried to edit an event in a calendar that they can only view.
var errViewOnly = errors.New("calendarui: the calendar is view-only")

// openEvent opens an event for editing. It returns [space.ErrNotFound] if there is none, and
// errViewOnly if the user can only view its calendar. It never creates a calendar.
func (or *organizerRequest) openEvent(ref organizer.EventRef) (*organizer.EditableEvent, error) {
	if err := or.checkCanEdit(ref.CalendarName); err != nil {
		return nil, err
	}
	return or.Organizer.OpenEvent(or.R.Context(), or.userFiles, ref, or.editOptions())
}

// checkCanEdit returns [space.ErrNotFound] if the user has no such calendar, and errViewOnly if they
// can only view it.
func (or *organizerRequest) checkCanEdit(calendar string) error {
	c, err := or.findCollection(organizer.KindCalendar, calendar)
	if err == nil && !c.CanEdit() && !c.IsUnavailable { // opening an event reports why a calendar is unavailable
		return errViewOnly
	}
	return err
}

// openShownVersion opens the version of the event that an outdated form has shown. See
// [organizer.Organizer.OpenEventVersion].
func (or *organizerRequest) openShownVersion(form *page.Form) (*organizer.EditableEvent, error) {
	ref := or.requestedEvent()
	if err := or.checkCanEdit(ref.CalendarName); err != nil {
		return nil, err
	}
	return or.Organizer.OpenEventVersion(or.R.Context(), or.userFiles, ref, form.Get("etag"), or.editOptions())
}

func storedEventValues(e *organizer.EditableEvent) eventValues {
	return newEventValues(e.EventFields(), e.Ref.CalendarName)
}

// setFormVersion records in the form which version of the event it is based on.
func setFormVersion(form *page.Form, e *organizer.EditableEvent) {
	form.Values["etag"], form.Values["shown"] = e.ETag, strings.Join(storedEventValues(e).partHashes(), " ")
}

func chosenOccurrenceScope(form *page.Form) ical.EditScope {
	switch form.Get("scope") {
	case "all":
		return ical.AllOccurrences
	case "following":
		return ical.ThisAndFollowing
	}
	return ical.ThisOccurrence
}

func (or *organizerRequest) handleEventPage() error {
	e, err := or.openEvent(or.requestedEvent())
	if errors.Is(err, space.ErrNotFound) {
		or.RedirectFlash(or.returnURL(), page.Flash{Text: or.Translate("event.missing"), IsError: true})
		return nil
	}
	if err != nil {
		return err
	}
	form := or.NewFormWithValues(storedEventValues(e))
	setFormVersion(form, e)
	return or.renderEventForm(form, e)
}

func (or *organizerRequest) handleSaveEvent(form *page.Form) error {
	e, err := or.openEvent(or.requestedEvent())
	if errors.Is(err, space.ErrNotFound) || err == nil && e.ETag != form.Get("etag") {
		return or.handleOutdatedForm(form)
	}
	if err != nil {
		return err
	}
	f := readEventForm(form, e.EventFields(), storedEventValues(e), or.userTimeZone())
	if err := or.checkCalendarChoice(form, e.Ref.CalendarName); err != nil {
		return err
	}
	if form.Failed() {
		return or.renderEventForm(form, e)
	}
	if _, err := or.ensureCollection(organizer.KindCalendar, form.Values["calendar"]); err != nil {
		return err
	}
	switch change, err := e.Save(or.R.Context(), f, chosenOccurrenceScope(form), form.Values["calendar"]); {
	case err == nil:
		return or.redirectSaved(form, change)
	case errors.Is(err, organizer.ErrSplitIncomplete):
		form.Error = or.Translate("event.error.incomplete") + " " + or.ErrorMessage(err)
	case errors.Is(err, space.ErrPrecondition), errors.Is(err, space.ErrNotFound):
		return or.handleOutdatedForm(form)
	default:
		or.addSaveError(form, err)
	}
	e, err = or.openEvent(e.Ref) // the failed change may have modified e
	if errors.Is(err, space.ErrNotFound) {
		return or.handleOutdatedForm(form)
	}
	if err != nil {
		return err
	}
	return or.renderEventForm(form, e)
}

func (or *organizerRequest) addSaveError(form *page.Form, err error) {
	_, isDuplicate := errors.AsType[*organizer.UIDConflictError](err)
	switch {
	case errors.Is(err, ical.ErrSeriesOnly):
		form.Error = or.Translate("event.error.series")
	case errors.Is(err, ical.ErrStartFixedByRecurrenceRule):
		form.Error = or.Translate("event.error.rule")
	case errors.Is(err, ical.ErrCannotSplit):
		form.Error = or.Translate("event.error.split")
	case errors.Is(err, ical.ErrEndBeforeStart):
		form.AddError("repeat-until", "event.error.repeat-end")
	case isDuplicate, errors.Is(err, space.ErrExists):
		form.AddError("calendar", "event.error.duplicate")
	case errors.Is(err, organizer.ReasonTooLarge):
		form.Error = or.Translate("event.error.large")
	default:
		form.Error = or.ErrorMessage(err)
	}
}

func (or *organizerRequest) redirectSaved(form *page.Form, change organizer.EventChange) error {
	to := or.returnURL()
	if day, ok := parseDay(form.Get("start-date"), or.userTimeZone()); ok {
		to = or.calendarURL(day)
	}
	or.RedirectFlash(to, or.reportChange(or.Translate("event.saved"), change))
	return nil
}

// findRepeatedSave returns the change that an earlier submission of an outdated form has made, if the
// event is still as that submission has left it.
func (or *organizerRequest) findRepeatedSave(form *page.Form) (change organizer.EventChange, ok bool) {
	e, err := or.openShownVersion(form)
	if err != nil {
		return change, false
	}
	trial := or.NewFormWithValues(maps.Clone(form.Values))
	f := readEventForm(trial, e.EventFields(), storedEventValues(e), or.userTimeZone())
	if trial.Failed() {
		return change, false
	}
	change, err = e.Save(or.R.Context(), f, chosenOccurrenceScope(form), form.Values["calendar"])
	return change, err == nil
}

// handleOutdatedForm answers a form whose event has changed since the form was shown. It writes
// nothing. If the change was an earlier submission of the same form, it reports success. Otherwise
// it shows the form again with the user's changes on top of the current version.
func (or *organizerRequest) handleOutdatedForm(form *page.Form) error {
	if change, ok := or.findRepeatedSave(form); ok {
		return or.redirectSaved(form, change)
	}
	typed, ref := eventValues(form.Values), or.requestedEvent()
	e, err := or.openEvent(ref)
	if errors.Is(err, space.ErrNotFound) && chosenOccurrenceScope(form) == ical.ThisAndFollowing { // an earlier submission has split the series
		if found := or.openFollowing(form); found != nil {
			e, err = found, nil
		}
	}
	if errors.Is(err, space.ErrNotFound) || chosenOccurrenceScope(form) != ical.ThisOccurrence { // the occurrence may have a new ID
		if moved := or.findOccurrence(organizer.EventRef{CalendarName: typed["calendar"], ItemName: ref.ItemName}, typed["start-date"]); moved != nil &&
			(err != nil || slices.Equal(storedEventValues(moved).partHashes(), typed.partHashes())) {
			e, err = moved, nil
		}
	}
	if errors.Is(err, space.ErrNotFound) {
		return or.offerAsNewEvent(form)
	}
	if err != nil {
		return err
	}
	stored := storedEventValues(e)
	typed.keepRepeatEnd(stored)
	conflicts := or.mergeStoredValues(typed, stored)
	if slices.Equal(typed.partHashes(), stored.partHashes()) {
		return or.redirectSaved(form, organizer.EventChange{})
	}
	setFormVersion(form, e)
	form.Error = or.Translate("event.conflict")
	return or.renderEventForm(form, e, conflicts...)
}

// openFollowing opens the series that has been split off at the occurrence of an outdated form. It
// prefers the occurrence on the form's date, and returns nil if there is no such series.
func (or *organizerRequest) openFollowing(form *page.Form) *organizer.EditableEvent {
	following, err := or.Organizer.FindFollowing(or.R.Context(), or.userFiles, or.requestedEvent(), form.Get("etag"))
	if err != nil {
		return nil
	}
	if e := or.findOccurrence(following, form.Values["start-date"]); e != nil {
		return e
	}
	e, _ := or.openEvent(following) // nil on error
	return e
}

// findOccurrence opens the occurrence of an event that starts on the given date. It returns nil if
// there is none.
func (or *organizerRequest) findOccurrence(event organizer.EventRef, date string) *organizer.EditableEvent {
	day, ok := parseDay(date, or.userTimeZone())
	if !ok {
		return nil
	}
	all, _ := or.Organizer.Agenda(or.R.Context(), or.userFiles, day, startOfDay(day, 1), day.Location()) // on error, nothing is found
	for _, o := range all.Occurrences {
		if o.Ref.CalendarName == event.CalendarName && o.Ref.ItemName == event.ItemName && !o.Start.Before(day) {
			e, _ := or.openEvent(o.Ref) // nil on error
			return e
		}
	}
	return nil
}

// mergeStoredValues merges the event's current values (stored) into the submitted form values
// (typed). Each group of inputs that the user left unchanged takes the stored values. It returns
// the stored values of the groups that both the user and someone else have changed.
func (or *organizerRequest) mergeStoredValues(typed, stored eventValues) (conflicts []option) {
	shown, mine, theirs := strings.Fields(typed["shown"]), typed.partHashes(), stored.partHashes()
	for i, p := range eventParts {
		switch {
		case i < len(shown) && mine[i] == shown[i]:
			for _, name := range p.inputNames {
				typed[name] = stored[name]
			}
		case mine[i] != theirs[i] && p.inputNames[0] != "calendar" && (i >= len(shown) || theirs[i] != shown[i]):
			conflicts = append(conflicts, option{or.describePart(stored, p.inputNames[0]), or.Translate(p.labelKey)})
		}
	}
	return conflicts
}

// offerAsNewEvent handles an edit of an event that no longer exists. It shows the form for a new
// event, filled in with what the user typed.
func (or *organizerRequest) offerAsNewEvent(form *page.Form) error {
	if or.requestedEvent().OccurrenceID != "" && chosenOccurrenceScope(form) == ical.ThisOccurrence {
		form.Values["repeat"] = ""
	}
	form.Values["id"], form.Error = rand.Text(), or.Translate("event.conflict.deleted")
	return or.renderEventForm(form, nil)
}
