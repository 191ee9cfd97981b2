package organizer

import (
	"context"
	"errors"
	"time"

	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/files/space"
)

// ItemVersion identifies one version of an event's file.
type ItemVersion struct{ CalendarName, ItemName, ETag string }

// EventChange describes a stored change to an event, for [Organizer.UndoEventChange].
type EventChange struct {
	// Changed is the event after the change. It is zero if nothing has changed, or if the event's file
	// was deleted.
	Changed ItemVersion
	// PreviousETag names the version in the history of that file that has the former content.
	PreviousETag string
	// PreviousCalendar is the calendar that the event was in.
	PreviousCalendar string
	// Added is the series that was split off, if any.
	Added ItemVersion
	// RemovedPast counts the past occurrences that the change has removed.
	RemovedPast ical.RemovedPast
}

// UndoEventChange gives an event its former content and calendar, and deletes a series that was
// split off. It changes nothing and returns [space.ErrPrecondition] or [space.ErrNotFound] if one of
// them has been edited, moved or deleted since. Repeating it, also after a failure, is safe.
func (o *Organizer) UndoEventChange(ctx context.Context, files *space.FS, change EventChange, now time.Time) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), splitTimeout)
	defer cancel()
	e, err := o.readEventByName(ctx, files, change.Changed.CalendarName, change.Changed.ItemName)
	if errors.Is(err, space.ErrNotFound) { // an earlier request may have moved it back
		e, err = o.readEventByName(ctx, files, change.PreviousCalendar, change.Changed.ItemName)
	}
	if err != nil {
		return err
	}
	added, err := o.readAddedSeries(ctx, files, change.Added)
	if err != nil {
		return err
	}
	// An earlier Undo restores the content before it removes the added series. If the content is not
	// restored yet, someone else has moved or deleted that series.
	if change.Added.ItemName != "" && added == nil && e.ETag == change.Changed.ETag {
		return space.ErrPrecondition
	}
	if e.Ref.CalendarName == change.Changed.CalendarName {
		if err := e.restoreContent(ctx, change, now); err != nil {
			return err
		}
	}
	if added != nil {
		if _, err := o.Remove(ctx, added.collection.Files, added.collection, added.Ref.ItemName, []string{added.ETag}); err != nil {
			return err
		}
	}
	if e.Ref.CalendarName != change.PreviousCalendar {
		return e.moveTo(ctx, change.PreviousCalendar)
	}
	return nil
}

func (o *Organizer) readEventByName(ctx context.Context, files *space.FS, calendar, item string) (*EditableEvent, error) {
	c, err := o.Collection(ctx, files, KindCalendar, calendar)
	if err != nil {
		return nil, err
	}
	return o.readEvent(ctx, files, c, EventRef{CalendarName: c.Name, ItemName: item})
}

// readAddedSeries returns the series that a change has split off, or nil if there is none any more.
// It returns [space.ErrPrecondition] if that series has been edited.
func (o *Organizer) readAddedSeries(ctx context.Context, files *space.FS, added ItemVersion) (*EditableEvent, error) {
	if added.ItemName == "" {
		return nil, nil
	}
	e, err := o.readEventByName(ctx, files, added.CalendarName, added.ItemName)
	if err != nil {
		return nil, ignoreError(err, space.ErrNotFound)
	}
	if e.ETag != added.ETag {
		return nil, space.ErrPrecondition
	}
	return e, nil
}

// restoreContent writes the content from before a change, unless the event has it already.
func (e *EditableEvent) restoreContent(ctx context.Context, change EventChange, now time.Time) error {
	if e.ETag == change.PreviousETag {
		return nil
	}
	previous, err := readVersionByETag(ctx, e.collection.Files, KindCalendar, space.Join(e.collection.Path, e.Ref.ItemName), change.PreviousETag)
	switch {
	case err != nil:
		return err
	case ical.IsSameEvent(previous, e.content):
		return nil
	case e.ETag != change.Changed.ETag:
		return space.ErrPrecondition
	}
	ical.Supersede(previous, e.content, now)
	e.content = previous
	return e.write(ctx)
}
