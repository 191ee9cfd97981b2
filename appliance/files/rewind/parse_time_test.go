package rewind

import (
	"testing"
	"time"

	"redhen/appliance/i18n/userinput"
)

var parseNow = time.Date(2026, 12, 29, 13, 30, 0, 0, time.FixedZone("CET", 3600)) // a Tuesday

// parseCases maps a text to the local time that it means, or to "" if it is invalid.
var parseCases = map[string]string{
	"0m": "12-29 13:30:00", "2h": "12-29 11:30:00", " 2 H ": "12-29 11:30:00", "1h30m": "12-29 12:00:00", "90\u00a0minutes ago": "12-29 12:00:00",
	"1,5 days": "12-28 01:30:00", "1 week 2d": "12-20 13:30:00", "1,000 minutes": "12-28 20:50:00", "２ｈ": "12-29 11:30:00", "45s": "12-29 13:29:15",
	"yesterday 14:00": "12-28 14:00:00", "Yesterday, 2 PM": "12-28 14:00:00", "yesterday at 9:05": "12-28 09:05:00", "yesterday": "12-28 00:00:00",
	"today 9:00": "12-29 09:00:00", "13:00": "12-29 13:00:00", "14:00": "12-28 14:00:00", "2 pm": "12-28 14:00:00",
	"sun 8am": "12-27 08:00:00", "Tuesday 15:00": "12-22 15:00:00",
	"2026-12-28 14:02": "12-28 14:02:00", "2026-12-28T14:02:07": "12-28 14:02:07", "2026-12-28": "12-28 00:00:00", "28.12.2026 14:02": "12-28 14:02:00",
	"2026-12-28T13:02:00Z": "12-28 14:02:00", "2026-12-28 08:02:00.5-05:00": "12-28 14:02:00",
	"": "", "2": "", "ago": "", "-2h": "", "2 months": "", "1.000 minutes": "", "yesterday 25:00": "", "2026-02-30": "", "12/11/2026": "",
}

func TestParseTime(t *testing.T) {
	for text, want := range parseCases {
		got, err := ParseTime(text, parseNow)
		if (err != nil) != (want == "") || err == nil && got.In(parseNow.Location()).Format(time.DateTime) != "2026-"+want {
			t.Errorf("ParseTime(%q) = %v, %v; want %q", text, got, err, want)
		}
	}
}

func FuzzParseTime(f *testing.F) {
	for text := range parseCases {
		f.Add(text)
	}
	f.Add("9999999w 9999999w")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := ParseTime(text, parseNow)
		if age, _ := userinput.Duration(text); age > 0 && (err != nil || got.After(parseNow)) {
			t.Errorf("the age %q gives %v, %v", text, got, err)
		}
	})
}
