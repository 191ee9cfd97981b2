package markdown

import (
	"strings"
	"testing"

	"redhen/appliance/i18n"
)

var draftSources = []string{
	"---\ndraft: true\n---\n", "\ufeff\n--- \nDraft : 'Yes' # later\n...\n", "---\npublished: false\n---\n", "---\npublish: no\n---\n",
	"+++\ndraft=true\n[params]\ndraft = false\n+++\n", "{\n  \"title\": \"A\",\n  \"draft\": true\n}\n", `{"tags":["a"],"draft":true}` + "\n",
	"{\n  \"draft\": true,\n}\n", "---json\n{\n  \"draft\": true\n}\n---\n", ";;;\n\"published\": false\n;;;\n", "---\n{title: A, draft: true}\n---\n",
	"—\nEntwurf: ja\n—\n", "---\nstatus: draft\n---\n", "Title: A\nStatus: draft\n\n", "---\ntitle: never closed\ndraft: true\n\n",
	"---\ntitle: A\n draft: true\n---\n", "---\ntags:\n" + strings.Repeat("  - a\n", 900) + "\"draft\": true\n---\n",
}

func TestIsDraft_RecognizesMarksAndSurvivesEditing(t *testing.T) {
	for _, source := range draftSources {
		p := NewEditor().Open(source+"Text", "a.md")
		f := p.Fields
		f.Title, f.Colour = "New", "blue"
		edited := p.Source(f, i18n.English())
		if s := New().Summarize(edited, "a.md"); !IsDraft(source+"Text") || !s.IsDraft || s.Title != "New" || s.Colour != "blue" {
			t.Errorf("%.80q: IsDraft = %v; after editing, %+v", source, IsDraft(source+"Text"), s)
		}
	}
}

func TestIsDraft_IgnoresPublishedPages(t *testing.T) {
	for _, source := range []string{
		"", "# Hugo\n\ndraft: true", "---\ndraft: false\n---\ndraft: true", "---\ntitle: 'draft: true'\n# draft: true\npublished: 2026-01-01\n---\n",
		"---\ntitle: A\nbeer:\n  name: B\n  draft: true\n---\n", "{\n\"draft\": false,\n\"beer\": {\n\"draft\": true\n}}\n", "---\nstatus: draft beer\n---\n",
	} {
		if IsDraft(source) {
			t.Errorf("%q counts as a draft", source)
		}
	}
}
