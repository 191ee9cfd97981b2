package i18n

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	placeholderPattern  = regexp.MustCompile(`\{[a-z-]+\}`)
	quotedTextPattern   = regexp.MustCompile(`“([^”]+)”`)
	pluralSuffixPattern = regexp.MustCompile(`\.(zero|one|two|few|many)$`)
	bannedWordsPattern  = regexp.MustCompile(`(?m)^# Never: (.+)$`)
)

// TestLanguages_HaveSameKeysAndPlaceholders: all files have the same texts, each with what is filled in
// there. Only of how many forms a number has is each language its own judge.
func TestLanguages_HaveSameKeysAndPlaceholders(t *testing.T) {
	english := English()
	for _, tr := range Languages() {
		for key, text := range english.messages {
			translated, ok := tr.messages[key]
			switch isPluralForm := pluralSuffixPattern.MatchString(key) && english.messages[pluralSuffixPattern.ReplaceAllString(key, "")] != ""; {
			case !ok && !isPluralForm:
				t.Errorf("%s lacks: %s = %s", tr.lang, key, text)
			case ok && !isPluralForm && !slices.Equal(placeholdersIn(translated), placeholdersIn(text)):
				t.Errorf("%s, %s: %q are filled in, not %q", tr.lang, key, placeholdersIn(translated), placeholdersIn(text))
			}
		}
		for key, text := range tr.messages {
			baseText, ok := english.messages[pluralSuffixPattern.ReplaceAllString(key, "")]
			if _, same := english.messages[key]; !ok && !same {
				t.Errorf("%s, %s: nobody says this", tr.lang, key)
			}
			for _, name := range placeholdersIn(text) {
				if !strings.Contains(baseText+english.messages[key], name) {
					t.Errorf("%s, %s: nobody fills in %s", tr.lang, key, name)
				}
			}
		}
	}
}

// placeholdersIn are the different {names} of a text.
func placeholdersIn(text string) []string {
	return slices.Compact(slices.Sorted(slices.Values(placeholderPattern.FindAllString(text, -1))))
}

// TestLanguages_QuoteActualButtonLabels: where a sentence names a page or a button, it has the name that
// is read there, in each language.
func TestLanguages_QuoteActualButtonLabels(t *testing.T) {
	keys := map[string][]string{} // by English text
	for key, text := range English().messages {
		keys[text] = append(keys[text], key)
	}
	named := 0
	for key, text := range English().messages {
		for _, m := range quotedTextPattern.FindAllStringSubmatch(text, -1) {
			for _, tr := range Languages() {
				if tr.messages[key] == "" || keys[m[1]] == nil {
					continue
				}
				named++
				if !slices.ContainsFunc(keys[m[1]], func(button string) bool { return strings.Contains(tr.messages[key], tr.messages[button]) }) {
					t.Errorf("%s, %s: “%s” is %q there", tr.lang, key, m[1], tr.messages[keys[m[1]][0]])
				}
			}
		}
	}
	if named < 50 {
		t.Errorf("only %d names of buttons found: the search is broken", named)
	}
}

// TestLanguages_AvoidBannedWords: each language lists, after "# Never:", the words that people need not know.
func TestLanguages_AvoidBannedWords(t *testing.T) {
	for _, tr := range Languages() {
		list := bannedWordsPattern.FindStringSubmatch(readMessageFiles(tr.lang))
		if list == nil {
			t.Errorf("%s does not say which words it never has: # Never: WORD, WORD", tr.lang)
			continue
		}
		// A word, also with an ending; what only begins alike is another: term, terminal.
		bad := regexp.MustCompile(`(?i)(^|\PL)(` + strings.ReplaceAll(list[1], ", ", "|") + `)(e?s|e?n|ern|er)?($|\PL)`)
		for _, key := range slices.Sorted(maps.Keys(tr.messages)) {
			if m := bad.FindString(placeholderPattern.ReplaceAllString(tr.messages[key], "")); m != "" {
				t.Errorf("%s, %s says %q", tr.lang, key, m)
			}
		}
	}
}
