package vcard

import (
	"slices"
	"strings"
	"testing"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

func cardWithLines(version, lines string) *contentline.Component {
	return parseComponents("BEGIN:VCARD\nVERSION:" + version + "\nFN:Ann\nN:;Ann;;;\n" + lines + "\nEND:VCARD\n")[0]
}

var conversions = []struct {
	from, to, input, want string
	isReversible          bool
}{
	{"4.0", "3.0", "PHOTO:data:image/png;base64,iVBORw0KGgo=", "PHOTO;ENCODING=b;TYPE=PNG:iVBORw0KGgo=", true},
	{"4.0", "3.0", `PHOTO;VALUE=URL:data:image/png\;base64\,AAAA`, "PHOTO;ENCODING=b;TYPE=PNG:AAAA", false},
	{"4.0", "3.0", "PHOTO:https://a.example/p", "PHOTO;VALUE=uri:https://a.example/p", false},
	{"4.0", "3.0", "BDAY:--0229", "BDAY;X-APPLE-OMIT-YEAR=1604:1604-02-29", true},
	{"4.0", "3.0", "item1.URL:x\nANNIVERSARY:20100601", "item1.URL:x\nitem2.X-ABDATE:2010-06-01\nitem2.X-ABLABEL:_$!<Anniversary>!$_", true},
	{"4.0", "3.0", "KIND:group\nMEMBER:urn:uuid:1", "X-ADDRESSBOOKSERVER-KIND:group\nX-ADDRESSBOOKSERVER-MEMBER:urn:uuid:1", true},
	{"4.0", "3.0", "KIND:org\nGEO:geo:1.5,2\nGENDER:F", "X-ABSHOWAS:COMPANY\nGEO:1.5;2\nGENDER:F", true},
	{"4.0", "3.0", "EMAIL;TYPE=work;PREF=1:a@a.example", "EMAIL;TYPE=work,pref:a@a.example", true},
	{"4.0", "3.0", "TEL;PREF=3:1\nTEL;VALUE=uri;PREF=2;TYPE=\"cell,voice\":tel:+2", "TEL:1\nTEL;TYPE=cell,voice,pref:+2", false},
	{"3.0", "4.0", "PHOTO;ENCODING=b:iVBORw0KGgo=", "PHOTO:data:image/png;base64,iVBORw0KGgo=", false},
	{"2.1", "3.0", "TEL;X-Boat:1", "item1.TEL;TYPE=X-Boat:1\nitem1.X-ABLABEL:Boat", false},
	{"2.1", "3.0", "TEL;X-Häuschen am See:1", "item1.TEL:1\nitem1.X-ABLABEL:Häuschen am See", false},
	{"2.1", "3.0", "TEL;X-CUSTOM(CHARSET=UTF-8,ENCODING=QUOTED-PRINTABLE,=42=C3=\n=BC=72=6F):1", "item1.TEL:1\nitem1.X-ABLABEL:Büro", false},
	{"2.1", "3.0", "X-ANDROID-CUSTOM:vnd.android.cursor.item/nickname;Annie;1;;", "NICKNAME:Annie", false},
	{"2.1", "3.0", "X-ANDROID-CUSTOM:vnd.android.cursor.item/relation;Ben;14;;", "item1.X-ABRELATEDNAMES:Ben\nitem1.X-ABLABEL:_$!<Spouse>!$_", false},
	{"2.1", "3.0", "X-ANDROID-CUSTOM:vnd.android.cursor.item/contact_event;2019-10-19;0;Met;", "item1.X-ABDATE:2019-10-19\nitem1.X-ABLABEL:Met", false},
}

func TestConvert(t *testing.T) {
	for _, c := range conversions {
		input, want := cardWithLines(c.from, c.input), cardWithLines(c.to, c.want)
		if got := Convert(input, c.to); !slices.Equal(got.Props, want.Props) {
			t.Errorf("want %s in:\n%s", c.want, got.Bytes())
		}
		if got := Convert(want, c.from); c.isReversible && !slices.Equal(got.Props, input.Props) {
			t.Errorf("want %s in:\n%s", c.input, got.Bytes())
		}
	}
}

func TestParseCard_Labels(t *testing.T) {
	got := ParseCard(cardWithLines("3.0", "item1.TEL:1\nITEM1.X-ABLabel:Boat\nitem2.TEL:2\nitem2.X-ABLabel:_$!<Mobile>!$_\nTEL;TYPE=X-Hut:3")).Phones
	if want := []ContactMethod{{Value: "1", Label: "Boat"}, {Value: "2", Kind: "mobile"}, {Value: "3", Label: "Hut"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func FuzzConvert(f *testing.F) {
	for _, c := range conversions {
		f.Add(string(cardWithLines(c.from, c.input).Bytes()))
	}
	f.Fuzz(func(t *testing.T, file string) {
		for _, card := range parseComponents(file) {
			for _, version := range []string{"3.0", "4.0"} {
				got := Convert(card, version)
				hasLineBreak := slices.ContainsFunc(got.Props, func(l contentline.Property) bool { return strings.ContainsAny(l.RawParams+l.Value, "\r\n") })
				if hasLineBreak || got.FirstProperty("VERSION").Text() != version {
					t.Errorf("invalid vCard %s: %q", version, got.Bytes())
				}
			}
		}
	})
}
