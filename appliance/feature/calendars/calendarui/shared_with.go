package calendarui

import (
	"context"
	"errors"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/sharing/peopleui"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// SharedWith is a [peopleui.Source] for calendars and address books.
func (p *Pages) SharedWith(ctx context.Context, q *page.Request, person peopleui.Person) ([]peopleui.Item, error) {
	files, err := p.SpaceOpener.Space(ctx, q.UserSession.Account, q.UserSession.LoginName)
	if err != nil {
		return nil, err
	}
	r := personRequest{&organizerRequest{Pages: p, Request: q}, files, person}
	calendars, calendarErr := r.list(ctx, calendarSection, q.Translate("shared-with.kind.calendar"))
	books, bookErr := r.list(ctx, contactsSection, q.Translate("shared-with.kind.book"))
	return append(calendars, books...), errors.Join(calendarErr, bookErr)
}

// personRequest finds the access of one person to the current user's collections.
type personRequest struct {
	*organizerRequest
	ownFiles *space.FS
	person   peopleui.Person
}

func (r personRequest) list(ctx context.Context, s section, kindName string) (items []peopleui.Item, _ error) {
	own, err := organizer.OwnCollections(ctx, r.ownFiles, s.kind)
	if err != nil {
		return nil, err
	}
	newItem := func(title, detail, url string) peopleui.Item {
		return peopleui.Item{Title: r.displayTitle(title), Detail: kindName + " · " + detail, URL: url, Icon: s.icon}
	}
	for _, c := range own {
		if access := c.AccessOf(r.person.ID); access != organizer.AccessNone {
			item := newItem(c.Title, r.accessLabel(access), s.collectionURL("settings", c))
			item.Stop = r.stopWith(func(ctx context.Context) (space.WriteResult, error) {
				return r.Organizer.RemoveMember(ctx, c, r.person.ID)
			})
			items = append(items, item)
		}
		if r.hasLink(c) {
			items = append(items, newItem(c.Title, r.Translate("shared-with.link"), s.collectionURL("settings", c)+"#link"))
		}
	}
	deleted, deletedErr := r.Organizer.DeletedShares(ctx, r.UserSession.Account, r.person.ID, s.kind, own)
	for _, d := range deleted {
		item := newItem(d.Title, r.Translate("shared-with.deleted"), "/removed")
		item.Stop = r.stopWith(d.End)
		items = append(items, item)
	}
	received, err := r.Organizer.SharedCollections(ctx, r.ownFiles, s.kind)
	for _, c := range received {
		if c.IsUnavailable {
			err = space.ErrTooFewHousesOnline
		} else if reason := r.remainingReason(c); reason != "" {
			items = append(items, newItem(c.Title, reason, s.collectionURL("settings", c)))
		}
	}
	return items, errors.Join(deletedErr, err)
}

// remainingReason says why the person sees what the user adds to somebody else's collection, or
// returns "".
func (r personRequest) remainingReason(c organizer.Collection) string {
	switch access := c.AccessOf(r.person.ID); {
	case !c.CanEdit():
		return ""
	case access == organizer.AccessOwner:
		return r.Translate("shared-with.theirs", "owner", c.Owner.Name)
	case access != organizer.AccessNone:
		return r.Translate("shared-with.others", "owner", c.Owner.Name, "name", r.person.DisplayName)
	case r.hasLink(c):
		return r.Translate("shared-with.others.link")
	}
	return ""
}

// stopWith returns a [peopleui.Item.Stop] that makes a write. A box that cannot commit the write
// still accepts it.
func (r personRequest) stopWith(write func(context.Context) (space.WriteResult, error)) func(context.Context) (bool, error) {
	boxes := r.Circle.Roster().ActiveBoxes()
	hasOtherHouses := false
	for _, b := range boxes {
		hasOtherHouses = hasOtherHouses || b.House != boxes[0].House
	}
	return func(ctx context.Context) (bool, error) {
		result, err := write(ctx)
		return hasOtherHouses && result.DurableCopyCount < 2, err
	}
}
