package organizer

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
)

// EventRef identifies an event or one of its occurrences.
type EventRef struct {
	// CalendarName is the name of the collection, and Name is that of the item in it.
	CalendarName, ItemName string
	// OccurrenceID is an [ical.Occurrence.ID]. It is empty for the event as a whole.
	OccurrenceID string
}

// EditableEvent is one version of an event, opened for a single change. Its methods write through
// [Organizer.Put], [Organizer.Move] and [Organizer.Remove], as a CalDAV client does. They return
// [space.ErrPrecondition] if the event has changed since it was opened.
type EditableEvent struct {
	*ical.Editor
	Ref EventRef
	// ETag identifies the version that was opened.
	ETag string

	organizer  *Organizer
	files      *space.FS
	collection Collection
	content    *contentline.Component
	isOutdated bool // see [Organizer.OpenEventVersion]
}

// CreateEvent adds an event to a calendar. If the calendar already has the event with this UID,
// CreateEvent leaves it unchanged and succeeds, so that a request can be repeated.
func (o *Organizer) CreateEvent(ctx context.Context, c Collection, uid string, f ical.EventFields, opt ical.EditOptions) error {
	content, err := ical.NewEvent(uid, f, &o.timeZoneCache, opt)
	if err != nil {
		return err
	}
	_, err = o.Put(ctx, c.Files, c, uid+KindCalendar.FileExtension(), content.Bytes(), Preconditions{IfNoneMatch: []string{"*"}})
	return ignoreError(err, space.ErrPrecondition)
}

// OpenEvent opens the current version of an event. It returns [space.ErrNotFound] if the event or
// the occurrence does not exist.
func (o *Organizer) OpenEvent(ctx context.Context, files *space.FS, ref EventRef, opt ical.EditOptions) (*EditableEvent, error) {
	c, err := o.Collection(ctx, files, KindCalendar, ref.CalendarName)
	if err != nil {
		return nil, err
	}
	e, err := o.readEvent(ctx, files, c, ref)
	if err != nil {
		return nil, err
	}
	if e.Editor, err = ical.NewEditor(e.content, ref.OccurrenceID, &o.timeZoneCache, opt); err != nil {
		return nil, errors.Join(space.ErrNotFound, err)
	}
	return e, nil
}

// OpenEventVersion opens an earlier version of an event, in order to recognise a repeated request. A
// change to it writes nothing. It succeeds if the event already is as the change would leave it.
func (o *Organizer) OpenEventVersion(ctx context.Context, files *space.FS, ref EventRef, etag string, opt ical.EditOptions) (*EditableEvent, error) {
	e, err := o.readEventByName(ctx, files, ref.CalendarName, ref.ItemName)
	if err != nil {
		return nil, err
	}
	e.Ref = ref
	e.ETag = etag
	e.isOutdated = true
	e.content, err = readVersionByETag(ctx, e.collection.Files, KindCalendar, space.Join(e.collection.Path, ref.ItemName), etag)
	if err != nil {
		return nil, err
	}
	if e.Editor, err = ical.NewEditor(e.content, ref.OccurrenceID, &o.timeZoneCache, opt); err != nil {
		return nil, errors.Join(space.ErrNotFound, err)
	}
	return e, nil
}

// readEvent reads the current version of an event. The result has no Editor.
func (o *Organizer) readEvent(ctx context.Context, files *space.FS, c Collection, ref EventRef) (*EditableEvent, error) {
	it, file, err := o.Read(ctx, c.Files, c, ref.ItemName)
	if err != nil {
		return nil, err
	}
	if err := budget.Reserve(ctx, budget.EstimateParseMemory(2*it.Size)); err != nil { // reserve memory for twice the size, because editing one occurrence adds a copy of the event
		return nil, err
	}
	content, err := parseItem(KindCalendar, file)
	if err != nil {
		return nil, errors.Join(space.ErrNotFound, err)
	}
	return &EditableEvent{Ref: ref, ETag: it.ETag(), organizer: o, files: files, collection: c, content: content}, nil
}

// Save changes the event to f and moves it to the named calendar. A single occurrence cannot move to
// another calendar; the error is then [ical.ErrSeriesOnly].
func (e *EditableEvent) Save(ctx context.Context, f ical.EventFields, scope ical.EditScope, calendar string) (EventChange, error) {
	moves, changes := calendar != e.Ref.CalendarName, f != e.EventFields()
	switch {
	case moves && e.OffersScopeChoice() && scope == ical.ThisOccurrence:
		return EventChange{}, ical.ErrSeriesOnly
	case e.isOutdated && (moves || !changes):
		return EventChange{}, space.ErrPrecondition
	case !moves && !changes:
		return EventChange{}, nil
	}
	change := EventChange{PreviousCalendar: e.Ref.CalendarName, PreviousETag: e.ETag, RemovedPast: e.PastRemovedByUpdate(f, scope)}
	following, err := e.update(f, scope, moves)
	if err != nil {
		return EventChange{}, err
	}
	if following != nil {
		change.Added, err = e.storeSplit(ctx, following, calendar)
		change.Changed = e.version()
		return change, err
	}
	if moves {
		if err := e.moveTo(ctx, calendar); err != nil {
			return EventChange{}, err
		}
		change.PreviousETag = e.ETag
	}
	if changes {
		err = e.writeUnlessSplit(ctx)
	}
	change.Changed = e.version()
	return change, err
}

// update applies f to the content. It returns the series that the change splits off, if any.
func (e *EditableEvent) update(f ical.EventFields, scope ical.EditScope, moves bool) (following *contentline.Component, err error) {
	isFollowing := scope == ical.ThisAndFollowing && e.OffersScopeChoice()
	if isFollowing && (moves || !e.ChangesOnlyRepeatEnd(f)) {
		return e.UpdateFollowing(f, followingUID(e.Ref, e.ETag))
	}
	if f == e.EventFields() {
		return nil, nil
	}
	return nil, e.Update(f, scope)
}

func (e *EditableEvent) version() ItemVersion {
	return ItemVersion{e.Ref.CalendarName, e.Ref.ItemName, e.ETag}
}

func (e *EditableEvent) moveTo(ctx context.Context, calendar string) error {
	to, err := e.organizer.Collection(ctx, e.files, KindCalendar, calendar)
	if err != nil {
		return err
	}
	moved, err := e.organizer.Move(ctx, ItemLocation{e.collection, e.Ref.ItemName}, ItemLocation{to, e.Ref.ItemName},
		space.MoveOptions{WriteOptions: space.WriteOptions{IfMatch: []string{e.ETag}}})
	if err == nil {
		e.collection, e.Ref.CalendarName, e.Ref.ItemName = to, to.Name, moved.Info.Name
		e.ETag = cmp.Or(moved.Info.ETag(), e.ETag) // a move to another space creates a new version
	}
	return err
}

// write stores the content, and sets e.ETag to its version. It also succeeds if another request, such
// as that of a double click, has just stored the same content.
func (e *EditableEvent) write(ctx context.Context) error {
	err := e.put(ctx)
	if errors.Is(err, space.ErrPrecondition) {
		return e.acceptSameContent(ctx)
	}
	return err
}

// writeUnlessSplit is like write, but does not mistake another request's split for a repeated
// request. A split leaves the same content as an end of the series, but its later events still exist.
func (e *EditableEvent) writeUnlessSplit(ctx context.Context) error {
	err := e.put(ctx)
	if !errors.Is(err, space.ErrPrecondition) {
		return err
	}
	_, err = e.organizer.FindFollowing(ctx, e.files, e.Ref, e.ETag)
	switch {
	case err == nil:
		return space.ErrPrecondition
	case errors.Is(err, space.ErrNotFound):
		return e.acceptSameContent(ctx)
	}
	return err
}

// put replaces the opened version with the content, and sets e.ETag to the new version.
func (e *EditableEvent) put(ctx context.Context) error {
	if e.isOutdated {
		return space.ErrPrecondition
	}
	written, err := e.organizer.Put(ctx, e.collection.Files, e.collection, e.Ref.ItemName, e.content.Bytes(), Preconditions{IfMatch: []string{e.ETag}})
	if err == nil {
		e.ETag = written.Info.ETag()
	}
	return err
}

// acceptSameContent sets e.ETag to the current version if that has the content already. Otherwise
// it returns [space.ErrPrecondition].
func (e *EditableEvent) acceptSameContent(ctx context.Context) error {
	etag, err := e.organizer.findSameEvent(ctx, e.collection, e.Ref.ItemName, e.content)
	if err == nil {
		e.ETag = etag
	}
	return err
}

// Delete deletes the occurrence, it and the following ones, or the whole event. If the result has a
// changed item, [Organizer.UndoEventChange] undoes the deletion, and otherwise [Organizer.RestoreEvent].
func (e *EditableEvent) Delete(ctx context.Context, scope ical.EditScope) (change EventChange, err error) {
	change.RemovedPast = e.PastRemovedByDelete(scope)
	switch {
	case e.DeletesWholeEvent(scope):
		_, err = e.organizer.Remove(ctx, e.collection.Files, e.collection, e.Ref.ItemName, []string{e.ETag})
		return change, err
	case scope != ical.ThisAndFollowing || !e.OffersScopeChoice():
		e.DeleteOccurrence()
		return change, e.write(ctx)
	}
	if err := e.DeleteFollowing(); err != nil {
		return change, err
	}
	change.PreviousCalendar = e.Ref.CalendarName
	change.PreviousETag = e.ETag
	err = e.writeUnlessSplit(ctx)
	change.Changed = e.version()
	return change, err
}

// RestoreEvent undoes the deletion of an event or occurrence, given the ETag that the event had
// before. It does nothing if the occurrence exists, and returns [space.ErrNotFound] if it can no
// longer be restored.
func (o *Organizer) RestoreEvent(ctx context.Context, files *space.FS, ref EventRef, etag string, opt ical.EditOptions) error {
	if _, err := o.OpenEvent(ctx, files, ref, opt); !errors.Is(err, space.ErrNotFound) {
		return err
	}
	trashed, restored, err := o.findDeletedEvent(ctx, files, ref, etag, opt)
	switch {
	case err != nil:
		return err
	case restored != nil:
		return restored.write(ctx)
	}
	c, err := o.Collection(ctx, files, KindCalendar, ref.CalendarName)
	if err == nil {
		_, err = c.Files.RestoreFromTrash(ctx, trashed.NodeID, space.WriteOptions{})
	}
	return err
}

// IsEventDeleted reports whether an event that [Organizer.OpenEvent] does not find was deleted with
// the given scope after it had the given ETag. Otherwise it may have moved to another time or
// calendar.
func (o *Organizer) IsEventDeleted(ctx context.Context, files *space.FS, ref EventRef, etag string, scope ical.EditScope, opt ical.EditOptions) bool {
	_, restored, err := o.findDeletedEvent(ctx, files, ref, etag, opt)
	return err == nil && (restored == nil || scope == ical.ThisOccurrence)
}

// findDeletedEvent returns the trash entry of a deleted event. If only an occurrence was deleted, it
// instead returns the current event with that occurrence restored, which has not been written yet.
func (o *Organizer) findDeletedEvent(ctx context.Context, files *space.FS, ref EventRef, etag string, opt ical.EditOptions) (trashed space.TrashItem, restored *EditableEvent, err error) {
	c, err := o.Collection(ctx, files, KindCalendar, ref.CalendarName)
	if err != nil {
		return trashed, nil, err
	}
	path := space.Join(c.Path, ref.ItemName)
	restored, err = o.readEvent(ctx, files, c, ref)
	if errors.Is(err, space.ErrNotFound) {
		trashed, err = findInTrash(ctx, c.Files, path, etag)
		return trashed, nil, err
	}
	if err != nil {
		return trashed, nil, err
	}
	before, err := readVersionByETag(ctx, c.Files, KindCalendar, path, etag)
	if err != nil {
		return trashed, nil, err
	}
	editor, err := ical.NewEditor(before, ref.OccurrenceID, &o.timeZoneCache, opt)
	if err != nil || editor.DeletesWholeEvent(ical.ThisOccurrence) || editor.RestoreOccurrence(restored.content) != nil {
		return trashed, nil, space.ErrNotFound
	}
	return trashed, restored, nil
}

func readVersionByETag(ctx context.Context, files *space.FS, kind CollectionKind, path, etag string) (*contentline.Component, error) {
	history, err := files.Versions(ctx, path)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(history, func(v space.Info) bool { return v.ETag() == etag })
	if i < 0 {
		return nil, space.ErrNotFound
	}
	return readVersion(ctx, files, kind, history[i])
}

// findInTrash returns the recently deleted file that had the given path and ETag.
func findInTrash(ctx context.Context, files *space.FS, path, etag string) (space.TrashItem, error) {
	trash, _, err := files.ListTrash(ctx, "", maxTrashEntriesScanned)
	if i := slices.IndexFunc(trash, func(t space.TrashItem) bool { return t.Path == path && t.ETag() == etag }); i >= 0 {
		return trash[i], nil
	}
	return space.TrashItem{}, cmp.Or(err, space.ErrNotFound)
}
