package press

import (
	"html"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/site"
	"redhen/appliance/site/markdown"
	"redhen/appliance/site/starter"
	"redhen/appliance/words"
)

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

func TestATextPastTheLimitsCanBeRead(t *testing.T) {
	w := newWorld(t, files{"tangle.md": strings.Repeat(">", 1000), "huge.md": strings.Repeat("# <b>\n", markdown.MaxBytes/5)})
	w.get("tangle").is(200).has("as it was typed")
	w.get("huge").is(200).says("Content-Type", "text/plain; charset=utf-8")
}
