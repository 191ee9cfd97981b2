package organizer_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/organizertest"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// newSharingEnv returns two users of one box. Ann has one event in her default calendar.
func newSharingEnv(t *testing.T) (circle *organizertest.Circle, ann, bob *testEnv) {
	circle = organizertest.NewCircle(t, "ann", "bob")
	o := organizer.New()
	o.Circle = circle
	ann, bob = &testEnv{Organizer: o, t: t, files: circle.Files("ann")}, &testEnv{Organizer: o, t: t, files: circle.Files("bob")}
	ann.writeRawFile("/Calendars/Personal/dinner.ics", makeEvent("dinner", "Dinner"))
	return circle, ann, bob
}

func (e *testEnv) grantAccess(c organizer.Collection, member *testEnv, access organizer.Access) error {
	return e.SetAccess(e.t.Context(), c, map[ident.AccountID]organizer.Access{member.files.Account(): access})
}

func (e *testEnv) shareDefaultCalendar(member *testEnv, access organizer.Access) {
	e.t.Helper()
	requireErrorIs(e.t, e.grantAccess(e.defaultCollection(organizer.KindCalendar), member, access), nil)
}

func (e *testEnv) sharedCalendars() []organizer.Collection {
	return must(e.SharedCollections(e.t.Context(), e.files, organizer.KindCalendar))
}

func (e *testEnv) putInCollection(c organizer.Collection, name, file string) error {
	_, err := e.Put(e.t.Context(), c.Files, c, name, []byte(file), organizer.Preconditions{})
	return err
}

func requireErrorIs(t testing.TB, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("error = %v, want %v", got, want)
	}
}

func eventWithLine(uid, title, line string) string {
	return strings.Replace(makeEvent(uid, title), "END:VEVENT", line+"\nEND:VEVENT", 1)
}

func TestSetAccess_GrantsChangesAndEndsAccess(t *testing.T) {
	_, ann, bob := newSharingEnv(t)
	before := must(ann.NewExport(t.Context(), ann.defaultCollection(organizer.KindCalendar))).ETag
	ann.shareDefaultCalendar(bob, organizer.AccessView)
	assertEqual(t, must(ann.NewExport(t.Context(), ann.defaultCollection(organizer.KindCalendar))).ETag, before)
	assertEqual(t, bob.agendaTitles(), []string{"Dinner"})
	requireErrorIs(t, bob.putInCollection(bob.sharedCalendars()[0], "golf.ics", makeEvent("golf", "Golf")), space.ErrReadOnly)

	ann.shareDefaultCalendar(bob, organizer.AccessEdit)
	shared := bob.sharedCalendars()[0]
	requireErrorIs(t, bob.putInCollection(shared, "golf.ics", makeEvent("golf", "Golf")), nil)
	requireErrorIs(t, bob.grantAccess(shared, bob, organizer.AccessView), space.ErrReadOnly)

	ann.shareDefaultCalendar(bob, organizer.AccessNone)
	_, err := bob.Collection(t.Context(), bob.files, organizer.KindCalendar, shared.Name)
	requireErrorIs(t, err, space.ErrNotFound)
	assertEqual(t, ann.agendaTitles(), []string{"Dinner", "Golf"})
}

func TestSetAccess_RefusesInvalidChanges(t *testing.T) {
	circle, ann, bob := newSharingEnv(t)
	c := ann.defaultCollection(organizer.KindCalendar)
	requireErrorIs(t, ann.grantAccess(c, ann, organizer.AccessView), space.ErrNotFound)
	requireErrorIs(t, ann.grantAccess(c, bob, organizer.AccessOwner), space.ErrNotFound)
	circle.Level = 2
	requireErrorIs(t, ann.grantAccess(c, bob, organizer.AccessView), space.ErrBoxOutdated)
	circle.Accounts[1].IsRemoved = true
	requireErrorIs(t, ann.grantAccess(c, bob, organizer.AccessView), space.ErrNotFound)
}

// unreachableStore is a space whose entries cannot be looked up.
type unreachableStore struct{ space.Store }

func (unreachableStore) Stat(context.Context, string) (catalog.Entry, error) {
	return catalog.Entry{}, space.ErrUnreachable
}

func TestSetAccess_InterruptedSharingGrantsNothingAndCanBeRepeated(t *testing.T) {
	circle, ann, bob := newSharingEnv(t)
	c := ann.defaultCollection(organizer.KindCalendar)
	c.Files = space.New(space.Config{Store: unreachableStore{circle.Stores["ann"]}, Account: "ann"})
	requireErrorIs(t, ann.grantAccess(c, bob, organizer.AccessEdit), space.ErrUnreachable)
	assertEqual(t, len(bob.sharedCalendars()), 0)
	ann.shareDefaultCalendar(bob, organizer.AccessEdit)
	assertEqual(t, len(bob.sharedCalendars()), 1)
}

func TestSetAccess_LimitIgnoresDeletedCollections(t *testing.T) {
	_, ann, bob := newSharingEnv(t)
	var last organizer.Collection
	for i := range organizer.MaxSharedPerUser {
		last = must(ann.AddCollection(t.Context(), ann.files, organizer.KindAddressBook, fmt.Sprint("Club ", i), "", ""))
		requireErrorIs(t, ann.grantAccess(last, bob, organizer.AccessView), nil)
	}
	requireErrorIs(t, ann.grantAccess(ann.defaultCollection(organizer.KindCalendar), bob, organizer.AccessView), space.ErrLimitExceeded)
	must(ann.DeleteCollection(t.Context(), ann.files, last, nil))
	ann.shareDefaultCalendar(bob, organizer.AccessView)
}

func TestSharedCollections_StayListedWhileUnreachable(t *testing.T) {
	circle, ann, bob := newSharingEnv(t)
	ann.shareDefaultCalendar(bob, organizer.AccessEdit)
	bob.writeRawFile("/Calendars/Personal/golf.ics", makeEvent("golf", "Golf"))
	name := bob.sharedCalendars()[0].Name
	circle.Stores["ann"] = unreachableStore{circle.Stores["ann"]}
	c := bob.sharedCalendars()[0]
	assertEqual(t, []any{c.Name, c.Title, c.IsUnavailable}, []any{name, "ann", true})
	_, err := bob.Collection(t.Context(), bob.files, organizer.KindCalendar, name)
	requireErrorIs(t, err, space.ErrUnreachable)
	assertEqual(t, bob.agendaTitles(), []string{"Golf"})
}

func TestSharedCalendar_WithholdsPrivateEventsFromViewers(t *testing.T) {
	_, ann, bob := newSharingEnv(t)
	for _, class := range []string{"PRIVATE", "confidential", "X-SECRET", "public"} {
		ann.writeRawFile("/Calendars/Personal/"+class+".ics", eventWithLine(class, class, "CLASS:"+class))
	}
	ann.shareDefaultCalendar(bob, organizer.AccessEdit)
	assertEqual(t, len(bob.agendaTitles()), 5)
	ann.shareDefaultCalendar(bob, organizer.AccessView)
	assertEqual(t, bob.agendaTitles(), []string{"Dinner", "public"})
	c := bob.sharedCalendars()[0]
	_, _, err := bob.Read(t.Context(), c.Files, c, "PRIVATE.ics")
	requireErrorIs(t, err, space.ErrNotFound)
	assertEqual(t, strings.Count(bob.exportText(c), "BEGIN:VEVENT"), 2)
}

func TestUpdateCollection_MemberChangesOnlyTheirOwnView(t *testing.T) {
	_, ann, bob := newSharingEnv(t)
	ann.shareDefaultCalendar(bob, organizer.AccessView)
	shared := bob.sharedCalendars()[0]
	requireErrorIs(t, bob.UpdateCollection(t.Context(), bob.files, shared, shared.Title, "red"), organizer.ErrInvalidColour)
	requireErrorIs(t, bob.UpdateCollection(t.Context(), bob.files, shared, shared.Title, "#112233"), nil)
	requireErrorIs(t, ann.UpdateCollection(t.Context(), ann.files, ann.defaultCollection(organizer.KindCalendar), "Family", ""), nil)
	own, shared := ann.defaultCollection(organizer.KindCalendar), bob.sharedCalendars()[0]
	assertEqual(t, []string{own.Title, own.Colour, shared.Title, shared.Colour}, []string{"Family", organizer.Colours()[0], "Family", "#112233"})
}

func TestDeleteCollection_OwnerDeletesAndMemberLeaves(t *testing.T) {
	_, ann, bob := newSharingEnv(t)
	ann.shareDefaultCalendar(bob, organizer.AccessEdit)
	c := ann.defaultCollection(organizer.KindCalendar)
	must(ann.DeleteCollection(t.Context(), ann.files, c, nil))
	assertEqual(t, len(bob.sharedCalendars()), 0)
	must(ann.files.RestoreFromTrash(t.Context(), c.NodeID, space.WriteOptions{}))

	must(bob.DeleteCollection(t.Context(), bob.files, bob.sharedCalendars()[0], nil))
	assertEqual(t, len(bob.sharedCalendars()), 0)
	assertEqual(t, ann.defaultCollection(organizer.KindCalendar).IsShared(), false)
	assertEqual(t, ann.agendaTitles(), []string{"Dinner"})
}

func TestSharedCalendar_CopyOfFolderIsNotShared(t *testing.T) {
	_, ann, bob := newSharingEnv(t)
	ann.shareDefaultCalendar(bob, organizer.AccessEdit)
	must(ann.files.Copy(t.Context(), "/Calendars/Personal", "/Calendars/Copy", space.CopyOptions{}))
	assertEqual(t, must(ann.Collection(t.Context(), ann.files, organizer.KindCalendar, "Copy")).IsShared(), false)
}
