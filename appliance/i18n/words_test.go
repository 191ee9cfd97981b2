package i18n

import (
	"context"
	"testing"
	"time"
)

func TestSay(t *testing.T) {
	w, err := Parse("en", "# a comment\n\nhens = {n} hens at {house}\nhens.one = one hen at {house}\nplace = {box} at {house}\ngone = {place} is gone\n")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		got, want string
	}{
		{w.Say("hens", "n", 3, "house", "Mill Lane"), "3 hens at Mill Lane"},
		{w.Say("hens", "n", 1, "house", "{n}"), "one hen at {n}"},
		{w.Say("gone", "box", "Mabel", "house", "{box}"), "Mabel at {box} is gone"},
		{w.Say("gone", "box", "Mill Lane", "house", "Mill Lane"), "Mill Lane is gone"},
		{w.Say("gone", "place", "The hen house"), "The hen house is gone"},
		{w.Say("no such key"), "no such key"},
		{English().Wait(time.Second), "one second"},
		{English().Wait(150 * time.Second), "3 minutes"},
	} {
		if c.got != c.want {
			t.Errorf("%q, want %q", c.got, c.want)
		}
	}
}

func TestParseRefuses(t *testing.T) {
	for _, file := range []string{"hens", "a = 1\na = 2", "=", "a=b"} {
		if _, err := Parse("xx", file); err == nil {
			t.Errorf("%q is taken", file)
		}
	}
}

// TestForms: each language has the forms for numbers that its people use, and no other's.
func TestForms(t *testing.T) {
	polish, err := Parse("pl", "hen = {n} kury\nhen.one = {n} kura\nhen.many = {n} kur\negg = {n} x")
	if err != nil {
		t.Fatal(err)
	}
	if polish.rest, err = Parse("en", "egg = {n} eggs\negg.one = one egg\nbox = {n} boxes\nbox.one = one box"); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		key  string
		n    int
		want string
	}{{"hen", 1, "1 kura"}, {"hen", 3, "3 kury"}, {"hen", 5, "5 kur"}, {"hen", 22, "22 kury"}, {"egg", 1, "1 x"}, {"box", 1, "one box"}, {"box", 5, "5 boxes"}} {
		if got := polish.Say(c.key, "n", c.n); got != c.want {
			t.Errorf("%d: %q, want %q", c.n, got, c.want)
		}
	}
}

// TestSpoken: a screen speaks as people do where it stands.
func TestSpoken(t *testing.T) {
	for country, want := range map[string]string{"DE": "de", "AT": "de", "CH": "de", "GB": "en", "JP": "en", "": "en", "??": "en"} {
		if got := Spoken(country).Lang(); got != want {
			t.Errorf("%q: %s, want %s", country, got, want)
		}
	}
}

// TestGerman: numbers, days and lists as people write them there.
func TestGerman(t *testing.T) {
	w := Choose("de-AT", All())
	now := time.Date(2026, 12, 24, 21, 0, 0, 0, time.UTC)
	for _, c := range []struct{ got, want string }{
		{w.Bytes(4_200_000_000), "4,2 GB"},
		{w.When(now.AddDate(0, 0, -2), now), "Dienstag 21:00"},
		{w.When(now.AddDate(0, -9, 0), now), "24. März"},
		{w.LongDate(now), "24. Dezember 2026"},
		{w.List([]string{"Ada", "Ben", "Cleo"}), "Ada, Ben und Cleo"},
		{w.Wait(time.Second), "eine Sekunde"},
		{w.Say("calm.new", "n", 1, "houses", w.Count(2, "house")), "Eine Änderung ist nur in einem Haus. Der Rest ist in 2 Häusern gesichert."},
	} {
		if c.got != c.want {
			t.Errorf("%q, want %q", c.got, c.want)
		}
	}
}

// TestASecondLanguage: what it lacks is said in English, and browsers choose it.
func TestASecondLanguage(t *testing.T) {
	german, err := Parse("de", "undo = Rückgängig")
	if err != nil {
		t.Fatal(err)
	}
	german.rest = English()
	if german.Say("undo") != "Rückgängig" || german.Say("copy") != "Copy" || german.Has("no such key") {
		t.Error("its own words, or the others")
	}
	both := []*Words{English(), german}
	for accept, want := range map[string]string{
		"de-AT,de;q=0.9,en;q=0.8": "de", "en-GB,de": "en", "fr, de;q=0.5": "de", "fr": "en", "": "en", ";,": "en",
	} {
		if got := Choose(accept, both).Lang(); got != want {
			t.Errorf("%q: %s", accept, got)
		}
	}
	if In(With(context.Background(), german)) != german || In(context.Background()) != English() {
		t.Error("the language of a context")
	}
}

func TestBracesInAValueAndAroundOtherNamesStay(t *testing.T) {
	w, err := Parse("en", "a = {x}{y} {other} {{x}} {")
	if got, want := w.Say("a", "x", "", "y", "{x}"), "{x} {other} {} {"; err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
