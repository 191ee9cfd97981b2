package organizer_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/organizer"
)

// Two real boxes, with their journals and logs; the line between them is down while both are written to.
func TestTwoHousesThatWereApartShowTheSame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{})
		oak, mill := w.Box("oak", "Oak Street", w.Net.Spot()), w.Box("mill", "Mill Lane", w.Net.Spot())
		oak.Found("Henhouse", "ada")
		mill.Join(oak, "bert")
		w.AwaitComplete(2, 20*time.Minute)
		var houses []*desk
		for _, b := range w.Boxes() {
			houses = append(houses, &desk{Organizer: organizer.New(), t: t, files: must(b.Files(t.Context(), "ada"))})
		}
		put := func(at int, uid, title string, when organizer.Conditions) string {
			time.Sleep(time.Minute) // of the bubble
			d := houses[at]
			return must(d.Put(t.Context(), d.files, d.personal(organizer.Calendar), uid+".ics", []byte(event(uid, title)), when)).Info.ETag()
		}
		when := map[string]organizer.Conditions{"new": {IfNoneMatch: []string{"*"}}}
		for _, uid := range []string{"oak-last", "mill-last", "blind"} {
			when[uid] = organizer.Conditions{IfMatch: []string{put(0, uid, "seen", organizer.Conditions{})}}
		}
		when["blind"] = organizer.Conditions{}
		w.AwaitComplete(2, time.Minute)

		mill.Spot.Cut(true)
		for uid, last := range map[string]int{"oak-last": 0, "mill-last": 1, "blind": 0, "new": 1} {
			put(1-last, uid, "older", when[uid])
			put(last, uid, "newer", when[uid])
		}
		for _, d := range houses {
			d.bring(sample("icloud.vcf")) // the first look at the contacts, too
		}
		mill.Spot.Cut(false)
		w.AwaitComplete(2, 10*time.Minute)

		for _, d := range houses {
			equal(t, d.titles(), slices.Concat(slices.Repeat(bothTitles[:1], 4), slices.Repeat(bothTitles[1:], 4)))
			w.AwaitComplete(2, time.Minute)
			equal(t, len(d.names("/Calendars/Personal")), 8)
			equal(t, d.names("/Contacts"), []string{"Personal"})
			equal(t, len(d.names("/Contacts/Personal")), 2)
		}
	})
}
