package page

import (
	"html/template"
	"strings"
	"testing"

	"redhen/appliance/i18n"
)

func TestResolveLinks_LinksOnlyWhereHTMLAndAccessAllow(t *testing.T) {
	const (
		path   = "“Settings” &gt; “Backups” &gt; “Fire drill”"
		link   = `<a class="page-link" href="/circle/drill" title="` + path + `">Fire drill</a>`
		before = "Fix the problems, then run another fire drill in "
	)
	spell := strings.NewReplacer("LINK", before+link+".", "PATH", before+path+".")
	for _, tc := range []struct {
		want    string // LINK and PATH stand for the two forms of the message
		mayOpen bool
	}{
		{`<P Class="A">LINK</P><br>`, true},
		{`<p>PATH</p>`, false},
		{`<a href="/"><b>PATH</b></a>LINK`, true},
		{`<button><svg><title>PATH</title></svg>PATH</button>LINK`, true},
		{`<label><input name="a">PATH</label><svg/>LINK`, true},
		{`<details><summary>PATH</summary>LINK</details>`, true},
		{`<select><option>PATH</select><textarea>PATH</textarea>`, true},
		{`<p data-text="PATH">LINK</p>`, true},
	} {
		q := &Request{Renderer: &Renderer{}, Translator: i18n.English()}
		q.MayOpen = func(_ *Request, path string) bool { return tc.mayOpen && path == "/circle/drill" }
		source := strings.NewReplacer("LINK", "{{.}}", "PATH", "{{.}}").Replace(tc.want)
		var markup strings.Builder
		if err := template.Must(template.New("").Parse(source)).Execute(&markup, q.TranslateWithLinks("fault.drill-failed.do")); err != nil {
			t.Fatal(err)
		}
		if got, want := q.resolveLinks(markup.String()), spell.Replace(tc.want); got != want {
			t.Errorf("%s:\n got %s\nwant %s", source, got, want)
		}
	}
}

func TestExplainErrorTo_SpellsOutLinks(t *testing.T) {
	tr := i18n.English()
	got, _ := new(Renderer).ExplainErrorTo("", tr, i18n.NewError("refusal.last-box"))
	if want := tr.Translate("refusal.last-box"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
