package markdown

import (
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"

	markup "golang.org/x/net/html"

	"redhen/appliance/media/commonmark/commonmarktest"
)

func TestRenderArticle_Layout(t *testing.T) {
	m := New()
	for _, c := range []struct{ lang, text, want string }{
		{"en", "# Hens\nA lead\n\n[Go](a.md)\n\n[Call](tel:1)\n\nText", `Hens<p class="lead">A lead</p><p class="buttons" data-paper="Call: 1"><a href="/~s/in/a.md" class="button">Go</a><a href="tel:1" class="button">Call</a></p><p>Text</p>`},
		{"en", "one\ntwo<br>three", "<p>one<br>two<br>three</p>"},
		{"en", `"It's" -- so...`, "<p>“It&rsquo;s” &ndash; so&hellip;</p>"},
		{"de-AT", `"So"`, "<p>„So“</p>"},
		{"", `![Hen](/a.jpg "Our <hen>")`, `<figure><img src="/~s/a.jpg" alt="Hen" title="Our &lt;hen&gt;"><figcaption>Our &lt;hen&gt;</figcaption></figure>`},
		{"", "![](a.jpg)\n\n![](<b c.jpg>)", `<div class="gallery"><a href="/~s/in/a.jpg"><img src="/~s/in/a.jpg" alt=""></a><a href="/~s/in/b%20c.jpg"><img src="/~s/in/b%20c.jpg" alt="" loading="lazy"></a></div>`},
		{"", "![Song](a.mp3)", `<figure><audio controls preload="metadata" src="/~s/in/a.mp3" aria-label="Song"></audio></figure>`},
		{"", "See [a](../../../login?x#y), [b](www.example.org), [c](#top)", `<p>See <a href="/~s/login?x#y">a</a>, <a href="https://www.example.org">b</a>, <a href="#top">c</a></p>`},
		{"", "At www.example.org", `<p>At <a href="http://www.example.org">www.example.org</a></p>`},
		{"", "- [x] eggs", `<ul><li class="task"><input checked="" disabled="" type="checkbox"> eggs</li></ul>`},
		{"", "## Öl & Eier\n## Öl & Eier", `<h2 id="öl--eier">Öl &amp; Eier</h2><h2 id="öl--eier-1">Öl &amp; Eier</h2>`},
		{"", "| | |\n|-|-|\n|a|b|", `<div class="table"><table class="pairs"><thead hidden=""><tr><th></th><th></th></tr></thead><tbody><tr><td>a</td><td>b</td></tr></tbody></table></div>`},
		{"", "<script>x</script>\n\na <b onclick=x>b</b> [c](javascript:x) [d](java&#115;cript:x)", `<p>a <b>b</b> <a href="">c</a> <a href="">d</a></p>`},
		{"", "<details open><summary>Parking</summary>\n\n*Barn*\n\n</details>", `<details open=""><summary>Parking</summary><p><em>Barn</em></p></details>`},
		{"", `</div></main><p align=center style="x"><img src=_a.jpg onerror=x><!-- private --><a href=" JavaScript:x">Free`, `<p align="center"><img src="/~s/in/_a.jpg"><a href="">Free</a></p>`},
		{"", `<div style="display: none">a</div><iframe src="https://e.example/map"></iframe>`, `<div hidden="">a</div><a href="https://e.example/map">https://e.example/map</a> `},
		{"", "Dear <your name>, H<sub>2</sub>O", "<p>Dear &lt;your name&gt;, H<sub>2</sub>O</p>"},
		{"", "|a|\n|-|\n| b | c |\n| d |", `<div class="table"><table><thead><tr><th>a</th></tr></thead><tbody><tr><td>b | c</td></tr><tr><td>d</td></tr></tbody></table></div>`},
		{"", "{\"draft\": false}\nText", "<p>Text</p>"},
		{"", "---\nNote: no front matter\n\n---", "<hr><p>Note: no front matter</p><hr>"},
	} {
		a := m.RenderArticle(c.text, c.lang, LinkResolver{BaseURL: "/~s/", SourcePath: "/in/page.md"})
		if got := strings.ReplaceAll(a.HTMLAboveHeadline+a.Headline+a.Intro+a.Body, "\n", ""); got != c.want {
			t.Errorf("%q:\n got %s\nwant %s", c.text, got, c.want)
		}
	}
}

func TestFootnotes_AreLinkedAndSurviveEditing(t *testing.T) {
	p := NewEditor().Open("Dogs welcome![^a] Cats too.[^b]\n\n[^a]: On a lead.\n\n[^b]: Indoors\n\n[^c]: No reference.\n", "a.md")
	edited, err := p.BodyFromHTML(strings.Replace(p.BodyHTML(LinkResolver{}), "Dogs", "Hens", 1))
	body := New().RenderArticle(edited, "", LinkResolver{}).Body
	for _, want := range []string{"Hens welcome!", `href="#fn:1"`, `href="#fn:2"`, `id="fn:2"`, "On a lead.", "Indoors", "No reference."} {
		if err != nil || !strings.Contains(body, want) || strings.Contains(body, "[^") {
			t.Errorf("want %q, got %s, %v", want, body, err)
		}
	}
}

func TestRenderArticle_EnforcesCostLimits(t *testing.T) {
	m := New()
	for name, text := range commonmarktest.PathologicalInputs(40_000) {
		if a := m.RenderArticle(text, "", LinkResolver{BaseURL: "/", SourcePath: "/a.md"}); !a.IsRawSource || !strings.Contains(a.Body, html.EscapeString(text)) {
			t.Errorf("%s: is laid out, or not whole", name)
		}
	}
	for name, text := range map[string]string{
		"a novel": strings.Repeat(strings.Repeat("It was a long day, and the hens were tired. ", 12)+"\"So *am* I,\" she said.\n\n", 1700),
		"a list":  strings.Repeat("- [A song](song.pdf), *slowly*\n", 3000),
		"a table": "|a|b|c|d|\n|-|-|-|-|\n" + strings.Repeat("| Eggs | 12 | **3.50** | [more](eggs) |\n", 1500),
	} {
		if len(text) > MaxSourceBytes || m.RenderArticle(text, "", LinkResolver{}).IsRawSource {
			t.Errorf("%s of %d bytes is too much", name, len(text))
		}
	}
}

// FuzzMarkdown checks that no document can inject a script, or any markup that is not allowed.
func FuzzMarkdown(f *testing.F) {
	for _, text := range commonmarktest.PathologicalInputs(3) {
		f.Add(text)
	}
	f.Add("---\ntitle: \"a\ndate: 1.1.1\nlang: x\n---\n# <i>\n[a](tel:\"><x> \"t\")\n\n![\"<x>](\"x.mp4)\n<javascript:x>\n- [ ] a\n\n|a|\n|:-|\n```\"><x>\n")
	f.Add("<div onclick=x><svg><script>x</script><textarea><img src=x onerror=x>\n\n![<b title='\"'><x \"y>](a)[^1]\n\n[^1]: <form>")
	for _, text := range draftSources {
		f.Add(text)
	}
	m := New()
	elements := strings.Join(slices.Concat(allowedElements, allowedVoidElements), "|")
	allowed := regexp.MustCompile(`^(input|` + elements + `)( (class|role|href|src|poster|loading|checked|disabled|preload|aria-label|data-paper|` + strings.Join(allowedAttributes, "|") + `))*$`)
	f.Fuzz(func(t *testing.T, text string) {
		m.Summarize(text, "a.md")
		a := m.RenderArticle(text, "", LinkResolver{BaseURL: "/", SourcePath: "/a.md"})
		for z := markup.NewTokenizer(strings.NewReader(a.HTMLAboveHeadline + a.Headline + a.Intro + a.Body)); z.Next() != markup.ErrorToken; {
			if token := z.Token(); token.Type != markup.TextToken {
				tag := token.Data
				for _, attr := range token.Attr {
					if tag += " " + attr.Key; attr.Key == "href" && strings.HasPrefix(strings.ToLower(attr.Val), "javascript:") {
						tag += fmt.Sprintf("=%q", attr.Val)
					}
				}
				if !allowed.MatchString(tag) {
					t.Fatalf("%q gives <%s>", text, tag)
				}
			}
		}
	})
}
