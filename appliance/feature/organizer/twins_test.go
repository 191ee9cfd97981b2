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

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

const dentist = "/Calendars/Personal/a.ics"

// history returns the titles of the versions of a file, the newest first.
func (d *desk) history(path string) (titles []string) {
	for _, v := range must(d.files.Versions(d.t.Context(), path)) {
		f := must(d.files.OpenVersion(d.t.Context(), path, v.Version))
		titles = append(titles, regexp.MustCompile(`SUMMARY:([^\r\n]*)`).FindStringSubmatch(string(must(io.ReadAll(f))))[1])
		f.Close()
	}
	return titles
}

func (d *desk) titles() (all []string) {
	for _, line := range d.spring() {
		all = append(all, line[strings.LastIndex(line, ":")+4:])
	}
	slices.Sort(all)
	return all
}

func (d *desk) names(dir string) (all []string) {
	for _, info := range must(d.files.List(d.t.Context(), dir)) {
		all = append(all, info.Name)
	}
	return all
}

// A watched store tells of each write before it is done; an error takes its place.
type watched struct {
	*spacetest.Store
	before func(catalog.Op) error
}

func (w watched) Write(ctx context.Context, by ident.AccountID, op catalog.Op, insist int) (catalog.Outcome, int, error) {
	if err := w.before(op); err != nil {
		return catalog.Outcome{}, 0, err
	}
	return w.Store.Write(ctx, by, op, insist)
}

func (d *desk) through(before func(catalog.Op) error) *desk {
	return &desk{organizer.New(), d.t, d.store, space.New(space.Config{Store: watched{d.store, before}, Account: "robin", Now: d.store.Now})}
}

// apart has an app write at a house that is alone. What it returns hands the write in, as that house's journal does.
func (d *desk) apart(file string, when organizer.Conditions) (handIn func()) {
	var held catalog.Op
	there := d.through(func(op catalog.Op) error { held = op; return space.ErrUnreachable })
	there.Put(d.t.Context(), there.files, d.personal(organizer.Calendar), "a.ics", []byte(file), when)
	d.store.Advance(time.Minute)
	return func() {
		held.If, held.Record = catalog.Condition{}, false // what is promised is not refused, and stands beside
		if out, _, err := d.store.Write(d.t.Context(), "robin", held, 0); err != nil || out.Status != catalog.Beside {
			d.t.Fatalf("handed in: %v, %v", out.Status, err)
		}
	}
}

// crossed returns a desk at which two houses have edited one event, "older" first; one of them comes first in the log.
func crossed(t *testing.T, level uint64, first string) *desk {
	d := newDesk(t)
	d.store.Level = level
	put := func(title string, when organizer.Conditions) string {
		defer d.store.Advance(24 * time.Hour)
		return must(d.Put(t.Context(), d.files, d.personal(organizer.Calendar), "a.ics", []byte(event("a", title)), when)).Info.ETag()
	}
	seen := organizer.Conditions{IfMatch: []string{put("seen", organizer.Conditions{})}}
	if first == "newer" {
		handIn := d.apart(event("a", "older"), seen)
		put("newer", seen)
		handIn()
		return d
	}
	handIn := d.apart(event("a", "newer"), seen)
	d.store.Advance(-2 * time.Minute)
	put("older", seen)
	handIn()
	return d
}

var bothTitles = []string{"newer", "older (conflicting edit)"}

func TestMerge_KeepsBothEdits(t *testing.T) {
	for _, level := range []uint64{1, catalog.Level} {
		for _, first := range []string{"older", "newer"} {
			t.Run(fmt.Sprint("level ", level, ", the ", first, " first"), func(t *testing.T) {
				d := crossed(t, level, first)
				var told []string
				d.OnConflict = func(_ context.Context, _ ident.AccountID, title string) { told = append(told, title) }
				equal(t, d.titles(), bothTitles)
				equal(t, told, []string{"older"})
				equal(t, d.history(dentist)[0], "newer")
				if names := d.names("/Calendars/Personal"); len(names) != 2 || strings.Contains(strings.Join(names, " "), "kept at") {
					t.Errorf("files: %q", names)
				}
			})
		}
	}
}

func TestMerge_CombinesEditsOfDifferentFields(t *testing.T) {
	d := newDesk(t)
	put := func(file string, when organizer.Conditions) string {
		return must(d.Put(t.Context(), d.files, d.personal(organizer.Calendar), "a.ics", []byte(file), when)).Info.ETag()
	}
	seen := organizer.Conditions{IfMatch: []string{put(event("a", "Dentist"), organizer.Conditions{})}}
	handIn := d.apart(event("a", "Dentist\nLOCATION:Mill Lane"), seen)
	second := organizer.Conditions{IfMatch: []string{put(event("a", "Doctor"), seen)}}
	put(event("a", "Vet"), second)
	handIn()
	equal(t, d.titles(), []string{"Vet Mill Lane"})
	equal(t, d.names("/Calendars/Personal"), []string{"a.ics"})
}

func TestMerge_FinishesAfterAnInterruption(t *testing.T) {
	for _, first := range []string{"older", "newer"} {
		for writes := range 4 {
			d := crossed(t, catalog.Level, first)
			left := writes
			full := d.through(func(catalog.Op) error {
				if left--; left < 0 {
					return space.ErrFull
				}
				return nil
			})
			equal(t, full.titles()[0], "newer")
			equal(t, d.titles(), bothTitles)
			equal(t, len(d.names("/Calendars/Personal")), 2)
		}
	}
}

func TestAnEditDuringTidyingIsNotUndone(t *testing.T) {
	for step := range 3 {
		d := crossed(t, catalog.Level, "newer")
		left := step
		d.through(func(catalog.Op) error {
			if left--; left == -1 {
				d.drop(dentist, event("a", "newest"))
			}
			return nil
		}).titles()
		equal(t, d.titles(), []string{"newest", bothTitles[1]})
	}
}

func TestACopyThatSomebodyMadeIsNotTidiedAway(t *testing.T) {
	d := newDesk(t)
	d.drop(dentist, event("a", "first"))
	d.store.Advance(time.Minute)
	d.drop("/Calendars/Personal/a copy.ics", event("a", "copy"))
	equal(t, d.titles(), []string{"copy"})
	equal(t, d.names("/Calendars/Personal"), []string{"a copy.ics", "a.ics"})
	must(d.Remove(t.Context(), d.files, d.personal(organizer.Calendar), "a copy.ics", nil))
	equal(t, d.titles(), nil)
}

func TestTwoHousesMakeOnePersonal(t *testing.T) {
	d := newDesk(t)
	for _, kind := range []organizer.Kind{organizer.Calendar, organizer.Book} {
		other := d.through(func(op catalog.Op) error {
			if op.Name == organizer.Personal || kind == organizer.Book {
				d.personal(kind) // between its look and its write
			}
			return nil
		})
		equal(t, len(must(other.Collections(t.Context(), other.files, kind))), 1)
		equal(t, d.names("/"+string(kind)), []string{"Personal"})
	}
	equal(t, d.names("/"), []string{"Calendars", "Contacts"})
}
