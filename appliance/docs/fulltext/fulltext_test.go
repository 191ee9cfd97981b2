package fulltext

import (
	"math"
	"strings"
	"testing"
)

// newTestIndex indexes sections of the form "heading: text", each on a page of its own.
func newTestIndex(language string, texts ...string) *Index {
	var sections []Section
	for _, s := range texts {
		heading, text, _ := strings.Cut(s, ": ")
		sections = append(sections, Section{Page: s, Heading: heading, Text: text, Weight: 1})
	}
	return NewIndex(NewLanguage(language), sections)
}

func TestSearch_MatchesOtherFormsOfAWord(t *testing.T) {
	for _, c := range []struct {
		name, language, query, text string
		wantMatch                   bool
	}{
		{"some of the words", "en", "Where is the purple button?", "Press the button.", true},
		{"only filler words", "en", "How do I do it?", "How do I press it?", false},
		{"stem", "en", "PRINTING", "It prints sheets.", true},
		{"possessive", "en", "keeper’s", "Ask a keeper.", true},
		{"contraction", "en", "won't", "It does not.", true},
		{"hyphen in the text", "en", "wifi", "Join the Wi-Fi.", true},
		{"hyphen in the query", "en", "wi-fi", "Set wifi here.", true},
		{"hyphen outside the vocabulary", "en", "readonly", "It is read-only.", true},
		{"synonym", "en", "burglar", "It was stolen.", true},
		{"synonym of a phrase", "en", "trash", "Open Recently deleted.", true},
		{"related term", "en", "android", "Take a phone.", true},
		{"related term in reverse", "en", "phone", "Take an Android.", false},
		{"phrasal verb", "en", "signing in", "The login page.", true},
		{"part of a phrasal verb", "en", "log", "Then log in.", false},
		{"separate particle", "en", "back them all up", "Start a backup.", true},
		{"unfinished word", "en", "encr", "It is encrypted.", true},
		{"known word as a prefix", "en", "host", "A hostile peer.", false},
		{"end of a word", "en", "eports", "It reports.", false},
		{"missing letter", "en", "pasword", "A password.", true},
		{"extra letter", "en", "passsword", "A password.", true},
		{"wrong letter", "en", "calender", "A calendar.", true},
		{"swapped letters", "en", "passwrod", "A password.", true},
		{"two mistakes", "en", "paswrod", "A password.", false},
		{"German participle", "de", "gedruckt", "Du kannst es drucken.", true},
		{"German plural", "de", "Logos", "Ein Logo.", true},
		{"German synonym", "de", "Bilder", "Ein Foto.", true},
		{"German particle", "de", "Wie lade ich ein Ding hoch?", "Der Upload.", true},
		{"compound in the query", "de", "Urlaubsfotos", "Ein Foto.", true},
		{"compound in the text", "de", "Foto", "Deine Handyfotos.", true},
		{"language without rules", "fr", "Boîte", "Une boîte.", true},
	} {
		results := newTestIndex(c.language, "Heading: "+c.text).Search(c.query)
		if (len(results) > 0) != c.wantMatch {
			t.Errorf("%s: %q has %d results in %q", c.name, c.query, len(results), c.text)
		}
	}
}

func TestSearch_RanksTheBetterSectionFirst(t *testing.T) {
	gap := strings.Repeat("pear ", passageWords)
	for _, c := range []struct{ name, query, worse, better string }{
		{"more terms", "plum cherry", "A1: plum pear", "A2: plum cherry"},
		{"rare term", "apple cherry", "A1: apple", "A2: cherry"},
		{"heading", "plum", "Pear: plum plum", "Plum: pear pear"},
		{"heading without other words", "plum", "Plum and cherry: pear", "Plum: pear"},
		{"typed word before synonym", "picture", "A1: photo", "A2: picture"},
		{"close terms", "plum cherry", "A1: " + gap + "plum " + gap + "cherry", "A2: " + gap + "plum cherry " + gap},
		{"early term", "plum", "A1: " + gap + "plum", "A2: plum " + gap},
		{"short text", "plum", "A1: plum " + gap, "A2: plum"},
	} {
		results := newTestIndex("en", c.worse, c.better, "A3: apple pear", "A4: apple pear").Search(c.query)
		if len(results) < 2 || results[0].Section != 1 {
			t.Errorf("%s: got %+v, want section 1 first", c.name, results)
		}
	}
}

func TestSearch_UsesWhatSurroundsASection(t *testing.T) {
	plain := Section{Page: "a", Text: "plum", Weight: 1}
	for name, better := range map[string]Section{
		"weight":      {Page: "b", Text: "plum", Weight: 2},
		"context":     {Page: "b", Text: "plum", Weight: 1, Context: "Cherry"},
		"link labels": {Page: "b", Text: "plum", Weight: 1, LinkLabels: "cherry"},
	} {
		results := NewIndex(NewLanguage("en"), []Section{plain, better}).Search("plum cherry")
		if len(results) != 2 || results[0].Section != 1 {
			t.Errorf("%s: got %+v, want section 1 first", name, results)
		}
	}
}

func TestSearch_SpreadsEqualResultsOverPages(t *testing.T) {
	a := Section{Page: "a", Text: "plum", Weight: 1}
	b := Section{Page: "b", Text: "plum", Weight: 1}
	results := NewIndex(NewLanguage("en"), []Section{a, a, b}).Search("plum")
	if len(results) != 3 || results[1].Section != 2 {
		t.Errorf("got %+v, want the section of page b second", results)
	}
}

func TestExcerpt_ShowsThePassageWithMostTerms(t *testing.T) {
	gap := strings.Repeat("pear ", 2*excerptWords)
	results := newTestIndex("en", "Fruit: plum "+gap+"Plums, and cherries! "+gap).Search("cherry plum")
	got := results[0].Excerpt()
	if !strings.HasPrefix(got, "… pear") || !strings.Contains(got, "Plums, and cherries!") || !strings.HasSuffix(got, "pear …") {
		t.Errorf("got the excerpt %q", got)
	}
}

func TestTranslate_ReplacesKnownTermsAndKeepsOthers(t *testing.T) {
	got := newTestIndex("de").Translate("Wie richte ich die Festplatten für restic ein?")
	if want := "install disk restic"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzSearch(f *testing.F) {
	for _, seed := range []string{"", "'", "'s n't", "wi-fi up up", "Straßenfotos hoch", "İ\xff ge", strings.Repeat("ä", maxQueryBytes)} {
		f.Add(seed, seed)
	}
	languages := []*Language{NewLanguage("en"), NewLanguage("de")}
	f.Fuzz(func(t *testing.T, query, text string) {
		for _, language := range languages {
			x := NewIndex(language, []Section{{Heading: text, Text: text, Weight: 1}})
			x.Translate(query)
			for _, r := range x.Search(query) {
				r.Excerpt()
				if math.IsNaN(r.Score) || r.Score <= 0 {
					t.Errorf("%q in %q has the score %v", query, text, r.Score)
				}
			}
		}
	})
}
