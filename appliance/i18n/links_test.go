package i18n

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestTranslate_NamesPages(t *testing.T) {
	tr, err := Parse("en", `
		settings-path.nest = “Settings” > “Ada’s nest”
		here = Open {link:nest}, {name}.
		there = Ask {name} to open {path:nest}.
		nested = Wait. {advice}`)
	if err != nil {
		t.Fatal(err)
	}
	const path = "“Settings” > “Ada’s nest”"
	advice := func(tr *Translator) string { return tr.Translate("here", "name", "Ben") }
	for _, tc := range []struct {
		key, name string
		want      string // with the links in square brackets
	}{
		{"here", "Ben", "Open [Ada’s nest], Ben."},
		{"there", "Ben", "Ask Ben to open " + path + "."},
		{"nested", "", "Wait. Open [Ada’s nest], Ben."},
		{"here", "{link:nest}", "Open [Ada’s nest], {link:nest}."},
		{"here", path, "Open [Ada’s nest], " + path + "."},
	} {
		marked := tr.WithLinks().Translate(tc.key, "name", tc.name, "advice", advice)
		got := ReplaceLinks(marked, func(page string) string { return "[" + tr.LinkLabel(page) + "]" })
		if got != tc.want {
			t.Errorf("%s for %q with links = %q, want %q", tc.key, tc.name, got, tc.want)
		}
		wantPlain := strings.ReplaceAll(tc.want, "[Ada’s nest]", path)
		if got := tr.Translate(tc.key, "name", tc.name, "advice", advice); got != wantPlain {
			t.Errorf("%s for %q = %q, want %q", tc.key, tc.name, got, wantPlain)
		}
		if got := tr.WithoutLinks(marked); got != wantPlain {
			t.Errorf("%s for %q without links = %q, want %q", tc.key, tc.name, got, wantPlain)
		}
	}
}

func TestMessages_NameTheSameKnownPagesInAllLanguages(t *testing.T) {
	anyReference := regexp.MustCompile(`\{\w+:[^}]*\}`)
	references := func(text string) []string {
		return slices.Sorted(slices.Values(anyReference.FindAllString(text, -1)))
	}
	for _, tr := range Languages() {
		for key, text := range tr.messages() {
			if got, want := references(text), references(English().messages()[key]); !slices.Equal(got, want) {
				t.Errorf("%s, %s names the pages %q, but the English message names %q", tr.lang, key, got, want)
			}
			for _, reference := range references(text) {
				m := pageReference.FindStringSubmatch(reference)
				if m == nil || tr.messages()["settings-path."+m[2]] == "" {
					t.Errorf("%s, %s: %s names no page of settings-paths.txt", tr.lang, key, reference)
				}
			}
		}
	}
}

func TestMessages_DoNotSpellOutSettingsPaths(t *testing.T) {
	// These messages lead through the settings of the Nextcloud app.
	aboutOtherApps := []string{"connect.phone.originals", "devices.iphone.originals", "devices.jpeg.where"}
	for _, tr := range Languages() {
		title := regexp.QuoteMeta(tr.Translate("settings.title"))
		steps := []string{title}
		for _, section := range []string{"account", "devices", "circle", "box", "backups"} {
			steps = append(steps, regexp.QuoteMeta(tr.Translate("settings."+section)))
		}
		spelledOut := regexp.MustCompile(`[“„]` + title + `[”“]|(` + strings.Join(steps, "|") + `)[”“]? [>→›] `)
		for key, text := range tr.messages() {
			if strings.HasPrefix(key, "settings-path.") || slices.Contains(aboutOtherApps, key) {
				continue
			}
			if spelledOut.MatchString(text) {
				t.Errorf("%s, %s spells out a path through Settings; write {link:NAME} or {path:NAME} from settings-paths.txt", tr.lang, key)
			}
		}
	}
}
