package vcard

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/calendars/organizer/contentline"
)

var editTime = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// The lines of these cards are separated by "|".
const (
	appleCard = "VERSION:3.0|N:Example;Zoe;Ann,May;Dr.;|FN:Dr. Zoe Example|ORG:Mill;Kitchen|item1.EMAIL;type=INTERNET;type=pref:zoe@example.com|" +
		"item1.X-ABLabel:Choir|TEL;type=IPHONE;type=CELL;type=VOICE;type=pref:111|item2.TEL:222|item2.X-ABLabel:Boat|" +
		`item3.ADR;type=WORK:Box 5;Rear;1 Mill Lane\nFloor 2;Exampleton;;EX1;UK|item3.X-ABADR:gb|BDAY;X-APPLE-OMIT-YEAR=1604:1604-02-29|` +
		"PHOTO;ENCODING=b;TYPE=JPEG:/9j/4AAQ|CATEGORIES:a,b|item4.X-ABDATE:2001-01-01|item4.X-ABLabel:_$!<Anniversary>!$_"
	version4Card = `VERSION:4.0|FN;LANGUAGE=en:Ben Test|TEL;VALUE=uri;PREF=1;TYPE="voice,home":tel:+1-555|ADR;LABEL="Old";GEO="geo:1,2":;;Old;;;;|` +
		"BDAY;VALUE=text:circa 1800|NOTE;LANGUAGE=de:a|NOTE:b"
	labelledCard = "VERSION:3.0|FN:A|ADR;TYPE=HOME:;;A;;;;|ADR;TYPE=HOME:;;B;;;;|ADR;TYPE=WORK,PREF:;;C;;;;|g.ADR:;;D;;;;|" +
		"LABEL;TYPE=HOME:A|LABEL;TYPE=home:B|LABEL;TYPE=WORK:C|g.LABEL:D|g.X-ABADR:gb"
)

func parseEditedCard(lines string) *contentline.Component {
	parts, _ := contentline.Parse([]byte(strings.ReplaceAll("BEGIN:VCARD|"+lines+"|END:VCARD", "|", "\r\n")), 10_000)
	return parts[0]
}

// changedLines returns the lines that an edit has removed, with "-", and added, with "+". It omits REV.
func changedLines(before, after string) string {
	unfold := func(file string) []string { return strings.Split(strings.ReplaceAll(file, "\r\n ", ""), "\r\n") }
	var changes []string
	for _, line := range unfold(before) {
		if !slices.Contains(unfold(after), line) {
			changes = append(changes, "-"+line)
		}
	}
	for _, line := range unfold(after) {
		if !slices.Contains(unfold(before), line) && !strings.HasPrefix(line, "REV:") {
			changes = append(changes, "+"+line)
		}
	}
	return strings.Join(changes, "|")
}

func entry(kind, value string) Entry { return Entry{Kind: kind, Parts: [5]string{value}} }

func TestUpdate_RewritesOnlyWhatDiffers(t *testing.T) {
	for _, c := range []struct {
		name, card string
		change     func(*Fields)
		want       string
	}{
		{"nothing", appleCard, func(*Fields) {}, ""},
		{"nothing in 4.0", version4Card, func(*Fields) {}, ""},
		{"family name", appleCard, func(f *Fields) { f.FamilyName = "O;Neil" },
			`-N:Example;Zoe;Ann,May;Dr.;|-FN:Dr. Zoe Example|+N:O\;Neil;Zoe;Ann,May;Dr.;|+FN:Dr. Zoe O\;Neil`},
		{"names in another order", "VERSION:3.0|N:Li;Wei;;;|FN:Li Wei", func(f *Fields) { f.GivenName = "Na" },
			"-N:Li;Wei;;;|-FN:Li Wei|+N:Li;Na;;;|+FN:Li Na"},
		{"name without N", version4Card, func(f *Fields) { f.GivenName, f.FamilyName = "Ben", "Best" },
			"-FN;LANGUAGE=en:Ben Test|+FN;LANGUAGE=en:Ben Best|+N:Best;Ben;;;"},
		{"company of a person", appleCard, func(f *Fields) { f.Company = "Bakery" }, "-ORG:Mill;Kitchen|+ORG:Bakery;Kitchen"},
		{"company alone", "VERSION:3.0|N:;;;;|FN:Taxi|ORG:Taxi;", func(f *Fields) { f.Company = "Cab" }, "-FN:Taxi|-ORG:Taxi;|+FN:Cab|+ORG:Cab;"},
		{"labelled number", appleCard, func(f *Fields) { f.Lists[Phones][1].Parts[0] = "333" }, "-item2.TEL:222|+item2.TEL:333"},
		{"removed number", appleCard, func(f *Fields) { f.Lists[Phones][1] = Entry{} }, "-item2.TEL:222|-item2.X-ABLabel:Boat"},
		{"new label", appleCard, func(f *Fields) { f.Lists[Emails][0] = entry("work", "zoe@example.com") },
			"-item1.EMAIL;type=INTERNET;type=pref:zoe@example.com|-item1.X-ABLabel:Choir|+item1.EMAIL;TYPE=INTERNET,pref,work:zoe@example.com"},
		{"added number", appleCard, func(f *Fields) { f.Lists[Phones] = append(f.Lists[Phones], entry("mobile", "4")) }, "+TEL;TYPE=cell:4"},
		{"URI", version4Card, func(f *Fields) { f.Lists[Phones][0].Parts[0] = "030 1" },
			`-TEL;VALUE=uri;PREF=1;TYPE="voice,home":tel:+1-555|+TEL;PREF=1;TYPE="voice,home":030 1`},
		{"town", appleCard, func(f *Fields) { f.Lists[Addresses][0].Parts[1] = "Bath" },
			`-item3.ADR;type=WORK:Box 5;Rear;1 Mill Lane\nFloor 2;Exampleton;;EX1;UK|+item3.ADR;type=WORK:Box 5;Rear;1 Mill Lane\nFloor 2;Bath;;EX1;UK`},
		{"formatted address", version4Card, func(f *Fields) { f.Lists[Addresses][0].Parts[0] = "New" },
			`-ADR;LABEL="Old";GEO="geo:1,2":;;Old;;;;|+ADR;GEO="geo:1,2":;;New;;;;`},
		{"address with a LABEL", labelledCard, func(f *Fields) { f.Lists[Addresses][1].Parts[0] = "New" },
			"-ADR;TYPE=HOME:;;B;;;;|-LABEL;TYPE=home:B|+ADR;TYPE=HOME:;;New;;;;"},
		{"removed address with a LABEL", labelledCard, func(f *Fields) { f.Lists[Addresses][2] = Entry{} }, "-ADR;TYPE=WORK,PREF:;;C;;;;|-LABEL;TYPE=WORK:C"},
		{"removed address with a LABEL in its group", labelledCard, func(f *Fields) { f.Lists[Addresses][3] = Entry{} }, "-g.ADR:;;D;;;;|-g.LABEL:D|-g.X-ABADR:gb"},
		{"new kind of an address with a LABEL", labelledCard, func(f *Fields) { f.Lists[Addresses][0].Kind = "work" },
			"-ADR;TYPE=HOME:;;A;;;;|-LABEL;TYPE=HOME:A|+ADR;TYPE=work:;;A;;;;|+LABEL;TYPE=work:A"},
		{"year of birth", appleCard, func(f *Fields) { f.Birthday.Year = 1980 }, "-BDAY;X-APPLE-OMIT-YEAR=1604:1604-02-29|+BDAY:1980-02-29"},
		{"no year in 3.0", "VERSION:3.0|FN:A", func(f *Fields) { f.Birthday = Birthday{0, 4, 12} }, "+BDAY;X-APPLE-OMIT-YEAR=1604:1604-04-12"},
		{"no year in 4.0", version4Card, func(f *Fields) { f.Birthday = Birthday{0, 4, 12} }, "-BDAY;VALUE=text:circa 1800|+BDAY:--0412"},
		{"first note", version4Card, func(f *Fields) { f.Notes = "x\nEND:VCARD" }, `-NOTE;LANGUAGE=de:a|+NOTE;LANGUAGE=de:x\nEND:VCARD`},
	} {
		card, file := parseEditedCard(c.card), strings.ReplaceAll("BEGIN:VCARD|"+c.card+"|END:VCARD|", "|", "\r\n")
		f := ReadFields(card)
		c.change(&f)
		isChanged := Update(card, f, editTime)
		if got := changedLines(file, string(card.BytesSpelledAs([]byte(file)))); got != c.want || isChanged != (c.want != "") {
			t.Errorf("%s: changed=%v\ngot  %s\nwant %s", c.name, isChanged, got, c.want)
		}
	}
}

func TestUpdate_KeepsTheDisplayName(t *testing.T) {
	for _, c := range []struct{ name, full, given, family, want string }{
		{"Smith;Ben", "Benjamin Smith", "Benjamin", "Smith", "Benjamin Smith"},
		{"Smith;Ben", "Benjamin Smith", "Ben", "Jones", "Benjamin Jones"},
		{"Smith;Jane", "Mum", "Jane", "Jones", "Mum"},
		{"Smith;Jane", "Aunt Jane", "Janet", "Jones", "Aunt Janet"},
		{"Smith;Jane", "SMITH Jane (choir)", "Jane", "Jones", "Jones Jane (choir)"},
		{"Smith;Jane", "Smith, Jane (choir)", "Jane", "", "Jane (choir)"},
		{";Jane", "Jane (choir)", "Jane", "Smith", "Jane Smith (choir)"},
		{";Jane;Mary", "Jane Mary", "Jane", "Smith", "Jane Mary Smith"},
		{"Johnson;John", "Johnson John (work)", "Jack", "Johnson", "Johnson Jack (work)"},
		{"Smith;Zoë", "Zoe\u0308 Smith (work)", "Ann", "Smith", "Ann Smith (work)"},
		{"王;伟", "王伟", "芳", "王", "王芳"},
	} {
		card := parseEditedCard("VERSION:3.0|N:" + c.name + "|FN:" + c.full)
		f := ReadFields(card)
		f.GivenName, f.FamilyName = c.given, c.family
		Update(card, f, editTime)
		if got := card.FirstProperty("FN").Text(); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// The merge takes a fraction of a second. It takes minutes if it searches the list for each entry.
func TestRebase_HandlesVeryManyEntries(t *testing.T) {
	var stored []Entry
	for i := range 100_000 {
		stored = append(stored, entry("", strconv.Itoa(i)))
	}
	done := make(chan []Entry, 2)
	go func() {
		for _, base := range [][]Entry{stored, nil} {
			merged, _ := rebaseEntries(base, stored, append(slices.Clone(stored), entry("", "new")))
			done <- merged
		}
	}()
	for range 2 {
		select {
		case merged := <-done:
			if len(merged) != len(stored)+1 {
				t.Errorf("got %d entries", len(merged))
			}
		case <-time.After(10 * time.Second):
			t.Fatal("the merge has not finished")
		}
	}
}

func TestRebase_MergesEntries(t *testing.T) {
	entries := func(values string) (all []Entry) {
		for _, value := range values {
			all = append(all, entry("", strings.Trim(string(value), "-")))
		}
		return all
	}
	for _, c := range []struct {
		base, mine, theirs, want string
		isConflict               bool
	}{
		{"ab", "ba", "ab", "ba", false},
		{"ab", "ax", "cab", "cax", false},
		{"ab", "-bx", "ba", "b-x", false},
		{"a", "ba", "ba", "ba", false},
		{"ab", "ba", "abc", "bac", false},
		{"ab", "ab", "b", "b", false},
		{"a", "x", "y", "yx", true},
		{"ab", "xb", "b", "bx", true},
		{"a", "-", "y", "y", true},
	} {
		got, isConflict := rebaseEntries(entries(c.base), entries(c.mine), entries(c.theirs))
		if !slices.Equal(got, entries(c.want)) || isConflict != c.isConflict {
			t.Errorf("%+v: got %v, %v", c, got, isConflict)
		}
	}
}

// FuzzUpdate checks that any card reads back with the values that were written to it.
func FuzzUpdate(f *testing.F) {
	f.Add(appleCard, `a;b\`)
	f.Add(version4Card, "x\r\ny")
	f.Add(`VERSION:3.0|N:a\|ADR:;;b\`, "c")
	f.Fuzz(func(t *testing.T, lines, text string) {
		card, text := parseEditedCard(lines), "x"+CleanLine(text)+"x"
		want := ReadFields(card)
		if Update(card, want, editTime) {
			t.Fatal("the card's own values have changed it")
		}
		want.GivenName, want.Company, want.Notes = text, text, text
		for list := range ListCount {
			want.Lists[list] = append(want.Lists[list], entry("work", text))
		}
		Update(card, want, editTime)
		if diff := cmp.Diff(want, ReadFields(card)); diff != "" {
			t.Error(diff)
		}
	})
}
