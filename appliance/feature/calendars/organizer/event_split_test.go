package organizer_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

const splitSeriesPath = "/Calendars/Personal/choir.ics"

// interceptingStore calls its hook instead of the next write to the series.
type interceptingStore struct {
	*spacetest.Store
	hook func(write func() error) error
}

func (s *interceptingStore) Write(ctx context.Context, author ident.AccountID, op catalog.Op, minCopies int) (outcome catalog.Outcome, copies int, err error) {
	write := func() error {
		outcome, copies, err = s.Store.Write(ctx, author, op, minCopies)
		return err
	}
	hook := s.hook
	if hook == nil || op.Name != "choir.ics" {
		err = write()
		return outcome, copies, err
	}
	s.hook = nil
	err = hook(write)
	return outcome, copies, err
}

// newSplitEnv returns a calendar with a series of three weeks.
func newSplitEnv(t *testing.T) (*testEnv, *interceptingStore) {
	e := newTestEnv(t)
	store := &interceptingStore{Store: e.store}
	e.files = space.New(space.Config{Store: store, Account: "robin", Now: e.store.Now})
	e.writeRawFile(splitSeriesPath, eventWithLine("choir", "Choir", "RRULE:FREQ=WEEKLY;COUNT=3"))
	return e, store
}

// renameFollowing renames the series from its second week on.
func (e *testEnv) renameFollowing(ctx context.Context) error {
	return saveFollowing(ctx, e.openSecondWeek(ctx), "Band", "Personal")
}

func (e *testEnv) openSecondWeek(ctx context.Context) *organizer.EditableEvent {
	ref := organizer.EventRef{CalendarName: "Personal", ItemName: "choir.ics", OccurrenceID: "20260401T100000Z"}
	return must(e.OpenEvent(ctx, e.files, ref, ical.EditOptions{ViewerZone: time.UTC, HomeZone: time.UTC, Now: e.store.Now()}))
}

func saveFollowing(ctx context.Context, event *organizer.EditableEvent, title, calendar string) error {
	f := event.EventFields()
	f.Title = title
	_, err := event.Save(ctx, f, ical.ThisAndFollowing, calendar)
	return err
}

func (e *testEnv) seriesTitles() string {
	var titles []string
	for _, line := range e.agendaLines() {
		titles = append(titles, line[strings.LastIndex(line, " ")+1:])
	}
	return strings.Join(titles, " ")
}

func TestSplit_LosesNothingIfTheSecondWriteFails(t *testing.T) {
	e, store := newSplitEnv(t)
	store.hook = func(func() error) error { return context.DeadlineExceeded }
	requireErrorIs(t, e.renameFollowing(t.Context()), organizer.ErrSplitIncomplete)
	assertEqual(t, e.seriesTitles(), "Choir Band Choir Band Choir")
	requireErrorIs(t, e.renameFollowing(t.Context()), nil)
	assertEqual(t, e.seriesTitles(), "Choir Band Band")
}

func TestSplit_LosesNothingIfAFailedWriteTakesEffect(t *testing.T) {
	e, store := newSplitEnv(t)
	store.hook = func(write func() error) error { return errors.Join(write(), context.DeadlineExceeded) }
	requireErrorIs(t, e.renameFollowing(t.Context()), organizer.ErrSplitIncomplete)
	assertEqual(t, e.seriesTitles(), "Choir Band Band")
}

func TestSplit_YieldsToAnEditBetweenItsWrites(t *testing.T) {
	e, store := newSplitEnv(t)
	store.hook = func(write func() error) error {
		e.writeRawFile(splitSeriesPath, eventWithLine("choir", "Phone", "RRULE:FREQ=WEEKLY;COUNT=3"))
		return write()
	}
	requireErrorIs(t, e.renameFollowing(t.Context()), space.ErrPrecondition)
	assertEqual(t, e.seriesTitles(), "Phone Phone Phone")
}

func TestSplit_SurvivesADoubleClick(t *testing.T) {
	e, store := newSplitEnv(t)
	store.hook = func(write func() error) error {
		requireErrorIs(t, e.renameFollowing(t.Context()), nil)
		return write()
	}
	requireErrorIs(t, e.renameFollowing(t.Context()), nil)
	assertEqual(t, e.seriesTitles(), "Choir Band Band")
}

func TestSplit_KeepsTheLaterPartOfAnotherRequest(t *testing.T) {
	for _, calendar := range []string{"Personal", "Family"} {
		e, store := newSplitEnv(t)
		must(e.CreateCollection(t.Context(), e.files, organizer.KindCalendar, "Family", nil))
		store.hook = func(func() error) error { return context.DeadlineExceeded }
		requireErrorIs(t, e.renameFollowing(t.Context()), organizer.ErrSplitIncomplete)
		requireErrorIs(t, saveFollowing(t.Context(), e.openSecondWeek(t.Context()), "Dance", calendar), space.ErrPrecondition)
		assertEqual(t, e.seriesTitles(), "Choir Band Band")
	}
}

func TestSplit_RemovesOnlyItsOwnLaterPart(t *testing.T) {
	e, _ := newSplitEnv(t)
	slow := e.openSecondWeek(t.Context())
	requireErrorIs(t, e.renameFollowing(t.Context()), nil)
	e.writeRawFile(splitSeriesPath, eventWithLine("choir", "Phone", "RRULE:FREQ=WEEKLY;COUNT=1"))
	requireErrorIs(t, saveFollowing(t.Context(), slow, "Band", "Personal"), space.ErrPrecondition)
	assertEqual(t, e.seriesTitles(), "Phone Band Band")
}

func TestDeleteFollowing_NoticesAConcurrentSplit(t *testing.T) {
	e, _ := newSplitEnv(t)
	slow := e.openSecondWeek(t.Context())
	requireErrorIs(t, e.renameFollowing(t.Context()), nil)
	_, err := slow.Delete(t.Context(), ical.ThisAndFollowing)
	requireErrorIs(t, err, space.ErrPrecondition)
}
