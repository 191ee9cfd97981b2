package userinput

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"redhen/appliance/i18n"
)

func german() *i18n.Translator { return i18n.ForCountry("DE") }

// outcome returns the value, or the last part of the refusal's message key.
func outcome(value any, err error) string {
	if refusal, ok := errors.AsType[*i18n.Error](err); ok {
		return path.Ext(refusal.Key)[1:]
	}
	return fmt.Sprint(value)
}

// sizeCases maps a text to its megabytes or its refusal in English and, if that differs, in German.
var sizeCases = map[string]string{
	"500": "500000", "0.5": "500", "1,5": "1500", ".5": "500", "5.": "5000", "+5": "5000", "010": "10000", "0": "0", "1e3": "1e+06",
	"1,000": "1e+06 ambiguous", "1.000": "ambiguous 1e+06", "1,500": "1.5e+06 ambiguous", "1.125": "1125 1.125e+06", "1,024": "1.024e+06 1024",
	"0,500": "500", "0.125": "125", "1000,500": "1.0005e+06", "1,50": "1500", "1.0000": "1000",
	"1 000": "1e+06", "1\u00a0000": "1e+06", "1\u202f000,5": "1.0005e+06", "1’000": "1e+06", "1,000.5": "1.0005e+06", "1.000,5": "1.0005e+06",
	"1,000,000": "1e+09", "1.000.000": "1e+09", "1.000,500": "1.0005e+06",
	"５００": "500000", "１．５　ＴＢ": "1.5e+06", "٥٠٠": "500000", "\u200e 5 \u200f": "5000", "𝟝": "5000",
	"2 TB": "2e+06", "2tb": "2e+06", "2T": "2e+06", "500 MB": "500", "3 gigabytes": "3000", "1 GiB": "1073.741824", "1e-30": "1e-06",
	"": "not-number", "NaN": "not-number", "Inf": "not-number", "0x10": "not-number", "1 5": "not-number", "1,00,000": "not-number",
	"1,000,5": "not-number", "1.5.2": "not-number", ".5.": "not-number", "10²": "not-number", "1½": "not-number", "5-6": "not-number", "1e999999999": "not-number",
	"5 Gbit": "size-unit", "50 %": "size-unit", "-1": "negative", "−1": "negative", "1e10": "too-large", "99999999999999999999": "too-large",
}

func TestSize(t *testing.T) {
	for text, wants := range sizeCases {
		want := strings.Fields(wants + " " + wants)
		for i, tr := range []*i18n.Translator{i18n.English(), german()} {
			if bytes, err := Size(tr, text); outcome(float64(bytes)/1e6, err) != want[i] {
				t.Errorf("%q in %s: %d, %v; want %s", text, tr.Lang(), bytes, err, want[i])
			}
		}
	}
	if _, err := Size(i18n.English(), "1.500 GB"); err == nil || !strings.Contains(err.Error(), "1.5 or 1500") {
		t.Errorf("the refusal does not offer both readings: %v", err)
	}
}

func TestSizeArgument(t *testing.T) {
	for text, want := range map[string]string{
		"1.500": "1500", "1.000": "1000", "250.000 MB": "250", " 1.500\u00a0TB": "1.5e+06", "1,5": "1500", "1,000": "1e+06", "1.000.000": "1e+09",
		"1_000": "1e+06", "0x1p4": "16000", "1e003": "1e+06", "1e-200": "1e-06", "0.000": "0", "-0": "0", "1e9": "1e+12",
		"NaN": "not-number", "+Inf": "not-number", "-1.500": "negative", "1e10": "too-large",
	} {
		if bytes, err := SizeArgument(text); outcome(float64(bytes)/1e6, err) != want {
			t.Errorf("%q: %d, %v; want %s", text, bytes, err, want)
		}
	}
}

func TestSpeed(t *testing.T) {
	for text, want := range map[string]string{
		"2,5": "2500000", "1,000": "1000000000", "500 kbit/s": "500000", "10Mbps": "10000000", "1 Gbit": "1000000000", "2 MB/s": "speed-unit",
	} {
		if got := outcome(Speed(i18n.English(), text)); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestInteger(t *testing.T) {
	for text, want := range map[string]string{
		"010": "10", "08": "8", "1,000": "1000", "-3": "-3", "15.": "15", "５０ ％": "50", "18446744073709551616": "18446744073709551616",
		"1.5": "not-whole", "5 GB": "not-whole", "1.000": "ambiguous", "ten": "not-number",
	} {
		if got := outcome(Integer(i18n.English(), text, "%")); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
	for text, want := range map[string]bool{"1": true, "28": true, "0": false, "29": false, "18446744073709551617": false} {
		if _, ok := IntegerInRange(text, 1, 28); ok != want {
			t.Errorf("%q is within 1 to 28: %t", text, ok)
		}
	}
}

var durationCases = map[string]string{
	"90s": "1m30s", "1h30m": "1h30m0s", "250ms": "250ms", "0": "0s", "1.500h": "1h30m0s", "1,5h": "1h30m0s", "2 H": "2h0m0s", "７d": "168h0m0s",
	"1 week, 2 days": "216h0m0s", "1d12h": "36h0m0s", "1,000 minutes": "16h40m0s", "90\u00a0min": "1h30m0s",
	"": "not-duration", "10": "not-duration", "2 months": "not-duration", "1h 30": "not-duration", "1.000 days": "ambiguous", "1 5h": "not-number",
	"-1h": "negative", "9999999w": "too-large", "1500w 1500w": "too-large",
}

func TestDuration(t *testing.T) {
	for text, want := range durationCases {
		if got := outcome(Duration(text)); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestDateAndTimeOfDay(t *testing.T) {
	check := func(parse func(string) (time.Time, bool), layout string, cases map[string]string) {
		for text, want := range cases {
			if got, ok := parse(text); ok != (want != "") || ok && got.Format(layout) != want {
				t.Errorf("%q: %v, %t; want %q", text, got, ok, want)
			}
		}
	}
	check(Date, time.DateOnly, map[string]string{
		"2026-03-01": "2026-03-01", "1.3.2026": "2026-03-01", "２０２６/３/１": "2026-03-01", "1/3/2026": "", "1.3.26": "", "0026-03-01": "", "2026-02-30": "",
	})
	check(TimeOfDay, "15:04", map[string]string{
		"8:30": "08:30", "08.30": "08:30", "２２：３０": "22:30", "2:30\u202fPM": "14:30", "12am": "00:00", "": "", "6": "", "8.5": "", "25:00": "", "13pm": "",
	})
}

// FuzzParsers checks that every refusal has a message, and that a form reads back what it shows.
func FuzzParsers(f *testing.F) {
	for _, cases := range []map[string]string{sizeCases, durationCases} {
		for text := range cases {
			f.Add(text, int64(len(text))*125_000_000)
		}
	}
	f.Fuzz(func(t *testing.T, text string, stored int64) {
		Date(text)
		TimeOfDay(text)
		SizeArgument(text)
		d, durationErr := Duration(text)
		if released, err := time.ParseDuration(text); d < 0 || err == nil && released >= 0 && (durationErr != nil || d != released) {
			t.Errorf("the duration %q is %v, %v", text, d, durationErr)
		}
		for _, tr := range []*i18n.Translator{i18n.English(), german()} {
			bytes, sizeErr := Size(tr, text)
			bits, speedErr := Speed(tr, text)
			_, integerErr := Integer(tr, text)
			for _, err := range []error{sizeErr, speedErr, integerErr, durationErr} {
				if refusal, ok := errors.AsType[*i18n.Error](err); err != nil && (!ok || !tr.HasMessage(refusal.Key)) {
					t.Errorf("%q: %v", text, err)
				}
			}
			for _, value := range []int64{bytes, bits, max(0, min(stored, maxValue))} {
				size, _ := Size(tr, Format(tr, value, Gigabyte))
				speed, _ := Speed(tr, Format(tr, value, Megabit))
				if size != value || speed != value {
					t.Errorf("%d is read back as %d and %d in %s", value, size, speed, tr.Lang())
				}
			}
		}
	})
}
