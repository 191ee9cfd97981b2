package organizer_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/raftnode/fsm/catalog"
)

// A counting store counts the lists of the calendar Personal.
type counting struct {
	*spacetest.Store
	lists *int
}

func (c counting) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	if path == "Calendars/Personal" {
		*c.lists++
	}
	return c.Store.List(ctx, path, from, limit)
}

func TestManyNewEventsCostOneListAndNoConflictIsMissed(t *testing.T) {
	d, lists := newDesk(t), 0
	d.files = space.New(space.Config{Store: counting{d.store, &lists}, Account: "robin"})
	inTheWay := func(name, uid string) string {
		_, err := d.Put(t.Context(), d.files, d.personal(organizer.Calendar), name, []byte(event(uid, "A")), organizer.Conditions{})
		if e, ok := errors.AsType[*organizer.UIDError](err); ok {
			return e.Name
		}
		return must("", err)
	}
	for i := range 20 {
		equal(t, inTheWay(fmt.Sprint(i, ".ics"), fmt.Sprint(i)), "")
	}
	equal(t, lists, 1)
	equal(t, inTheWay("again.ics", "7"), "7.ics")
	d.drop(dentist, event("a", "By another door"))
	equal(t, inTheWay("0.ics", "0"), "")
	equal(t, inTheWay("again.ics", "a"), "a.ics")
}
