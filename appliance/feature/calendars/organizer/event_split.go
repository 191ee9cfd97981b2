package organizer

import (
	"context"
	"errors"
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

// FollowingItemName returns the name of the item that gets this and the following occurrences when
// the version etag of a series is split at ref. A repeated request therefore adds no second copy.
func FollowingItemName(ref EventRef, etag string) string {
	return followingUID(ref, etag) + KindCalendar.FileExtension()
}

func followingUID(ref EventRef, etag string) string {
	return contentline.HashLines(ref.ItemName, ref.OccurrenceID, etag)
}

// storeSplit stores the two parts of a series: following as a new item in the named calendar, and
// then the shortened series. A failure between the writes thus shows occurrences twice, and loses none.
func (e *EditableEvent) storeSplit(ctx context.Context, following *contentline.Component, calendar string) (added ItemVersion, err error) {
	to, err := e.organizer.Collection(ctx, e.files, KindCalendar, calendar)
	if err != nil {
		return added, err
	}
	added = ItemVersion{CalendarName: to.Name, ItemName: FollowingItemName(e.Ref, e.ETag)}
	if e.isOutdated {
		added.ETag, err = e.organizer.findSameEvent(ctx, to, added.ItemName, following)
		if err != nil {
			return added, err
		}
		return added, e.write(ctx)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), splitTimeout)
	defer cancel()
	added.ETag, err = e.organizer.putFollowing(ctx, to, added.ItemName, following)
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

// putFollowing stores the later part of a series, and returns its ETag. It replaces what an earlier
// attempt has left.
func (o *Organizer) putFollowing(ctx context.Context, c Collection, name string, following *contentline.Component) (etag string, err error) {
	if etag, err := o.findSameEvent(ctx, c, name, following); err == nil {
		return etag, nil
	}
	written, err := o.Put(ctx, c.Files, c, name, following.Bytes(), Preconditions{})
	return written.Info.ETag(), err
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
