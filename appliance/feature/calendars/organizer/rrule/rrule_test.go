package rrule

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func mustParseTime(text string) time.Time {
	t, err := time.Parse("20060102T1504", text)
	if err != nil {
		panic(err)
	}
	return t
}

// TestBetween_RFCExamples checks the examples in RFC 5545 §3.8.5.3. The field want lists the
// occurrences after the start, formatted with layout. A "." marks the end of the sequence.
func TestBetween_RFCExamples(t *testing.T) {
	const days, years, hours = "0102", "20060102", "02T1504"
	for _, c := range []struct{ start, rule, layout, want string }{
		{"19970902T0900", "FREQ=DAILY;INTERVAL=10;COUNT=5", days, "0912 0922 1002 1012 ."},
		{"19970902T0900", "FREQ=WEEKLY;UNTIL=19970916;WKST=SU;BYDAY=TU,TH", days, "0904 0909 0911 0916 ."},
		{"19970805T0900", "FREQ=WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=MO", days, "0810 0819 0824 ."},
		{"19970805T0900", "FREQ=WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=SU", days, "0817 0819 0831 ."},
		{"19970907T0900", "FREQ=MONTHLY;INTERVAL=2;BYDAY=1SU,-1SU", days, "0928 1102 1130 0104"},
		{"19970928T0900", "FREQ=MONTHLY;BYMONTHDAY=-3", days, "1029 1128 1229 0129 0226"},
		{"20070115T0900", "FREQ=MONTHLY;BYMONTHDAY=15,30;COUNT=5", days, "0130 0215 0315 0330 ."},
		{"19970902T0900", "FREQ=MONTHLY;BYDAY=FR;BYMONTHDAY=13", years, "19980213 19980313 19981113 19990813"},
		{"19970929T0900", "FREQ=MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-2", days, "1030 1127 1230 0129"},
		{"19970101T0900", "FREQ=YEARLY;INTERVAL=3;BYYEARDAY=1,100,200", years, "19970410 19970719 20000101 20000409"},
		{"19970519T0900", "FREQ=YEARLY;BYDAY=20MO", years, "19980518 19990517"},
		{"19970512T0900", "FREQ=YEARLY;BYWEEKNO=20;BYDAY=MO", years, "19980511 19990517"},
		{"19961105T0900", "FREQ=YEARLY;INTERVAL=4;BYMONTH=11;BYDAY=TU;BYMONTHDAY=2,3,4,5,6,7,8", years, "20001107 20041102"},
		{"19970902T0900", "FREQ=MINUTELY;INTERVAL=90;COUNT=4", hours, "02T1030 02T1200 02T1330 ."},
		{"19970902T1600", "FREQ=MINUTELY;INTERVAL=20;BYHOUR=9,16", hours, "02T1620 02T1640 03T0900 03T0920"},
		{"19970902T1600", "FREQ=DAILY;BYHOUR=9,16;BYMINUTE=0,20,40", hours, "02T1620 02T1640 03T0900 03T0920"},
		// The following cases are not from the RFC.
		{"19600229T0000", "freq=yearly;", years, "19640229 19680229"},
		{"19690102T2200", "FREQ=HOURLY;INTERVAL=5;BYDAY=SA", hours, "04T0400 04T0900 04T1400 04T1900 11T0100"},
		{"20260131T0900", "FREQ=MONTHLY;X-NAME=1", days, "0331 0531"},
	} {
		r, err := Parse(c.rule)
		start, want := mustParseTime(c.start), strings.Fields(c.want)
		var got []string
		for next := range r.Between(start, start, start.AddDate(10, 0, 0), new(Budget(10_000))) {
			if got = append(got, next.Format(c.layout)); len(got) == len(want) {
				break
			}
		}
		if got = append(got, ".")[:min(len(got)+1, len(want))]; err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %v; want %v", c.rule, got, err, want)
		}
	}
}

func TestParse_RejectsInvalidRules(t *testing.T) {
	for _, text := range []string{"", "W1 MO #0", "FREQ=YEARLY;BYMONTH=13", "FREQ=YEARLY;BYEASTER=0", "FREQ=OFTEN", "FREQ=DAILY;BYHOUR=24", "FREQ=WEEKLY;BYDAY=M", "FREQ=DAILY;UNTIL=soon", "FREQ=DAILY;COUNT=99999999999"} {
		if _, err := Parse(text); err == nil {
			t.Errorf("%q was taken", text)
		}
	}
}

func TestBetween_CostIndependentOfRuleAge(t *testing.T) {
	r, _ := Parse("FREQ=SECONDLY")
	budget := Budget(200)
	if got := slices.Collect(r.Between(mustParseTime("00010101T0000"), mustParseTime("20260325T1000"), mustParseTime("20260325T1001"), &budget)); len(got) != 61 || budget.IsExhausted() {
		t.Errorf("got %d times, budget %d", len(got), budget)
	}
}

// FuzzASpanHasTheTimesOfTheWalk checks that, for any rule, the expansion terminates and yields its
// occurrences in order. It also checks that a later range has the same occurrences as an expansion
// from the start finds in that range.
func FuzzASpanHasTheTimesOfTheWalk(f *testing.F) {
	for _, rule := range []string{"FREQ=SECONDLY;COUNT=2000000000", "FREQ=HOURLY;INTERVAL=2;BYHOUR=1", "FREQ=YEARLY;BYMONTH=2;BYMONTHDAY=30",
		"RSCALE=HEBREW;FREQ=YEARLY;BYMONTH=5L,12L;BYMONTHDAY=30,-30;SKIP=FORWARD", "RSCALE=CHINESE;FREQ=MONTHLY;INTERVAL=5;SKIP=BACKWARD",
		"FREQ=YEARLY;INTERVAL=2147483647", "FREQ=WEEKLY;INTERVAL=3;WKST=FR;BYDAY=MO,FR;BYSETPOS=-1", "FREQ=YEARLY;BYWEEKNO=-1,1", "FREQ=MONTHLY;INTERVAL=5;BYDAY=-2WE"} {
		f.Add(rule, int32(0), uint16(400))
		f.Add(rule, int32(-1_000_000_000), uint16(90))
	}
	f.Fuzz(func(t *testing.T, rule string, second int32, later uint16) {
		r, err := Parse(rule)
		if err != nil {
			return
		}
		start := wallTimeFromUnix(int64(second))
		from := start.Add(time.Duration(later) * 7 * time.Hour)
		to := from.AddDate(1, 0, 0)
		a, b := Budget(20_000), Budget(20_000)
		walked, got := slices.Collect(r.Between(start, start, to, &a)), slices.Collect(r.Between(start, from, to, &b))
		if !slices.IsSortedFunc(walked, time.Time.Compare) {
			t.Errorf("out of order: %v", walked)
		}
		want := slices.DeleteFunc(walked, from.After)
		if !a.IsExhausted() && !b.IsExhausted() && !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
