package organizer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/files/space"
)

// splitTimeout limits the writes that split a series. They continue if the browser gives up.
const splitTimeout = time.Minute

// ErrSplitIncomplete accompanies an error after which the later part of a series is stored, although
// the old series may still have its occurrences. Saving the same version again completes the change.
var ErrSplitIncomplete = errors.New("organizer: the series is only partly split")

// followingItemName returns the name of the item that gets this and the following occurrences when
// the version etag of a series is split at ref. A repeated request therefore adds no second copy.
func followingItemName(ref EventRef, etag string) string {
	return followingUID(ref, etag) + KindCalendar.FileExtension()
}

func followingUID(ref EventRef, etag string) string {
	return contentline.HashLines(ref.ItemName, ref.OccurrenceID, etag)
}

// FindFollowing returns the series that has been split off at the occurrence ref since the version
// etag, in any of the user's calendars. It returns [space.ErrNotFound] if there is none.
func (o *Organizer) FindFollowing(ctx context.Context, files *space.FS, ref EventRef, etag string) (EventRef, error) {
	if ref.OccurrenceID == "" {
		return EventRef{}, space.ErrNotFound
	}
	calendars, err := o.ListCollections(ctx, files, KindCalendar)
	if err != nil {
		return EventRef{}, err
	}
	etags, err := o.etagsSince(ctx, files, ref, etag)
	if err != nil {
		return EventRef{}, err
	}
	for _, c := range calendars {
		if c.IsUnavailable {
			continue
		}
		for _, etag := range etags {
			name := followingItemName(ref, etag)
			_, _, err := o.Read(ctx, c.Files, c, name)
			if !errors.Is(err, space.ErrNotFound) {
				return EventRef{CalendarName: c.Name, ItemName: name}, err
			}
		}
	}
	return EventRef{}, space.ErrNotFound
}

// etagsSince returns etag and the ETags of the event's later versions, as far as its history has them.
func (o *Organizer) etagsSince(ctx context.Context, files *space.FS, ref EventRef, etag string) ([]string, error) {
	etags := []string{etag}
	c, err := o.Collection(ctx, files, KindCalendar, ref.CalendarName)
	if err != nil || !c.IsValidItemName(ref.ItemName) {
		return etags, ignoreError(err, space.ErrNotFound)
	}
	history, err := c.Files.Versions(ctx, space.Join(c.Path, ref.ItemName))
	newerCount := slices.IndexFunc(history, func(v space.Info) bool { return v.ETag() == etag })
	for _, v := range history[:max(newerCount, 0)] {
		etags = append(etags, v.ETag())
	}
	return etags, ignoreError(err, space.ErrNotFound)
}

// storeSplit stores the two parts of a series: following as a new item in the named calendar, and
// then the shortened series. A failure between the writes thus shows occurrences twice, and loses none.
//
// If another request has stored a different later part, storeSplit keeps that part, shortens the series
// and returns [space.ErrPrecondition].
func (e *EditableEvent) storeSplit(ctx context.Context, following *contentline.Component, calendar string) (added ItemVersion, err error) {
	to, err := e.organizer.Collection(ctx, e.files, KindCalendar, calendar)
	if err != nil {
		return added, err
	}
	added = ItemVersion{CalendarName: to.Name, ItemName: followingItemName(e.Ref, e.ETag)}
	if e.isOutdated {
		added.ETag, err = e.organizer.findSameEvent(ctx, to, added.ItemName, following)
		if err != nil {
			return added, err
		}
		return added, e.write(ctx)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), splitTimeout)
	defer cancel()
	added.ETag, err = e.createFollowing(ctx, to, added.ItemName, following)
	if errors.Is(err, space.ErrPrecondition) {
		added.ETag, err = e.finishOtherSplit(ctx, to, added.ItemName, following)
		return added, err
	}
	if err != nil {
		return added, err
	}
	err = e.write(ctx)
	if err == nil {
		return added, nil
	}
	if isDefiniteRefusal(err) {
		_, removeErr := e.organizer.Remove(ctx, to.Files, to, added.ItemName, []string{added.ETag})
		if ignoreError(removeErr, space.ErrNotFound) == nil {
			return added, err
		}
	}
	return added, errors.Join(err, ErrSplitIncomplete)
}

// createFollowing stores the later part of the series, and returns its ETag. It returns
// [space.ErrPrecondition] if one of the user's calendars has such a part already.
func (e *EditableEvent) createFollowing(ctx context.Context, c Collection, name string, following *contentline.Component) (etag string, err error) {
	_, err = e.organizer.FindFollowing(ctx, e.files, e.Ref, e.ETag)
	if !errors.Is(err, space.ErrNotFound) {
		return "", cmp.Or(err, space.ErrPrecondition)
	}
	written, err := e.organizer.Put(ctx, c.Files, c, name, following.Bytes(), Preconditions{IfNoneMatch: []string{"*"}})
	return written.Info.ETag(), err
}

// finishOtherSplit shortens a series whose later part another request has stored. It never changes
// or removes that part, and returns its ETag if it is the same as following.
func (e *EditableEvent) finishOtherSplit(ctx context.Context, c Collection, name string, following *contentline.Component) (etag string, err error) {
	// A write also fails its precondition if its name is taken by something that is not an event.
	if _, err := e.organizer.FindFollowing(ctx, e.files, e.Ref, e.ETag); err != nil {
		return "", err
	}
	switch err := e.write(ctx); {
	case errors.Is(err, space.ErrPrecondition), errors.Is(err, space.ErrNotFound):
		return "", err
	case err != nil:
		return "", errors.Join(err, ErrSplitIncomplete)
	}
	return e.organizer.findSameEvent(ctx, c, name, following)
}

// isDefiniteRefusal reports whether a write that has failed with err can no longer take effect. After
// a timeout, for example, it still can.
func isDefiniteRefusal(err error) bool {
	for _, refusal := range []error{space.ErrPrecondition, space.ErrNotFound, space.ErrNoParent, space.ErrReadOnly, space.ErrLocked, ReasonTooLarge} {
		if errors.Is(err, refusal) {
			return true
		}
	}
	return false
}

// findSameEvent returns the ETag of an item that already has the given content. It returns
// [space.ErrPrecondition] if the item is different or missing.
func (o *Organizer) findSameEvent(ctx context.Context, c Collection, name string, content *contentline.Component) (etag string, err error) {
	stored, err := o.readEvent(ctx, c.Files, c, EventRef{CalendarName: c.Name, ItemName: name})
	if ignoreError(err, space.ErrNotFound) != nil {
		return "", err
	}
	if err != nil || !ical.IsSameEvent(stored.content, content) {
		return "", space.ErrPrecondition
	}
	return stored.ETag, nil
}
