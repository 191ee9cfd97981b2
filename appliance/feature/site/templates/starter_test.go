package templates

import (
	"errors"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/BurntSushi/toml"

	"redhen/appliance/i18n"
)

// Rule: in every language a starter has a first page, no hole that is left, and asks nobody else for anything.
func TestEveryStarterIsFilledIn(t *testing.T) {
	const title = `"Zoë" <script>\ & Co`
	wrong := regexp.MustCompile(`\{\{\w+\}\}|Zoë" <script>|(src="|url\(|@import |\]\()"?(https?:)?//`)
	for _, s := range All() {
		for _, w := range i18n.All() {
			files, err := Files(s.ID, title, w)
			if err != nil || !w.Has(s.Title) || !w.Has(s.About) {
				t.Fatalf("%s, %s: %v, or it has no words", s.ID, w.Lang(), err)
			}
			if first, _ := fs.Glob(files, "index.*"); len(first) != 1 {
				t.Errorf("%s, %s: first pages %q", s.ID, w.Lang(), first)
			}
			fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, _ error) error {
				b, _ := fs.ReadFile(files, name) // a folder has no text
				if path.Ext(name) == ".toml" {
					var manifest struct{ Name string }
					if err := toml.Unmarshal(b, &manifest); err != nil || manifest.Name != title {
						t.Errorf("%s/%s names %q, %v", s.ID, name, manifest.Name, err)
					}
				} else if found := wrong.FindString(name + string(b)); found != "" || i18n.Named(strings.Split(name, "/")[0]) != nil {
					t.Errorf("%s, %s: %s has %q", s.ID, w.Lang(), name, found)
				}
				return nil
			})
		}
	}
	if found := wrong.FindString(Style()); found != "" {
		t.Errorf("the style has %q", found)
	}
}

func TestOnlyStartersHaveFiles(t *testing.T) {
	for _, id := range []string{"", ".", "page/en", "style.css"} {
		if _, err := Files(id, "Eggs", nil); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%q: %v", id, err)
		}
	}
}
