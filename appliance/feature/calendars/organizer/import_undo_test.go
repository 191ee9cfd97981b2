package organizer_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/calendars/organizer/organizertest"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

func TestUndoImport_SurvivesRestartAndKeepsLaterEdits(t *testing.T) {
	d := newTestEnv(t)
	first := d.mustImport(vcfFile("UID:a|FN:Ann", "UID:b|FN:Bo"))
	file := vcfFile("UID:a|FN:Anne", "UID:b|FN:Bob", "UID:c|FN:Cy") + icsFile("X-WR-CALNAME:Club", weeklyChoir)
	second := d.mustImport(file)
	d.editAsClient("Bob", "Robert")
	d.Organizer = organizer.New()
	assertEqual(t, len(must(d.RecentImports(t.Context(), d.files, time.Time{}))), 2)
	assertEqual(t, len(must(d.RecentImports(t.Context(), d.files, time.Time{}.AddDate(0, 0, 31)))), 0)

	assertEqual(t, must(d.UndoImport(t.Context(), d.files, first.ID)).Edited.Count, 2)
	assertEqual(t, must(d.UndoImport(t.Context(), d.files, second.ID)),
		organizer.UndoResult{RemovedCount: 2, RestoredCount: 1, Edited: organizer.NoticeList{Count: 1, Listed: []organizer.Notice{{Name: "Robert"}}}})
	assertEqual(t, d.storedValues("FN|SUMMARY"), "Ann,Robert")
	assertEqual(t, d.calendarSizes(), []string{"Personal=0"})
	assertEqual(t, must(d.UndoImport(t.Context(), d.files, first.ID)), organizer.UndoResult{RemovedCount: 1})
	assertEqual(t, must(d.UndoImport(t.Context(), d.files, "")), organizer.UndoResult{})
	assertEqual(t, len(must(d.RecentImports(t.Context(), d.files, time.Time{}))), 0)

	d.mustImport(file)
	assertEqual(t, d.storedValues("FN|SUMMARY"), "Anne,Choir,Cy,Robert")
}

func TestImport_IntoSharedCalendarNeedsEditAccess(t *testing.T) {
	o, circle := organizer.New(), organizertest.NewCircle(t, "ann", "bob")
	o.Circle = circle
	ann, bob := circle.Files("ann"), circle.Files("bob")
	importAs := func(access organizer.Access) (organizer.ImportResult, error) {
		own := must(o.Collection(t.Context(), ann, organizer.KindCalendar, organizer.DefaultCollectionName))
		assertEqual(t, o.SetAccess(t.Context(), own, map[ident.AccountID]organizer.Access{"bob": access}), nil)
		shared := must(o.ListCollections(t.Context(), bob, organizer.KindCalendar))
		return o.Import(t.Context(), bob, strings.NewReader(icsFile("", weeklyChoir)), organizer.ImportTarget{Calendar: shared[len(shared)-1].Name})
	}
	if _, err := importAs(organizer.AccessView); !errors.Is(err, space.ErrReadOnly) {
		t.Errorf("a viewer's import returned %v", err)
	}
	r := must(importAs(organizer.AccessEdit))
	assertEqual(t, len(must(ann.List(t.Context(), "/Calendars/Personal"))), 1)
	assertEqual(t, must(o.UndoImport(t.Context(), ann, r.ID)).RemovedCount, 0)
	assertEqual(t, must(o.UndoImport(t.Context(), bob, r.ID)).RemovedCount, 1)
}
