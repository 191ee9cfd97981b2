package vcard

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

func parseComponents(file string) []*contentline.Component {
	parts, _ := contentline.Parse([]byte(file), 1000)
	return parts
}

func TestNormalize_UpgradesAndroidCard(t *testing.T) {
	file, err := os.ReadFile("../testdata/android.vcf")
	if err != nil {
		t.Fatal(err)
	}
	var got string
	for _, p := range parseComponents(string(file)) {
		Normalize(p)
		got += strings.NewReplacer("\r\n ", "", "\r\n", "\n").Replace(string(p.Bytes()))
	}
	want := `BEGIN:VCARD
VERSION:3.0
N:Müster;Änne;;;
FN:Änne Müster
TEL;TYPE=CELL;TYPE=PREF:+49 151 0000001
item1.TEL:030 000002
item1.X-ABLABEL:Büro
EMAIL;TYPE=HOME:aenne@example.com
ADR;TYPE=HOME:;;Große Straße 1\nHinterhaus;Köln;;50667;
NOTE:Tea\, no milk
PHOTO;ENCODING=b;TYPE=JPEG:/9j/4AAQSkZJRgABAQAAAQABAAD/2wBDAAgGBgcGBQgHBwcJCQgKDBQNDAsLDBkSEw8UHRofHh0aHBwgJC4nICIsIxwcKDcpLDAxNDQ0Hyc5PTgyPC4zNDL/2Q==
BDAY:1980-04-12
END:VCARD
BEGIN:VCARD
VERSION:3.0
TEL;TYPE=WORK:0800 000003
ORG:Example Taxi
FN:Example Taxi
N:;;;;
END:VCARD
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestPrepareImport_SeparatesDistinctCardsWithSameUID(t *testing.T) {
	card := func(name string) string { return "BEGIN:VCARD\nVERSION:3.0\nUID:1\nFN:" + name + "\nEND:VCARD\n" }
	got := PrepareImport(parseComponents(card("Ann") + card("Ben") + card("Ann") + card("Ben")))
	if len(got) != 2 || got[0].FirstProperty("UID").Text() != "1" || got[1].FirstProperty("UID").Text() == "1" {
		t.Errorf("got %d cards: %+v", len(got), got)
	}
}
