package organizer_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/raftnode/fsm/catalog"
)

// listCountingStore counts how often the default calendar's folder is listed.
type listCountingStore struct {
	*spacetest.Store
	listCalls *int
}

func (c listCountingStore) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	if path == "Calendars/Personal" {
		*c.listCalls++
	}
	return c.Store.List(ctx, path, from, limit)
}

func TestPut_ListsFolderOnceAndDetectsUIDConflicts(t *testing.T) {
	d, lists := newTestEnv(t), 0
	d.files = space.New(space.Config{Store: listCountingStore{d.store, &lists}, Account: "robin"})
	conflictingItem := func(name, uid string) string {
		_, err := d.Put(t.Context(), d.files, d.defaultCollection(organizer.KindCalendar), name, []byte(makeEvent(uid, "A")), organizer.Preconditions{})
		if e, ok := errors.AsType[*organizer.UIDConflictError](err); ok {
			return e.Name
		}
		return must("", err)
	}
	for i := range 20 {
		assertEqual(t, conflictingItem(fmt.Sprint(i, ".ics"), fmt.Sprint(i)), "")
	}
	assertEqual(t, lists, 1)
	assertEqual(t, conflictingItem("again.ics", "7"), "7.ics")
	d.writeRawFile(eventPath, makeEvent("a", "By another door"))
	assertEqual(t, conflictingItem("0.ics", "0"), "")
	assertEqual(t, conflictingItem("again.ics", "a"), "a.ics")
}
