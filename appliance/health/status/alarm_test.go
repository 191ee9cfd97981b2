package status

import (
	"slices"
	"testing"

	"redhen/appliance/i18n"
)

// Every fault that is more than a note raises an alarm, under one key in all languages.
func TestEveryGraveFaultRaisesAnAlarm(t *testing.T) {
	silentUnless := []Code{CodeOneHouse, CodeFresh, CodeGrowing, CodeWaiting, CodeUnheard} // not all is safe
	for code, f := range faultScenes() {
		r, english := Sight{f}.Tell(i18n.English())
		_, german := Sight{f}.Tell(i18n.Named("de"))
		if !slices.EqualFunc(english, german, func(a, b Alarm) bool { return a.Key == b.Key && a.Own == b.Own && a.What != b.What }) {
			t.Errorf("%s: %+v, and in German %+v", code, english, german)
		}
		grave := slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Code == code && f.Weight > Note })
		if grave && !slices.Contains(silentUnless, code) && !slices.ContainsFunc(english, func(a Alarm) bool { return a.Code == code }) {
			t.Errorf("%s raises no alarm", code)
		}
	}
}

func TestWhatOnlyOneBoxKnowsIsItsOwn(t *testing.T) {
	for code, want := range map[Code]bool{CodeDiskFull: true, CodeGivenUp: true, CodeHouseAway: false, CodeLastCopy: false} {
		_, list := Sight{faultScenes()[code]}.Tell(i18n.English())
		if i := slices.IndexFunc(list, func(a Alarm) bool { return a.Code == code }); i < 0 || list[i].Own != want {
			t.Errorf("%s: %+v; want own: %v", code, list, want)
		}
	}
}
