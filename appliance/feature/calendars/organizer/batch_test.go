//go:build long

package organizer

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"redhen/appliance/feature/calendars/organizer/ical"
)

// serializeEntries serializes each event, with its exceptions and time zones, and each contact.
func serializeEntries(o *Organizer, e exportBatch) (all []string) {
	for _, p := range ical.SplitByEvent(e.calendars, &o.timeZoneCache) {
		if p.Err == nil {
			all = append(all, string(p.Calendar.Bytes()))
		}
	}
	for _, c := range e.cards {
		all = append(all, string(c.Bytes()))
	}
	return all
}

// readEntriesInBatches reads a file in batches, as an import does.
func readEntriesInBatches(t *testing.T, o *Organizer, file []byte) (all []string, batches int, _ error) {
	spooled, err := o.spoolToDisk(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	defer spooled.Close()
	for e, err := range o.readBatches(t.Context(), spooled) {
		if err != nil {
			return nil, 0, err
		}
		all, batches = append(all, serializeEntries(o, e)...), batches+1
	}
	slices.Sort(all)
	return all, batches, nil
}

// largeExport returns an export in which the exceptions come long after their events, and the time
// zone comes after both.
func largeExport() string {
	var events, exceptions strings.Builder
	for i := range 1500 {
		fmt.Fprintf(&events, "BEGIN:VEVENT\r\nUID:%d\r\nDTSTART;TZID=Own:20260301T100000\r\nRRULE:FREQ=DAILY\r\nSUMMARY:Grüße aus Köln\r\nDESCRIPTION:%s\r\nEND:VEVENT\r\n",
			i, strings.Repeat("many words\r\n ", 100))
		fmt.Fprintf(&exceptions, "BEGIN:VEVENT\r\nUID:%d\r\nRECURRENCE-ID;TZID=Own:20260302T100000\r\nDTSTART;TZID=Own:20260302T120000\r\nEND:VEVENT\r\n", i)
	}
	return "BEGIN:VCALENDAR\r\nVERSION:2.0\r\n" + events.String() + exceptions.String() +
		"BEGIN:VTIMEZONE\r\nTZID:Own\r\nBEGIN:STANDARD\r\nDTSTART:19700101T000000\r\nTZOFFSETFROM:+0300\r\nTZOFFSETTO:+0300\r\nEND:STANDARD\r\nEND:VTIMEZONE\r\nEND:VCALENDAR\r\n" +
		"BEGIN:VCARD\r\nVERSION:3.0\r\nFN:Jörg\r\nEND:VCARD\r\n"
}

func TestBatches_MatchTheWholeFile(t *testing.T) {
	o, text := New(), largeExport()
	whole, err := parseExport([]byte(text))
	want := slices.Sorted(slices.Values(serializeEntries(o, whole)))
	if err != nil || len(want) != 1501 {
		t.Fatalf("%d entries, %v", len(want), err)
	}
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text) // both encodings can represent the text
	windows, _ := charmap.Windows1252.NewEncoder().String(text)
	for name, file := range map[string]string{
		"clean": text, "BOM": "\ufeff" + text, "LF": strings.ReplaceAll(text, "\r", ""), "CR": strings.ReplaceAll(text, "\n", ""),
		"UTF-16": utf16, "Windows-1252": windows, "joined": strings.Replace(text, "END:VCALENDAR\r\n", "END:VCALENDAR", 1),
	} {
		if got, batches, err := readEntriesInBatches(t, o, []byte(file)); err != nil || batches < 2 || !slices.Equal(got, want) {
			t.Errorf("%s: %d entries in %d batches differ from the %d of the whole file: %v", name, len(got), batches, len(want), err)
		}
	}
}

func FuzzBatches(f *testing.F) {
	f.Add("BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:1\nDTSTART:20260101\nEND:VEVENT\nEND:VCALENDARBEGIN:VCARD\nAGENT:\nBEGIN:VCARD\n")
	f.Add("\xff\xfeB\x00E\x00")
	padding := strings.Repeat(" ", targetBatchBytes) + "\nBEGIN:VCARD\nFN:last\nEND:VCARD\n"
	f.Fuzz(func(t *testing.T, text string) {
		_, _, err := readEntriesInBatches(t, New(), []byte(text+padding))
		if _, named := errors.AsType[RejectReason](err); err != nil && !named {
			t.Errorf("an error that names no cause: %v", err)
		}
	})
}
