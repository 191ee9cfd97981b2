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

// TestRenderFiles_FillsEveryStarter checks that in every language each starter has an index page,
// has no unfilled placeholder, and loads nothing from other hosts.
func TestRenderFiles_FillsEveryStarter(t *testing.T) {
	const title = `"Zoë" <script>\ & Co`
	forbidden := regexp.MustCompile(`\{\{\w+\}\}|Zoë" <script>|(src="|url\(|@import |\]\()"?(https?:)?//`)
	for _, s := range Starters() {
		for _, w := range i18n.Languages() {
			files, err := RenderFiles(s.ID, title, w)
			if err != nil || !w.HasMessage(s.TitleKey) || !w.HasMessage(s.DescriptionKey) {
				t.Fatalf("%s, %s: %v, or it has no words", s.ID, w.Lang(), err)
			}
			if indexPages, _ := fs.Glob(files, "index.*"); len(indexPages) != 1 {
				t.Errorf("%s, %s: first pages %q", s.ID, w.Lang(), indexPages)
			}
			fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, _ error) error {
				b, _ := fs.ReadFile(files, name) // reading a folder fails and leaves b empty
				if path.Ext(name) == ".toml" {
					var manifest struct{ Name string }
					if err := toml.Unmarshal(b, &manifest); err != nil || manifest.Name != title {
						t.Errorf("%s/%s names %q, %v", s.ID, name, manifest.Name, err)
					}
				} else if found := forbidden.FindString(name + string(b)); found != "" || i18n.ForLanguage(strings.Split(name, "/")[0]) != nil {
					t.Errorf("%s, %s: %s has %q", s.ID, w.Lang(), name, found)
				}
				return nil
			})
		}
	}
	if found := forbidden.FindString(DefaultStylesheet()); found != "" {
		t.Errorf("the style has %q", found)
	}
}

func TestRenderFiles_RejectsUnknownID(t *testing.T) {
	for _, id := range []string{"", ".", "page/en", "style.css"} {
		if _, err := RenderFiles(id, "Eggs", nil); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%q: %v", id, err)
		}
	}
}
