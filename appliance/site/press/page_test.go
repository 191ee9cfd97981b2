package press

import (
	"fmt"
	"html"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	markup "golang.org/x/net/html"

	"redhen/appliance/site"
	"redhen/appliance/site/starter"
	"redhen/appliance/words"
)

func TestPlainMarkdownIsLaidOut(t *testing.T) {
	m := newMarkdown()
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
		{"", "<script>x</script>\n\na <b onclick=x>b</b> [c](javascript:x) [d](java&#115;cript:x)", `<p>a b <a href="">c</a> <a href="">d</a></p>`},
		{"", "---\nNote: no front matter\n\n---", "<hr><p>Note: no front matter</p><hr>"},
	} {
		a := m.article(c.text, c.lang, links{top: "/~s/", from: "/in/page.md"})
		if got := strings.ReplaceAll(a.before+a.headline+a.head+a.rest, "\n", ""); got != c.want {
			t.Errorf("%q:\n got %s\nwant %s", c.text, got, c.want)
		}
	}
}

func TestTheHeadTheMenuAndTheLists(t *testing.T) {
	w := newWorld(t, files{
		"index.md": "---\nFarbe: Blau\nlang: de\n---\n# Chor <3\n\nWir \"singen\".\n\n![](a.svg)\n![](b.jpg)", "2-zebra.md": "no headline", "1-songs.md": "---\nmenu: Lieder\n---\n# Alle unsere Lieder",
		"private.md": "---\nmenu: no\n---\n# Unlisted", "old.html": "<TITLE>Old</TITLE>", "news/2026-03-01-a.md": "# March", "news/b.md": "---\ntitle: April: at last\ndate: 2.4.2026\n---\nIn short",
		"news/2025-12-24-c/index.md": "# December", "news/2024-01-01.md": "# Long ago",
	})
	w.get("").has(`<html lang="de" class="blue">`, `name="viewport"`, "<title>Chor &lt;3</title>", `name="description" content="Wir „singen“."`, `og:url" content="http://box.test/~eggs/"`,
		`og:image" content="http://box.test/~eggs/b.jpg"`, `href="/~eggs/_style.css?v=`, `type="application/atom+xml"`, `aria-current="true">Start<`, `"/~eggs/1-songs">Lieder<`, ">Zebra<", `"/~eggs/news/">News<`, ">Old<",
		"2. April 2026", "April: at last", "In short", "March", "December", `href="/~eggs/news/">Ältere`).lacks("Unlisted", "Long ago")
	w.get("news/").has("<title>News · Chor &lt;3</title>", "April", "March", "24. Dezember 2025", "Long ago")
	w.get("news/b").has(`aria-current="true">News<`, "Chor &lt;3</p>", "<h1>April: at last</h1>", `<time datetime="2026-04-02">`)
	w.get("private").is(200)
	w.put(site.Public, files{"STYLE.CSS": "", "x.md": "# X", "y.md": "# Y", "z.md": "# Z"})
	w.get("").has(`href="/~eggs/STYLE.CSS"`, "<details>", ">Z<").lacks("_style.css")
}

// Debian's python3-feedparser is what many feed readers are built on.
func TestAFeedReaderReadsTheFeed(t *testing.T) {
	w := newWorld(t, files{"index.md": "# Hens & <Co\n\nAll about the hens"})
	w.get("").lacks("feed.xml", "<nav")
	w.get("feed.xml").is(404)
	w.put(site.Public, files{"news/2026-03-01 Grüße.md": "# One ]]> \\<b\\> \x01\n\nSee [this](../about) and ![a hen](hen.jpg)", "news/b.md": "---\ndate: 2026-04-02T10:00:00+02:00\n---\nTwo"})
	feed := w.get("feed.xml").is(200).says("Content-Type", "application/atom+xml; charset=utf-8").Body.String()
	ids := regexp.MustCompile(`<id>.*</id>`)
	w.visit.Origin, w.visit.Base = "https://eggs.example", "/"
	w.get("feed.xml").has(ids.FindAllString(feed, -1)...).has("https://eggs.example/news/b").lacks("box.test")

	const python = "/usr/bin/python3"
	if exec.Command(python, "-c", "import importlib.util as u; assert u.find_spec('feedparser')").Run() != nil {
		t.Skip("needs the package python3-feedparser")
	}
	reader := exec.Command(python, "-X", "utf8", "-c", `import feedparser, sys
f = feedparser.parse(sys.stdin.buffer.read())
print(f.version, bool(f.bozo), f.feed.title, f.feed.link, f.feed.language, len({e.id for e in f.entries}))
for e in f.entries: print(e.title, e.link, e.updated_parsed[:4], e.content[0].value)`)
	reader.Stdin = strings.NewReader(feed)
	got, err := reader.CombinedOutput()
	want := `atom10 False Hens & <Co http://box.test/~eggs/ en 2
B http://box.test/~eggs/news/b (2026, 4, 2, 8) <p>Two</p>
One ]]> <b> ` + "\ufffd" + ` http://box.test/~eggs/news/2026-03-01%20Gr%C3%BC%C3%9Fe (2026, 3, 1, 12) <p class="lead">See <a href="http://box.test/~eggs/about">this</a> and <img alt="a hen" src="http://box.test/~eggs/news/hen.jpg" /></p>
`
	if diff := cmp.Diff(want, string(got)); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

// Rule: in every language a starter shows the title as it was typed, and every link of it leads somewhere.
func TestStartersAreWhole(t *testing.T) {
	const title = `*Zoë* <b>&amp; [x](y) _a_ #1 \ {{lang}} #`
	link := regexp.MustCompile(`(?:href|src)="(?:/~eggs/|#)([^"]*)"`)
	for _, s := range starter.All() {
		for _, lang := range words.All() {
			all := starterFiles(t, s.ID, title, lang)
			if all["index.md"] == "" {
				continue
			}
			w := newWorld(t, all)
			w.get("").has(`lang="`+lang.Lang()+`"`, "<title>"+html.EscapeString(title)+"</title>", ">"+html.EscapeString(title)+"</h1>").lacks("olour", "Farbe")
			seen := map[string]bool{"": true}
			for todo := []string{""}; len(todo) > 0; todo = todo[1:] {
				page := w.get(todo[0]).is(200)
				for _, m := range link.FindAllStringSubmatch(page.Body.String(), -1) {
					if strings.Contains(m[0], `"#`) {
						page.has(`id="` + strings.ReplaceAll(m[1], "%C3%B6", "ö") + `"`)
					} else if !seen[m[1]] {
						seen[m[1]], todo = true, append(todo, m[1])
					}
				}
			}
			if len(seen) <= len(all) {
				t.Errorf("%s, %s: %d files, and links lead to %v", s.ID, lang.Lang(), len(all), seen)
			}
		}
	}
}

// tangles are texts that take parsers of Markdown long, or much memory, by how often their part is repeated.
func tangles(n int) map[string]string {
	r := strings.Repeat
	return map[string]string{
		"quotes": r(">", n), "lists": r("- ", n) + "a", "stars": r("*a ", n), "nested stars": r("*a **a ", n) + r(" a** a*", n), "mixed": r("*a_ ", n), "threes": "a**b" + r("c* ", n),
		"brackets": r("[", n) + r("]", n), "links": r("[a](", n), "angles": r("[a](<b", n), "pictures": r("![[]()", n), "comments": "a" + r("<!--", n), "ticks": r("`a``", n), "mails": r("a@", n),
		"cells": r("a|", n) + "\n" + r("-|", n) + "\n" + r("a\n", n), "references": "[a]: " + r("x", n) + "\n" + r("\n[a]\n", n), "definitions": r("[a]: b\n", n), "apostrophes": r("'a ", n),
	}
}

func TestWhatAPageMayCost(t *testing.T) {
	m := newMarkdown()
	for name, text := range tangles(40_000) {
		if a := m.article(text, "", links{top: "/", from: "/a.md"}); !a.typed || !strings.Contains(a.rest, html.EscapeString(text)) {
			t.Errorf("%s: is laid out, or not whole", name)
		}
	}
	for name, text := range map[string]string{
		"a novel": strings.Repeat(strings.Repeat("It was a long day, and the hens were tired. ", 12)+"\"So *am* I,\" she said.\n\n", 1700),
		"a list":  strings.Repeat("- [A song](song.pdf), *slowly*\n", 3000),
		"a table": "|a|b|c|d|\n|-|-|-|-|\n" + strings.Repeat("| Eggs | 12 | **3.50** | [more](eggs) |\n", 1500),
	} {
		if len(text) > maxMarkdown || costly(text) {
			t.Errorf("%s of %d bytes is too much", name, len(text))
		}
	}
	if m.patience = -1; !m.article(strings.Repeat("*a* ", 100), "", links{}).typed {
		t.Error("parsing goes on when its time is up")
	}
	w := newWorld(t, files{"tangle.md": strings.Repeat(">", 1000), "huge.md": strings.Repeat("# <b>\n", maxMarkdown/5)})
	w.get("tangle").is(200).has("as it was typed")
	w.get("huge").is(200).says("Content-Type", "text/plain; charset=utf-8")
}

// Rule: no text brings an element, an attribute or a script of its own into a page.
func FuzzMarkdown(f *testing.F) {
	for _, text := range tangles(3) {
		f.Add(text)
	}
	f.Add("---\ntitle: \"a\ndate: 1.1.1\nlang: x\n---\n# <i>\n[a](tel:\"><x> \"t\")\n\n![\"<x>](\"x.mp4)\n<javascript:x>\n- [ ] a\n\n|a|\n|:-|\n```\"><x>\n")
	m := newMarkdown()
	allowed := regexp.MustCompile(`^(p|a|br|hr|h[1-6]|em|strong|del|code|pre|ul|ol|li|blockquote|div|table|thead|tbody|tr|th|td|figure|figcaption|img|video|audio|input)( (class|id|href|src|alt|title|loading|start|align|hidden|checked|disabled|type|controls|preload|aria-label|data-paper))*$`)
	f.Fuzz(func(t *testing.T, text string) {
		m.summary(text, "a.md")
		a := m.article(text, "", links{top: "/", from: "/a.md"})
		for z := markup.NewTokenizer(strings.NewReader(a.before + a.headline + a.head + a.rest)); z.Next() != markup.ErrorToken; {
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
