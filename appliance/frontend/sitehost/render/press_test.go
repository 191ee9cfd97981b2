package render

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"redhen/appliance/feature/site"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

func TestEveryPageHasOneAddress(t *testing.T) {
	w := newWorld(t, files{"INDEX.HTM": "home", "a.html": "html of a", "a.md": "# md of a", "b.md": "# Bee", "c/index.md": "# Sea", "d": "plain d", "d.html": "html of d",
		"Grüße & 100%?.md": "# Hello", "Photo.JPG": "photo", "news.md": "# News", "news/2026-01-02-x.md": "# Ex", "pictures/a.png": "png", "list/one.md": "# One", "app.js": "script"})
	for address, want := range map[string]string{"": "home", "a": "html of a", "a.md": "md of a</h1>", "b": "Bee</h1>", "c/": "Sea</h1>", "d": "plain d", "d.html": "html of d", "app.js": "script",
		"Gr%C3%BC%C3%9Fe%20&%20100%25%3F": "Hello", "Gru%CC%88%C3%9Fe%20&%20100%25%3F": "Hello", "photo.jpg": "photo", "news": `href="/~eggs/news/2026-01-02-x"`, "list/": `href="/~eggs/list/one"`} {
		w.get(address).is(200).has(want)
	}
	for from, to := range map[string]string{"index.htm": "", "index": "", "a.html?x=1": "a?x=1", "b.md": "b", "b/": "b", "c": "c/", "c/index.md": "c/", "news/": "news", "list": "list/",
		"Gr%C3%BC%C3%9Fe%20&%20100%25%3F.md": "Gr%C3%BC%C3%9Fe%20&%20100%25%3F", "/c": "c/", "Photo.JPG/": "Photo.JPG"} {
		w.get(from).is(301).says("Location", "/~eggs/"+to).says("Cache-Control", "no-cache")
	}
	for _, address := range []string{"e", "pictures/", "pictures", "d/x", "c/x/y", "%00", "%ff", "feed.xml/x", strings.Repeat("a/", 3000)} {
		w.get(address).is(404).has("This page is not here")
	}
	w.get("b.md", "Accept", "*/*").is(200).has("# Bee").says("Vary", "Accept")
	w.ask("POST", "a").is(405).says("Allow", "GET, HEAD").has("was not kept")
	w.visit.Base = "/"
	w.get("/c").is(301).says("Location", "/c/")
}

func TestWhatIsNeverServed(t *testing.T) {
	hidden := []string{".env", ".git/config", "_drafts/a.md", "a/_b.md", "a/.well-known/x", ".well-known/acme-challenge/x", ".well-known/.x", "_next/.env", "_updates"}
	shown := []string{".well-known/security.txt", "__external/a.js", "_astro/a.css", "_next/static/pages/_app-1.js", "assets/_commonjsHelpers-1.js"}
	all := files{"index.md": "# Home"}
	for _, name := range hidden {
		all[name] = "# secret"
	}
	for _, name := range shown {
		all[name] = "open"
	}
	w := newWorld(t, all)
	w.put("", files{"app.js": "secret", "next/draft.md": "# secret", "data/updates/1.json": "secret"})
	for _, address := range append(hidden, "_drafts/a", "a/_b", "a/", ".ENV", "app.js", "../app.js", "%2e%2e/data/updates/1.json", "../next/draft", "draft", "data/updates/1.json") {
		w.get(address).is(404).lacks("secret")
	}
	w.get("").lacks("secret")
	for _, address := range shown {
		w.get(address).is(200).has("open")
	}
	w.get(shown[0]).says("Access-Control-Allow-Origin", "*")
	w.visit.Draft = true
	w.get("draft").is(200).has("secret")
}

func TestMediaTypes(t *testing.T) {
	types := files{"a.wasm": "application/wasm", "a.mjs": "text/javascript; charset=utf-8", "a.woff2": "font/woff2", "a.webmanifest": "application/manifest+json",
		"a.SVG": "image/svg+xml; charset=utf-8", "a.css": "text/css; charset=utf-8", "a.json": "application/json", "a.pdf": "application/pdf", "a.webp": "image/webp",
		"a.mp4": "video/mp4", "a.webm": "video/webm", "a.mp3": "audio/mpeg", "a.ics": "text/calendar; charset=utf-8", "a.txt": "text/plain; charset=utf-8", "LICENSE": "text/plain; charset=utf-8"}
	w := newWorld(t, types)
	for name, want := range types {
		w.get(name).is(200).says("Content-Type", want).says("X-Content-Type-Options", "nosniff")
	}
}

func TestTextsAsPeopleSaveThem(t *testing.T) {
	const text = "---\ntitle: Grüße aus Köln\n---\nSchöne Grüße für die ganze Familie, und bis später in der Bäckerei.\nZweite Zeile\n"
	old, _ := charmap.Windows1252.NewEncoder().String(text)
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	w := newWorld(t, files{"index.md": text, "old.html": old, "wide.txt": wide, "late.html": strings.Repeat("<p>plain</p>\n", 4000) + old,
		"told.html": `<meta charset="iso-8859-15">` + old, "wrong.html": `<meta charset="iso-8859-1">` + text})
	for name, want := range map[string]string{"old": "windows-1252", "late": "windows-1252", "told": "iso-8859-15", "wrong": "utf-8"} {
		w.get(name).says("Content-Type", "text/html; charset="+want)
	}
	w.get("wide.txt").says("Content-Type", "text/plain; charset=utf-16le")
	want := w.get("").has(`lang="de"`, "<h1>Grüße aus Köln</h1>", "Bäckerei.<br>").Body.String()
	for _, saved := range []string{old, wide, "\ufeff" + text, strings.ReplaceAll(text, "\n", "\r\n"), strings.ReplaceAll(text, "\n", "\r"), strings.ReplaceAll(text, "---", "—-")} {
		w.put(site.Public, files{"index.md": saved})
		w.get("").has(want)
	}
}

func TestAskingAgainRangesAndGzip(t *testing.T) {
	small, large := strings.Repeat("small text ", 100), strings.Repeat("large text ", 20_000)
	all := files{"small.css": small, "large.js": large, "film.mp4": large, "empty.txt": "", "index.md": "# Home"}
	w := newWorld(t, all)
	for _, name := range []string{"small.css", "large.js", "film.mp4"} {
		text := all[name]
		plain := w.get(name, "Accept-Encoding", "gzip;q=0").is(200).has(text).says("Content-Encoding", "")
		w.get(name, "If-None-Match", plain.tag()).is(304).lacks("text")
		w.ask("HEAD", name).is(200).says("Content-Length", fmt.Sprint(len(text))).says("ETag", plain.tag()).lacks("text")
		w.get(name, "Range", "bytes=6-9", "Accept-Encoding", "gzip").is(206).says("Content-Range", fmt.Sprint("bytes 6-9/", len(text))).has("text").lacks(" ")
		w.get(name, "Range", "bytes=6-9", "If-Range", `"other"`).is(200)
		w.get(name, "Range", "bytes=999999-").is(416)
		w.get(name, "Range", "bytes=0-0"+strings.Repeat(",2-2", 50)).is(200)
		packed := w.get(name, "Accept-Encoding", "br, gzip").is(200)
		if name == "film.mp4" {
			packed.says("Content-Encoding", "")
			continue
		}
		packed.says("Content-Encoding", "gzip").says("Vary", "Accept-Encoding").says("Content-Length", fmt.Sprint(packed.Body.Len()))
		r, err := gzip.NewReader(packed.Body)
		w.must(nil, err)
		if got, err := io.ReadAll(r); err != nil || string(got) != text || packed.tag() == plain.tag() {
			t.Errorf("%s unpacks to %d bytes, %v; tags %s and %s", name, len(got), err, packed.tag(), plain.tag())
		}
		w.get(name, "Accept-Encoding", "gzip", "If-None-Match", packed.tag()).is(304)
	}
	w.get("empty.txt").is(200).says("Content-Length", "0")
	w.ask("HEAD", "nothing").is(404).lacks("<")

	same, other := w.get("large.js").tag(), w.get("small.css").tag()
	w.put(site.Next, files{"large.js": large, "small.css": strings.ToUpper(small)})
	w.move(site.Next, site.Public)
	w.get("large.js", "If-None-Match", same).is(304)
	w.get("small.css", "If-None-Match", other).is(200).has("SMALL")
}

func TestWhoMayKeepAnAnswer(t *testing.T) {
	w := newWorld(t, files{"index.md": "# Home", "a.css": "a"})
	w.put(site.Next, files{"a.css": "b"})
	const year = "max-age=31536000, immutable"
	w.get("a.css").says("Cache-Control", "no-cache").says("X-Robots-Tag", "")
	w.get("a.css?v=1").says("Cache-Control", year)
	w.get("?v=1").says("Cache-Control", "no-cache")
	w.get("b.css?v=1").says("Cache-Control", "private, no-cache")
	w.get(ourStyle+"?v="+w.press.style.tag).has("--accent").says("Cache-Control", year)
	w.get(ourStyle+"?v=of-another-release").says("Cache-Control", "no-cache")
	w.visit.Draft = true
	w.get("a.css?v=1").has("b").says("Cache-Control", "private, no-cache").says("X-Robots-Tag", "noindex")
	w.visit.Draft = false
	for a := range circlestate.ForEverybody {
		w.visit.Site.Audience = a
		w.get("").says("Cache-Control", "private, no-cache").says("X-Robots-Tag", "noindex")
		w.get("a.css?v=1").says("Cache-Control", "private, "+year)
	}
}

func TestTheTagOfAPageFollowsAllThatIsInIt(t *testing.T) {
	w := newWorld(t, files{"a.md": "# A"})
	for what, change := range map[string]func(){
		"its text":         func() { w.put(site.Public, files{"a.md": "# A\n\nmore"}) },
		"another page":     func() { w.put(site.Public, files{"b.md": "# B"}) },
		"a style":          func() { w.put(site.Public, files{"style.css": "a"}) },
		"news, deep below": func() { w.put(site.Public, files{"a/b/2026-01-01.md": "# C"}) },
		"the site's title": func() { w.visit.Site.Title = "Hens" },
		"the address":      func() { w.visit.Base = "/" },
	} {
		tag := w.get("a").tag()
		w.put("/data", files{"record": what})
		w.get("a", "If-None-Match", tag).is(304)
		if change(); w.get("a", "If-None-Match", tag).Code != 200 {
			t.Errorf("%s changed, and the page did not", what)
		}
	}
}

func TestWhatIsMissing(t *testing.T) {
	w := newWorld(t, nil)
	w.get("").is(404).has("<h1>Eggs</h1>", "nothing to see here yet").lacks("makers")
	w.visit.Draft = true
	w.put(site.Next, files{"Shop.html": "<title>The &lt;shop&gt;</title>"})
	w.get("").is(404).has("no first page yet", "index.html", `href="/~eggs/Shop"`, "The &lt;shop&gt;")
	w.visit.Words = i18n.Named("de")
	w.get("x").is(404).has(`lang="de"`, "Diese Seite gibt es nicht", `href="/~eggs/"`)
	w.put(site.Next, files{"404.md": "# Gone\n\n![](hen.png)"})
	w.get("a/b/c").is(404).has("Gone", `src="/~eggs/hen.png"`).says("ETag", "")
	w.put(site.Next, files{"404.html": "our own"})
	w.get("x", "Range", "bytes=0-1").is(404).has("our own")
}

func TestBytesOutOfReachAreNoMissingPage(t *testing.T) {
	w := newWorld(t, files{"index.md": strings.Repeat("text ", 9000), "film.mp4": strings.Repeat("film ", 90_000)})
	w.get("film.mp4").is(200)
	w.store.LoseBytes()
	for _, address := range []string{"", "film.mp4"} {
		w.get(address).is(http.StatusServiceUnavailable).has("Try again").says("Retry-After", "10")
	}
}

func version(name string) files {
	return files{"index.md": "# Home " + name + "\n\nText " + name, "about.md": "# About " + name, "news/2026-01-01-" + name + ".md": "# News " + name}
}

// Rule: wherever between the readings of a request a site is published, and wherever that is undone,
// the answer is of one version, and so is what stays in memory.
func TestOneRequestReadsOneVersion(t *testing.T) {
	w := newWorld(t, version("one"))
	w.put(site.Next, version("two"))
	now, other := "one", "two"
	swap := func() {
		w.move(site.Public, "/aside")
		w.move(site.Next, site.Public)
		w.move("/aside", site.Next)
		now, other = other, now
	}
	const readings = 12
	for first := 1; first <= readings; first++ {
		for second := first + 1; second <= readings+1; second++ {
			turn, n := make(places, 1), 0
			w.press.cache = newCache(cacheBytes)
			w.reading = func() {
				turn <- struct{}{}
				defer turn.leave()
				if n++; n == first || n == second && second <= readings {
					swap()
				}
			}
			if text := w.get("").is(200).has("About", "Home", "Text", "News").Body.String(); strings.Contains(text, " one") == strings.Contains(text, " two") {
				t.Fatalf("published at readings %d and %d:\n%s", first, second, text)
			}
			w.reading = func() {}
			for range 2 {
				w.get("").has("About "+now, "Text "+now, "News "+now).lacks(" " + other)
				swap()
			}
		}
	}
}

func TestASiteThatIsWrittenToAllTheTimeIsServed(t *testing.T) {
	w := newWorld(t, version("one"))
	turn, n := make(places, 1), 0
	w.reading = func() {
		turn <- struct{}{}
		defer turn.leave()
		n++
		w.put(site.Public, files{"counter.txt": fmt.Sprint(n)})
	}
	w.get("").is(200).has("Text one")
}

func TestAskingAgainReadsOneName(t *testing.T) {
	w := newWorld(t, version("one"))
	for _, address := range []string{"", "news/", "feed.xml", "missing"} {
		w.reading = func() {}
		w.get(address)
		n := 0
		w.reading = func() { n++ }
		if w.get(address); n != 1 {
			t.Errorf("/%s: %d readings", address, n)
		}
	}
}

func TestTheCacheIsBounded(t *testing.T) {
	c := newCache(10_000)
	for i := range 100 {
		c.put(key{of: fmt.Sprint(i)}, &body{plain: make([]byte, 1000)})
		c.get(key{of: "0"})
	}
	if len(c.byKey) > 10 || c.get(key{of: "0"}) == nil || c.get(key{of: "99"}) == nil || c.get(key{of: "1"}) != nil {
		t.Errorf("%d are kept, or the wrong ones", len(c.byKey))
	}
}
