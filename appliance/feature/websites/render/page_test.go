package render

import (
	"html"
	"regexp"
	"strings"
	"testing"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/websites/markdown"
	"redhen/appliance/feature/websites/templates"
	"redhen/appliance/i18n"
)

func TestPage_MetadataMenuAndLists(t *testing.T) {
	w := newTestEnv(t, fileContents{
		"index.md": "---\nFarbe: Blau\nlang: de\n---\n# Chor <3\n\nWir \"singen\".\n\n![](a.svg)\n![](b.jpg)", "2-zebra.md": "no headline", "1-songs.md": "---\nmenu: Lieder\n---\n# Alle unsere Lieder",
		"private.md": "---\nmenu: no\n---\n# Unlisted", "old.html": "<TITLE>Old</TITLE>", "news/2026-03-01-a.md": "# March", "news/b.md": "---\ntitle: April: at last\ndate: 2.4.2026\n---\nIn short",
		"news/2025-12-24-c/index.md": "# December", "news/2024-01-01.md": "# Long ago",
	})
	w.get("").WantInOrder(`<html lang="de" class="blue">`, `name="viewport"`, "<title>Chor &lt;3</title>", `name="description" content="Wir „singen“."`, `og:url" content="http://box.test/~eggs/"`,
		`og:image" content="http://box.test/~eggs/b.jpg"`, `href="/~eggs/_style.css?v=`, `type="application/atom+xml"`, `aria-current="true">Start<`, `"/~eggs/1-songs">Lieder<`, ">Zebra<", `"/~eggs/news/">News<`, ">Old<",
		"2. April 2026", "April: at last", "In short", "March", "December", `href="/~eggs/news/">Ältere`).WantNo("Unlisted", "Long ago")
	w.get("news/").WantInOrder("<title>News · Chor &lt;3</title>", "April", "March", "24. Dezember 2025", "Long ago")
	w.get("news/b").WantInOrder(`aria-current="true">News<`, "Chor &lt;3</p>", "<h1>April: at last</h1>", `<time datetime="2026-04-02">`)
	w.get("private").WantStatus(200)
	w.putFiles(site.PublicDir, fileContents{"STYLE.CSS": "", "x.md": "# X", "y.md": "# Y", "z.md": "# Z"})
	w.get("").WantInOrder(`href="/~eggs/STYLE.CSS"`, "<details>", ">Z<").WantNo("_style.css")
}

// In every language, each starter template shows the title exactly as it was entered, and has no
// broken links.
func TestStarters_KeepTitleAndHaveNoBrokenLinks(t *testing.T) {
	const title = `*Zoë* <b>&amp; [x](y) _a_ #1 \ {{lang}} #`
	link := regexp.MustCompile(`(?:href|src)="(?:/~eggs/|#)([^"]*)"`)
	for _, s := range templates.Starters() {
		for _, lang := range i18n.Languages() {
			all := starterFiles(t, s.ID, title, lang)
			if all["index.md"] == "" {
				continue
			}
			w := newTestEnv(t, all)
			if len(s.Questions) > 0 { // the blank page has no text from which to detect the language
				w.get("").WantInOrder(`lang="` + lang.Lang() + `"`)
			}
			w.get("").WantInOrder("<title>"+html.EscapeString(title)+"</title>", ">"+html.EscapeString(title)+"</h1>").WantNo("olour", "Farbe")
			seen := map[string]bool{"": true}
			for todo := []string{""}; len(todo) > 0; todo = todo[1:] {
				page := w.get(todo[0]).WantStatus(200)
				for _, m := range link.FindAllStringSubmatch(page.Body, -1) {
					if strings.Contains(m[0], `"#`) {
						page.WantInOrder(`id="` + strings.ReplaceAll(m[1], "%C3%B6", "ö") + `"`)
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

func TestPage_OverLimitMarkdownIsShownAsSource(t *testing.T) {
	w := newTestEnv(t, fileContents{"tangle.md": strings.Repeat(">", 1000), "huge.md": strings.Repeat("# <b>\n", markdown.MaxSourceBytes/5)})
	w.get("tangle").WantStatus(200).WantInOrder("all of its content is shown as plain text")
	w.get("huge").WantStatus(200).WantHeader("Content-Type", "text/plain; charset=utf-8")
}
