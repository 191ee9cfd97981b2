package organizer_test

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

const eventPath = "/Calendars/Personal/a.ics"

// versionTitles returns the event title in each version of a file, newest first.
func (e *testEnv) versionTitles(path string) (titles []string) {
	for _, v := range must(e.files.Versions(e.t.Context(), path)) {
		f := must(e.files.OpenVersion(e.t.Context(), path, v.VersionID))
		titles = append(titles, regexp.MustCompile(`SUMMARY:([^\r\n]*)`).FindStringSubmatch(string(must(io.ReadAll(f))))[1])
		f.Close()
	}
	return titles
}

func (e *testEnv) agendaTitles() (all []string) {
	for _, line := range e.agendaLines() {
		all = append(all, line[strings.LastIndex(line, ":")+4:])
	}
	slices.Sort(all)
	return all
}

func (e *testEnv) listNames(dir string) (all []string) {
	for _, info := range must(e.files.List(e.t.Context(), dir)) {
		all = append(all, info.Name)
	}
	return all
}

// hookedStore calls a hook before each write. If the hook returns an error, the write fails with
// that error.
type hookedStore struct {
	*spacetest.Store
	beforeWrite func(catalog.Op) error
}

func (s hookedStore) Write(ctx context.Context, by ident.AccountID, op catalog.Op, insist int) (catalog.Outcome, int, error) {
	if err := s.beforeWrite(op); err != nil {
		return catalog.Outcome{}, 0, err
	}
	return s.Store.Write(ctx, by, op, insist)
}

// withWriteHook returns a second environment on the same store that calls the hook before each
// write.
func (e *testEnv) withWriteHook(before func(catalog.Op) error) *testEnv {
	return &testEnv{organizer.New(), e.t, e.store, space.New(space.Config{Store: &hookedStore{e.store, before}, Account: "robin", Now: e.store.Now})}
}

// putWhilePartitioned simulates a client's write at a house that is cut off from the others. The
// returned function applies the write to the shared store, as that house does after it reconnects.
func (e *testEnv) putWhilePartitioned(file string, cond organizer.Preconditions) (replay func()) {
	var captured catalog.Op
	partitioned := e.withWriteHook(func(op catalog.Op) error { captured = op; return space.ErrUnreachable })
	partitioned.Put(e.t.Context(), partitioned.files, e.defaultCollection(organizer.KindCalendar), "a.ics", []byte(file), cond)
	e.store.AdvanceClock(time.Minute)
	return func() {
		captured.Precondition, captured.LastWriterWins = catalog.Precondition{}, false // the client was already told that the write succeeded, so it must create a conflict copy instead of failing
		if out, _, err := e.store.Write(e.t.Context(), "robin", captured, 0); err != nil || out.Status != catalog.ConflictCopy {
			e.t.Fatalf("handed in: %v, %v", out.Status, err)
		}
	}
}

// newConflictEnv returns an environment in which two houses have edited the same event, first with
// the title "older" and then with "newer". The argument first is the title of the edit that is
// committed first, and level is the data format version of the store.
func newConflictEnv(t *testing.T, level uint64, first string) *testEnv {
	d := newTestEnv(t)
	d.store.FormatLevel = level
	put := func(title string, cond organizer.Preconditions) string {
		defer d.store.AdvanceClock(24 * time.Hour)
		return must(d.Put(t.Context(), d.files, d.defaultCollection(organizer.KindCalendar), "a.ics", []byte(makeEvent("a", title)), cond)).Info.ETag()
	}
	seen := organizer.Preconditions{IfMatch: []string{put("seen", organizer.Preconditions{})}}
	if first == "newer" {
		replay := d.putWhilePartitioned(makeEvent("a", "older"), seen)
		put("newer", seen)
		replay()
		return d
	}
	replay := d.putWhilePartitioned(makeEvent("a", "newer"), seen)
	d.store.AdvanceClock(-2 * time.Minute)
	put("older", seen)
	replay()
	return d
}

var conflictTitles = []string{"newer", "older (conflicting edit)"}

func TestMerge_KeepsBothEdits(t *testing.T) {
	for _, level := range []uint64{1, catalog.LatestFormatLevel} {
		for _, first := range []string{"older", "newer"} {
			t.Run(fmt.Sprint("level ", level, ", the ", first, " first"), func(t *testing.T) {
				d := newConflictEnv(t, level, first)
				var reported []string
				d.OnEditConflict = func(_ context.Context, _ ident.AccountID, title string) { reported = append(reported, title) }
				assertEqual(t, d.agendaTitles(), conflictTitles)
				assertEqual(t, reported, []string{"older"})
				assertEqual(t, d.versionTitles(eventPath)[0], "newer")
				if names := d.listNames("/Calendars/Personal"); len(names) != 2 || strings.Contains(strings.Join(names, " "), "kept at") {
					t.Errorf("files: %q", names)
				}
			})
		}
	}
}

func TestMerge_CombinesEditsOfDifferentFields(t *testing.T) {
	d := newTestEnv(t)
	put := func(file string, cond organizer.Preconditions) string {
		return must(d.Put(t.Context(), d.files, d.defaultCollection(organizer.KindCalendar), "a.ics", []byte(file), cond)).Info.ETag()
	}
	seen := organizer.Preconditions{IfMatch: []string{put(makeEvent("a", "Dentist"), organizer.Preconditions{})}}
	replay := d.putWhilePartitioned(makeEvent("a", "Dentist\nLOCATION:Mill Lane"), seen)
	second := organizer.Preconditions{IfMatch: []string{put(makeEvent("a", "Doctor"), seen)}}
	put(makeEvent("a", "Vet"), second)
	replay()
	assertEqual(t, d.agendaTitles(), []string{"Vet Mill Lane"})
	assertEqual(t, d.listNames("/Calendars/Personal"), []string{"a.ics"})
}

func TestMerge_FinishesAfterAnInterruption(t *testing.T) {
	for _, first := range []string{"older", "newer"} {
		for writes := range 4 {
			d := newConflictEnv(t, catalog.LatestFormatLevel, first)
			left := writes
			full := d.withWriteHook(func(catalog.Op) error {
				if left--; left < 0 {
					return space.ErrFull
				}
				return nil
			})
			assertEqual(t, full.agendaTitles()[0], "newer")
			assertEqual(t, d.agendaTitles(), conflictTitles)
			assertEqual(t, len(d.listNames("/Calendars/Personal")), 2)
		}
	}
}

func TestMerge_KeepsEditMadeDuringMerge(t *testing.T) {
	for step := range 3 {
		d := newConflictEnv(t, catalog.LatestFormatLevel, "newer")
		left := step
		d.withWriteHook(func(catalog.Op) error {
			if left--; left == -1 {
				d.writeRawFile(eventPath, makeEvent("a", "newest"))
			}
			return nil
		}).agendaTitles()
		assertEqual(t, d.agendaTitles(), []string{"newest", conflictTitles[1]})
	}
}

func TestMerge_IgnoresManualCopy(t *testing.T) {
	d := newTestEnv(t)
	d.writeRawFile(eventPath, makeEvent("a", "first"))
	d.store.AdvanceClock(time.Minute)
	d.writeRawFile("/Calendars/Personal/a copy.ics", makeEvent("a", "copy"))
	assertEqual(t, d.agendaTitles(), []string{"copy"})
	assertEqual(t, d.listNames("/Calendars/Personal"), []string{"a copy.ics", "a.ics"})
	must(d.Remove(t.Context(), d.files, d.defaultCollection(organizer.KindCalendar), "a copy.ics", nil))
	assertEqual(t, d.agendaTitles(), nil)
}

func TestCollections_ConcurrentHousesCreateOneDefault(t *testing.T) {
	d := newTestEnv(t)
	for _, kind := range []organizer.CollectionKind{organizer.KindCalendar, organizer.KindAddressBook} {
		other := d.withWriteHook(func(op catalog.Op) error {
			if op.Name == organizer.DefaultCollectionName || kind == organizer.KindAddressBook {
				d.defaultCollection(kind) // this house creates the default collection after the other has found none, but before it writes
			}
			return nil
		})
		assertEqual(t, len(must(other.Collections(t.Context(), other.files, kind))), 1)
		assertEqual(t, d.listNames("/"+string(kind)), []string{"Personal"})
	}
	assertEqual(t, d.listNames("/"), []string{"Calendars", "Contacts"})
}
