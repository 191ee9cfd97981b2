package i18n

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	holes  = regexp.MustCompile(`\{[a-z-]+\}`)
	quoted = regexp.MustCompile(`“([^”]+)”`)
	forms  = regexp.MustCompile(`\.(zero|one|two|few|many)$`)
	never  = regexp.MustCompile(`(?m)^# Never: (.+)$`)
)

// TestLanguagesSayEverything: all files have the same texts, each with what is filled in
// there. Only of how many forms a number has is each language its own judge.
func TestLanguagesSayEverything(t *testing.T) {
	english := English()
	for _, w := range All() {
		for key, text := range english.texts {
			own, ok := w.texts[key]
			switch counted := forms.MatchString(key) && english.texts[forms.ReplaceAllString(key, "")] != ""; {
			case !ok && !counted:
				t.Errorf("%s lacks: %s = %s", w.lang, key, text)
			case ok && !counted && !slices.Equal(filledIn(own), filledIn(text)):
				t.Errorf("%s, %s: %q are filled in, not %q", w.lang, key, filledIn(own), filledIn(text))
			}
		}
		for key, text := range w.texts {
			like, ok := english.texts[forms.ReplaceAllString(key, "")]
			if _, same := english.texts[key]; !ok && !same {
				t.Errorf("%s, %s: nobody says this", w.lang, key)
			}
			for _, name := range filledIn(text) {
				if !strings.Contains(like+english.texts[key], name) {
					t.Errorf("%s, %s: nobody fills in %s", w.lang, key, name)
				}
			}
		}
	}
}

// filledIn are the different {names} of a text.
func filledIn(text string) []string {
	return slices.Compact(slices.Sorted(slices.Values(holes.FindAllString(text, -1))))
}

// TestLanguagesNameTheButtons: where a sentence names a page or a button, it has the name that
// is read there, in each language.
func TestLanguagesNameTheButtons(t *testing.T) {
	keys := map[string][]string{} // by English text
	for key, text := range English().texts {
		keys[text] = append(keys[text], key)
	}
	named := 0
	for key, text := range English().texts {
		for _, m := range quoted.FindAllStringSubmatch(text, -1) {
			for _, w := range All() {
				if w.texts[key] == "" || keys[m[1]] == nil {
					continue
				}
				named++
				if !slices.ContainsFunc(keys[m[1]], func(button string) bool { return strings.Contains(w.texts[key], w.texts[button]) }) {
					t.Errorf("%s, %s: “%s” is %q there", w.lang, key, m[1], w.texts[keys[m[1]][0]])
				}
			}
		}
	}
	if named < 50 {
		t.Errorf("only %d names of buttons found: the search is broken", named)
	}
}

// TestLanguagesHaveNoneOfOurWords: each language lists, after "# Never:", the words that people need not know.
func TestLanguagesHaveNoneOfOurWords(t *testing.T) {
	for _, w := range All() {
		list := never.FindStringSubmatch(lines(w.lang))
		if list == nil {
			t.Errorf("%s does not say which words it never has: # Never: WORD, WORD", w.lang)
			continue
		}
		// A word, also with an ending; what only begins alike is another: term, terminal.
		bad := regexp.MustCompile(`(?i)(^|\PL)(` + strings.ReplaceAll(list[1], ", ", "|") + `)(e?s|e?n|ern|er)?($|\PL)`)
		for _, key := range slices.Sorted(maps.Keys(w.texts)) {
			if m := bad.FindString(holes.ReplaceAllString(w.texts[key], "")); m != "" {
				t.Errorf("%s, %s says %q", w.lang, key, m)
			}
		}
	}
}
