package markdown

import (
	"html"
	"io/fs"
	"regexp"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	markup "golang.org/x/net/html"

	"redhen/appliance/feature/websites/templates"
	"redhen/appliance/feature/websites/templatestest"
	"redhen/appliance/i18n"
	"redhen/appliance/media/commonmark/commonmarktest"
)

func TestEditablePage_RewritesOnlyChangedFields(t *testing.T) {
	const german = "---\n# a comment\nFarbe: lila\n(oder rot)\nautor: Ada\n---\n\n# Fest\n\nText\n"
	for _, c := range []struct {
		source string
		change func(*Fields)
		want   string
	}{
		{german, func(f *Fields) { f.Colour = "green" }, strings.Replace(german, "lila", "grün", 1)},
		{german, func(f *Fields) { f.Colour = "\n---" }, german},
		{german, func(f *Fields) { f.Colour = "" }, "---\nlayout: page\n# a comment\n(oder rot)\nautor: Ada\n---\n\n# Fest\n\nText\n"},
		{german, func(f *Fields) { f.Title = "5*3\n<b> #" }, strings.Replace(german, "Fest", `5\*3 \<b> \#`, 1)},
		{german, func(f *Fields) { f.Title = "" }, strings.Replace(german, "# Fest\n\n", "", 1)},
		{"---\ncolor: red\n---\nText", func(f *Fields) { f.Colour = "" }, "Text"},
		{"Text", func(f *Fields) { f.Title, f.Colour = "Hens", "blue" }, "---\ncolour: blue\n---\n# Hens\n\nText"},
		{"# Hens", func(f *Fields) { f.Body = "Text" }, "# Hens\nText"},
		{"---\ntitle: A\n---\n# A\n", func(f *Fields) { f.Title = `"B"` }, "---\ntitle: \"\\\"B\\\"\"\n---\n# \"B\"\n\n"},
		{"---\ntitle: Tab\n---\n# A\n", func(f *Fields) { f.Title = "B" }, "---\ntitle: Tab\n---\n# B\n\n"},
		{"+++\ntitle = 'A'\n[x]\n+++\nText", func(f *Fields) { f.Title, f.Colour = "B", "pink" }, "+++\ncolour = \"pink\"\ntitle = \"B\"\n[x]\n+++\nText"},
		{"---\nDatum: 1.5.2026\n---\n", func(f *Fields) { f.Date = "2026-06-02" }, "---\nDatum: 2026-06-02\n---\n"},
		{"| | |\n|---|---|\n| When | Soon |\n|Where|Here|\n", func(f *Fields) { f.DetailRows = []DetailRow{{Value: "5 | 6 May"}, {Value: "Here"}} }, "| | |\n|---|---|\n| When | 5 \\| 6 May |\n|Where|Here|\n"},
	} {
		p := NewEditor().Open(c.source, "a.md")
		f := p.Fields
		if c.change(&f); p.Source(f, i18n.English()) != c.want {
			t.Errorf("%q:\n got %q\nwant %q", c.source, p.Source(f, i18n.English()), c.want)
		}
	}
	if p := NewEditor().Open("# [Hens](a)\n", "2026-03-01-a.md"); p.HasTitleField || p.Body != "# [Hens](a)\n" || p.Date != "2026-03-01" {
		t.Errorf("a news page with a link in its headline has the fields %+v", p)
	}
}

func TestBodyFromHTML_ConvertsFormatting(t *testing.T) {
	for edited, want := range map[string]string{
		"<p>one<br>two\n\n\nthree<br></p><p><br></p>":                            "one\ntwo\n\nthree",
		"<p>24. December\n- 5*3\n# a_b _c_\n12.30</p>":                           "24\\. December\n\\- 5\\*3\n\\# a_b \\_c\\_\n12.30",
		"<p><b>bold <i>both </i></b>no<i>w</i></p>":                              "**bold _both_** n&#111;_w_",
		"loose<h2>Head<br></h2><p><ul><li>a<br>b</li><li><br></li></ul></p>":     "loose\n\n## Head\n\n- a\n  b",
		`<ol start="9"><li>a<ul><li>b</li></ul></li><li>c</li></ol>`:             "9. a\n   - b\n10. c",
		`<p>Hi!<a data-to="a (1)">x </a><img data-to="p.jpg" alt="[" title='"'>`: `Hi&#33;[x](<a \(1\)>) ![\[](p.jpg "\"")`,
		"<p>https://a.example/~b, https://a.example/b_c</p>":                     "<https://a.example/~b>, https://a.example/b_c",
		`<p>a<br><i>b<ul><li><a data-to="c">c</a></li></ul><h2>d</h2></i></p>`:   "a\n_b_\n\n- _[c](c)_\n\n## _d_",
		"<blockquote><p>a</p><p>b</p></blockquote><script>c</script>":            "> a\n>\n> b\n\nc",
		`<table><tbody><tr hidden><td></td><td data-align="right"></td></tr><tr><td>a|</td><td>b<br>c</td></tr><tr><td></td><td><br></td></tr></tbody></table>`: "| | |\n|---|--:|\n| a\\| | b<br>c |",
	} {
		if got, err := NewEditor().Open("old", "a.md").BodyFromHTML(edited); got != want+"\n" || err != nil {
			t.Errorf("%q:\n got %q, %v\nwant %q", edited, got, err, want)
		}
	}
	for _, edited := range []string{strings.Repeat("<b>", maxEditedNestingDepth), strings.Repeat("<br>", maxEditedElements+1)} {
		if _, err := NewEditor().Open("", "a.md").BodyFromHTML(edited); err == nil {
			t.Errorf("%.20s… is accepted", edited)
		}
	}
}

const unusualSource = "Setext\n---\n*a*  \nb [c][d]\n* e\n* f\n\n\n<div onclick=x>\n\n```\ng\n\n```\n- [x] h\n\n[d]: i\n\nlast"

func TestBodyFromHTML_PreservesUneditedBlocks(t *testing.T) {
	p := NewEditor().Open(unusualSource, "a.md")
	got, err := p.BodyFromHTML(strings.Replace(p.BodyHTML(LinkResolver{}), "last", "first", 1))
	if want := strings.Replace(unusualSource, "last", "first\n", 1); got != want || err != nil {
		t.Errorf("got %q, %v\nwant %q", got, err, want)
	}
}

// TestBodyHTML_ShowsStartersWithoutSyntax also checks that rewriting every block of a starter
// template leaves the rendered page unchanged.
func TestBodyHTML_ShowsStartersWithoutSyntax(t *testing.T) {
	m := New()
	for _, w := range i18n.Languages() {
		for _, starter := range templates.Starters() {
			files, _ := templatestest.RenderAnswered(starter.ID, "Hens", w)
			source, err := fs.ReadFile(files, "index.md")
			if err != nil {
				continue // an app
			}
			p := NewEditor().Open(string(source), "index.md")
			edited := p.BodyHTML(LinkResolver{})
			if p.Title != "Hens" || strings.ContainsAny(textOf(edited), "#*[]|") || starter.ID == "invitation" && len(p.DetailRows) != 2 {
				t.Errorf("%s, %s: %+v is shown as %s", starter.ID, w.Lang(), p.Fields, edited)
			}
			blocks, _ := htmlToBlocks(edited)
			if rewritten := strings.Join(blocks, "\n\n"); *m.RenderArticle(rewritten, "", LinkResolver{}) != *m.RenderArticle(p.Body, "", LinkResolver{}) {
				t.Errorf("%s, %s is rewritten as\n%s", starter.ID, w.Lang(), rewritten)
			}
		}
	}
}

func textOf(source string) string {
	return html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(source, ""))
}

// FuzzEditablePage checks that a document survives the editor unchanged, and that it cannot inject
// an element or attribute into the editing area.
func FuzzEditablePage(f *testing.F) {
	for _, text := range commonmarktest.PathologicalInputs(3) {
		f.Add(text)
	}
	f.Add(unusualSource)
	f.Add("\n---\ntitel: a\n---\n \n#  b #\n\n    c\n\n![\"<x>](javascript:x '\"')\n|a|\n|:-|\n|`\\|`|\n>\n#\n")
	e := NewEditor()
	allowed := regexp.MustCompile(`^(p|a|br|hr|h[1-6]|b|i|s|code|pre|ul|ol|li|blockquote|table|tr|th|td|img)( (src|alt|title|start|hidden|data-to|data-align|data-loose))*$`)
	f.Fuzz(func(t *testing.T, source string) {
		if strings.ContainsAny(source, "\r\x00") || !utf8.ValidString(source) {
			t.Skip("the caller never passes such a text")
		}
		p := e.Open(source, "a.md")
		if got := p.Source(p.Fields, i18n.English()); got != source {
			t.Fatalf("%q is saved as %q", source, got)
		}
		edited := p.BodyHTML(LinkResolver{})
		if got, err := p.BodyFromHTML(edited); err != nil || got != p.Body && strings.TrimSpace(textOf(edited)) != "" && !hasBlankBlock(p) {
			t.Fatalf("%q is shown as %q and saved as %q, %v", p.Body, edited, got, err)
		}
		for z := markup.NewTokenizer(strings.NewReader(edited)); z.Next() != markup.ErrorToken; {
			if token := z.Token(); token.Type != markup.TextToken {
				for _, attr := range token.Attr {
					token.Data += " " + attr.Key
				}
				if !allowed.MatchString(token.Data) {
					t.Fatalf("%q gives <%s>", source, token.Data)
				}
			}
		}
		p.BodyFromHTML(source) // any input is converted or refused
	})
}

// hasBlankBlock reports whether a block consists only of unusual white space, which editing drops.
func hasBlankBlock(p *EditablePage) bool {
	for _, block := range p.blocks(LinkResolver{}) {
		if strings.TrimSpace(block.source) == "" {
			return true
		}
	}
	return false
}

// FuzzTypedText checks that typed text appears as it was typed, whichever parts of it are styled.
func FuzzTypedText(f *testing.F) {
	f.Add("5*3*2 = 30", "(a_b_)", "c\n1. d\n---\n> <i> &amp; [e](f) `g` ~~h~~ \\")
	f.Add("a|b\n:-|-\n", " ! ", "    + c\n===")
	e := NewEditor()
	withoutSpace := func(s string) string { return strings.Join(strings.Fields(s), "") }
	f.Fuzz(func(t *testing.T, a, b, c string) {
		if !utf8.ValidString(a) || !utf8.ValidString(b) || !utf8.ValidString(c) || strings.ContainsFunc(a+b+c, func(r rune) bool { return unicode.IsControl(r) && r != '\n' }) {
			t.Skip("nobody can type this")
		}
		for _, tags := range [][2]string{{"span", "span"}, {"b", "i"}, {"i", "b"}, {"s", "span"}} {
			edited := "<p>" + html.EscapeString(a) + "<" + tags[0] + ">" + html.EscapeString(b) + "<" + tags[1] + ">" + html.EscapeString(a) + "</" + tags[1] + "></" + tags[0] + ">" + html.EscapeString(c) + "</p>"
			source, _ := e.Open("", "a.md").BodyFromHTML(edited)
			if got := e.renderer.RenderArticle(source, "", LinkResolver{}); !got.IsRawSource && withoutSpace(textOf(got.Body)) != withoutSpace(a+b+a+c) {
				t.Fatalf("%q is saved as %q and shown as %q", edited, source, got.Body)
			}
		}
	})
}
