package render

import (
	"html"
	"regexp"
	"strings"
	"testing"

	"redhen/appliance/feature/site"
	"redhen/appliance/feature/site/templates"
	"redhen/appliance/frontend/sitehost/markdown"
	"redhen/appliance/i18n"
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

// Rule: in every language a starter shows the title as it was typed, and every link of it leads somewhere.
func TestStartersAreWhole(t *testing.T) {
	const title = `*Zoë* <b>&amp; [x](y) _a_ #1 \ {{lang}} #`
	link := regexp.MustCompile(`(?:href|src)="(?:/~eggs/|#)([^"]*)"`)
	for _, s := range templates.All() {
		for _, lang := range i18n.All() {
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
