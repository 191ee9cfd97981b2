package rrule

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestBetween_CalendarScales(t *testing.T) {
	for rule, dates := range map[string]string{
		// The examples of RFC 7529 §4.3.
		"CHINESE;FREQ=YEARLY":                                     "20130210 20140131 20150219 20160208 20170128",
		"ETHIOPIC;FREQ=MONTHLY;BYMONTH=13":                        "20130906 20140906 20150906 20160906 20170906",
		"HEBREW;FREQ=YEARLY;BYMONTH=5L;BYMONTHDAY=8;SKIP=FORWARD": "20140208 20150227 20160217 20170306 20180223",
		"GREGORIAN;FREQ=YEARLY;SKIP=FORWARD":                      "20120229 20130301 20140301 20150301 20160229",

		"GREGORIAN;FREQ=MONTHLY;SKIP=BACKWARD":                "20260131 20260228 20260331 20260430",
		"GREGORIAN;FREQ=MONTHLY;INTERVAL=3;SKIP=BACKWARD":     "20260831 20261130 20270228",
		"GREGORIAN;FREQ=MONTHLY;BYMONTHDAY=1,31;SKIP=FORWARD": "20260131 20260201 20260301 20260331",
		"HEBREW;FREQ=YEARLY":                                  "20140208 20160217 20190213",
		"CHINESE;FREQ=YEARLY;SKIP=BACKWARD":                   "20230322 20240310 20250228",
		"DANGI;FREQ=YEARLY":                                   "20260217 20270207 20280127",
		"ISLAMIC-CIVIL;FREQ=YEARLY":                           "20240311 20250301 20260218",
		"ISLAMIC-UMALQURA;FREQ=YEARLY":                        "20240410 20250330 20260320",
		"PERSIAN;FREQ=YEARLY":                                 "20230321 20240320 20250321",
	} {
		r, err := Parse("RSCALE=" + rule)
		if err != nil {
			t.Fatalf("%s: %v", rule, err)
		}
		want := strings.Fields(dates)
		start, got := mustParseTime(want[0]+"T0900"), []string{want[0]}
		for at := range r.Between(start, start, mustParseTime(want[len(want)-1]+"T0900"), new(Budget(10_000))) {
			got = append(got, at.Format("20060102"))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", rule, got, want)
		}
	}
}

func TestBetween_IncompleteBeyondTable(t *testing.T) {
	r, _ := Parse("RSCALE=CHINESE;FREQ=YEARLY")
	from, budget := mustParseTime("21500101T0000"), Budget(10_000)
	if got := slices.Collect(r.Between(mustParseTime("20200404T0000"), from, from.AddDate(1, 0, 0), &budget)); len(got) > 0 || !budget.IsExhausted() {
		t.Errorf("got %v with a remaining budget of %d", got, budget)
	}
}

func TestParse_ReportsUnsupportedScale(t *testing.T) {
	for _, text := range []string{"FREQ=YEARLY;BYMONTH=5L;RSCALE=X-OTHER", "RSCALE=HEBREW;FREQ=YEARLY;BYWEEKNO=2"} {
		if _, err := Parse(text); !errors.As(err, new(*UnsupportedScaleError)) {
			t.Errorf("%s: got %v", text, err)
		}
	}
}
