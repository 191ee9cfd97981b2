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

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

func TestRenderer_RedirectsToCanonicalPath(t *testing.T) {
	w := newTestEnv(t, fileContents{"INDEX.HTM": "home", "a.html": "html of a", "a.md": "# md of a", "b.md": "# Bee", "c/index.md": "# Sea", "d": "plain d", "d.html": "html of d",
		"Grüße & 100%?.md": "# Hello", "Photo.JPG": "photo", "news.md": "# News", "news/2026-01-02-x.md": "# Ex", "pictures/a.png": "png", "list/one.md": "# One", "app.js": "script"})
	for address, want := range map[string]string{"": "home", "a": "html of a", "a.md": "md of a</h1>", "b": "Bee</h1>", "c/": "Sea</h1>", "d": "plain d", "d.html": "html of d", "app.js": "script",
		"Gr%C3%BC%C3%9Fe%20&%20100%25%3F": "Hello", "Gru%CC%88%C3%9Fe%20&%20100%25%3F": "Hello", "photo.jpg": "photo", "news": `href="/~eggs/news/2026-01-02-x"`, "list/": `href="/~eggs/list/one"`} {
		w.get(address).WantStatus(200).WantInOrder(want)
	}
	for from, to := range map[string]string{"index.htm": "", "index": "", "a.html?x=1": "a?x=1", "b.md": "b", "b/": "b", "c": "c/", "c/index.md": "c/", "news/": "news", "list": "list/",
		"Gr%C3%BC%C3%9Fe%20&%20100%25%3F.md": "Gr%C3%BC%C3%9Fe%20&%20100%25%3F", "/c": "c/", "Photo.JPG/": "Photo.JPG"} {
		w.get(from).WantStatus(301).WantHeader("Location", "/~eggs/"+to).WantHeader("Cache-Control", "no-cache")
	}
	for _, address := range []string{"e", "pictures/", "pictures", "d/x", "c/x/y", "%00", "%ff", "feed.xml/x", strings.Repeat("a/", 3000)} {
		w.get(address).WantStatus(404).WantInOrder("Page not found")
	}
	w.get("b.md", "Accept", "*/*").WantStatus(200).WantInOrder("# Bee").WantHeader("Vary", "Accept")
	w.sendRequest("POST", "a").WantStatus(405).WantHeader("Allow", "GET, HEAD").WantInOrder("wasn’t saved")
	w.visit.BasePath = "/"
	w.get("/c").WantStatus(301).WantHeader("Location", "/c/")
}

func TestRenderer_HidesPrivateFiles(t *testing.T) {
	hidden := []string{".env", ".git/config", "_drafts/a.md", "a/_b.md", "a/.well-known/x", ".well-known/acme-challenge/x", ".well-known/.x", "_next/.env", "_updates"}
	shown := []string{".well-known/security.txt", "__external/a.js", "_astro/a.css", "_next/static/pages/_app-1.js", "assets/_commonjsHelpers-1.js"}
	all := fileContents{"index.md": "# Home"}
	for _, name := range hidden {
		all[name] = "# secret"
	}
	for _, name := range shown {
		all[name] = "open"
	}
	w := newTestEnv(t, all)
	w.putFiles("", fileContents{"app.js": "secret", "next/draft.md": "# secret", "data/updates/1.json": "secret"})
	for _, address := range append(hidden, "_drafts/a", "a/_b", "a/", ".ENV", "app.js", "../app.js", "%2e%2e/data/updates/1.json", "../next/draft", "draft", "data/updates/1.json") {
		w.get(address).WantStatus(404).WantNo("secret")
	}
	w.get("").WantNo("secret")
	for _, address := range shown {
		w.get(address).WantStatus(200).WantInOrder("open")
	}
	w.get(shown[0]).WantHeader("Access-Control-Allow-Origin", "*")
	w.visit.IsDraft = true
	w.get("draft").WantStatus(200).WantInOrder("secret")
}

func TestRenderer_MediaTypes(t *testing.T) {
	types := fileContents{"a.wasm": "application/wasm", "a.mjs": "text/javascript; charset=utf-8", "a.woff2": "font/woff2", "a.webmanifest": "application/manifest+json",
		"a.SVG": "image/svg+xml; charset=utf-8", "a.css": "text/css; charset=utf-8", "a.json": "application/json", "a.pdf": "application/pdf", "a.webp": "image/webp",
		"a.mp4": "video/mp4", "a.webm": "video/webm", "a.mp3": "audio/mpeg", "a.ics": "text/calendar; charset=utf-8", "a.txt": "text/plain; charset=utf-8", "LICENSE": "text/plain; charset=utf-8"}
	w := newTestEnv(t, types)
	for name, want := range types {
		w.get(name).WantStatus(200).WantHeader("Content-Type", want).WantHeader("X-Content-Type-Options", "nosniff")
	}
}

func TestRenderer_HandlesCharsetsAndLineEndings(t *testing.T) {
	const text = "---\ntitle: Grüße aus Köln\n---\nSchöne Grüße für die ganze Familie, und bis später in der Bäckerei.\nZweite Zeile\n"
	old, _ := charmap.Windows1252.NewEncoder().String(text)
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	w := newTestEnv(t, fileContents{"index.md": text, "old.html": old, "wide.txt": wide, "late.html": strings.Repeat("<p>plain</p>\n", 4000) + old,
		"told.html": `<meta charset="iso-8859-15">` + old, "wrong.html": `<meta charset="iso-8859-1">` + text})
	for name, want := range map[string]string{"old": "windows-1252", "late": "windows-1252", "told": "iso-8859-15", "wrong": "utf-8"} {
		w.get(name).WantHeader("Content-Type", "text/html; charset="+want)
	}
	w.get("wide.txt").WantHeader("Content-Type", "text/plain; charset=utf-16le")
	want := w.get("").WantInOrder(`lang="de"`, "<h1>Grüße aus Köln</h1>", "Bäckerei.<br>").Body
	for _, saved := range []string{old, wide, "\ufeff" + text, strings.ReplaceAll(text, "\n", "\r\n"), strings.ReplaceAll(text, "\n", "\r"), strings.ReplaceAll(text, "---", "—-")} {
		w.putFiles(site.PublicDir, fileContents{"index.md": saved})
		w.get("").WantInOrder(want)
	}
}

func TestRenderer_ConditionalRangeAndGzipRequests(t *testing.T) {
	small, large := strings.Repeat("small text ", 100), strings.Repeat("large text ", 20_000)
	all := fileContents{"small.css": small, "large.js": large, "film.mp4": large, "empty.txt": "", "index.md": "# Home"}
	w := newTestEnv(t, all)
	for _, name := range []string{"small.css", "large.js", "film.mp4"} {
		text := all[name]
		plain := w.get(name, "Accept-Encoding", "gzip;q=0").WantStatus(200).WantInOrder(text).WantHeader("Content-Encoding", "")
		w.get(name, "If-None-Match", plain.Header.Get("ETag")).WantStatus(304).WantNo("text")
		w.sendRequest("HEAD", name).WantStatus(200).WantHeader("Content-Length", fmt.Sprint(len(text))).WantHeader("ETag", plain.Header.Get("ETag")).WantNo("text")
		w.get(name, "Range", "bytes=6-9", "Accept-Encoding", "gzip").WantStatus(206).WantHeader("Content-Range", fmt.Sprint("bytes 6-9/", len(text))).WantInOrder("text").WantNo(" ")
		w.get(name, "Range", "bytes=6-9", "If-Range", `"other"`).WantStatus(200)
		w.get(name, "Range", "bytes=999999-").WantStatus(416)
		w.get(name, "Range", "bytes=0-0"+strings.Repeat(",2-2", 50)).WantStatus(200)
		gzipped := w.get(name, "Accept-Encoding", "br, gzip").WantStatus(200)
		if name == "film.mp4" {
			gzipped.WantHeader("Content-Encoding", "")
			continue
		}
		gzipped.WantHeader("Content-Encoding", "gzip").WantHeader("Vary", "Accept-Encoding").WantHeader("Content-Length", fmt.Sprint(len(gzipped.Body)))
		r, err := gzip.NewReader(strings.NewReader(gzipped.Body))
		w.must(nil, err)
		if got, err := io.ReadAll(r); err != nil || string(got) != text || gzipped.Header.Get("ETag") == plain.Header.Get("ETag") {
			t.Errorf("%s unpacks to %d bytes, %v; tags %s and %s", name, len(got), err, gzipped.Header.Get("ETag"), plain.Header.Get("ETag"))
		}
		w.get(name, "Accept-Encoding", "gzip", "If-None-Match", gzipped.Header.Get("ETag")).WantStatus(304)
	}
	w.get("empty.txt").WantStatus(200).WantHeader("Content-Length", "0")
	w.sendRequest("HEAD", "nothing").WantStatus(404).WantNo("<")

	same, other := w.get("large.js").Header.Get("ETag"), w.get("small.css").Header.Get("ETag")
	w.putFiles(site.DraftDir, fileContents{"large.js": large, "small.css": strings.ToUpper(small)})
	w.move(site.DraftDir, site.PublicDir)
	w.get("large.js", "If-None-Match", same).WantStatus(304)
	w.get("small.css", "If-None-Match", other).WantStatus(200).WantInOrder("SMALL")
}

func TestRenderer_CacheControl(t *testing.T) {
	w := newTestEnv(t, fileContents{"index.md": "# Home", "a.css": "a"})
	w.putFiles(site.DraftDir, fileContents{"a.css": "b"})
	const year = "max-age=31536000, immutable"
	w.get("a.css").WantHeader("Cache-Control", "no-cache").WantHeader("X-Robots-Tag", "")
	w.get("a.css?v=1").WantHeader("Cache-Control", year)
	w.get("?v=1").WantHeader("Cache-Control", "no-cache")
	w.get("b.css?v=1").WantHeader("Cache-Control", "private, no-cache")
	w.get(defaultStylePath+"?v="+w.renderer.defaultStyle.etag).WantInOrder("--accent").WantHeader("Cache-Control", year)
	w.get(defaultStylePath+"?v=of-another-release").WantHeader("Cache-Control", "no-cache")
	w.visit.IsDraft = true
	w.get("a.css?v=1").WantInOrder("b").WantHeader("Cache-Control", "private, no-cache").WantHeader("X-Robots-Tag", "noindex")
	w.visit.IsDraft = false
	for a := range circlestate.AudiencePublic {
		w.visit.Site.Audience = a
		w.get("").WantHeader("Cache-Control", "private, no-cache").WantHeader("X-Robots-Tag", "noindex")
		w.get("a.css?v=1").WantHeader("Cache-Control", "private, "+year)
	}
}

func TestRenderer_PageETagCoversAllInputs(t *testing.T) {
	w := newTestEnv(t, fileContents{"a.md": "# A"})
	for what, change := range map[string]func(){
		"its text":         func() { w.putFiles(site.PublicDir, fileContents{"a.md": "# A\n\nmore"}) },
		"another page":     func() { w.putFiles(site.PublicDir, fileContents{"b.md": "# B"}) },
		"a style":          func() { w.putFiles(site.PublicDir, fileContents{"style.css": "a"}) },
		"news, deep below": func() { w.putFiles(site.PublicDir, fileContents{"a/b/2026-01-01.md": "# C"}) },
		"the site's title": func() { w.visit.Site.Title = "Hens" },
		"the address":      func() { w.visit.BasePath = "/" },
	} {
		tag := w.get("a").Header.Get("ETag")
		w.putFiles("/data", fileContents{"record": what})
		w.get("a", "If-None-Match", tag).WantStatus(304)
		if change(); w.get("a", "If-None-Match", tag).StatusCode != 200 {
			t.Errorf("%s changed, and the page did not", what)
		}
	}
}

func TestRenderer_NotFoundPages(t *testing.T) {
	w := newTestEnv(t, nil)
	w.get("").WantStatus(404).WantInOrder("<h1>Eggs</h1>", "There’s nothing here yet").WantNo("@site-page.unpublished", "@site-page.no-index")
	w.visit.IsDraft = true
	w.putFiles(site.DraftDir, fileContents{"Shop.html": "<title>The &lt;shop&gt;</title>"})
	w.get("").WantStatus(404).WantInOrder("no home page yet", "index.html", `href="/~eggs/Shop"`, "The &lt;shop&gt;")
	w.visit.Translator = i18n.ForLanguage("de")
	w.get("x").WantStatus(404).WantInOrder(`lang="de"`, "Seite nicht gefunden", `href="/~eggs/"`)
	w.putFiles(site.DraftDir, fileContents{"404.md": "# Gone\n\n![](hen.png)"})
	w.get("a/b/c").WantStatus(404).WantInOrder("Gone", `src="/~eggs/hen.png"`).WantHeader("ETag", "")
	w.putFiles(site.DraftDir, fileContents{"404.html": "our own"})
	w.get("x", "Range", "bytes=0-1").WantStatus(404).WantInOrder("our own")
}

func TestRenderer_UnreachableContentIs503(t *testing.T) {
	w := newTestEnv(t, fileContents{"index.md": strings.Repeat("text ", 9000), "film.mp4": strings.Repeat("film ", 90_000)})
	w.get("film.mp4").WantStatus(200)
	w.store.MakeChunksUnavailable()
	for _, address := range []string{"", "film.mp4"} {
		w.get(address).WantStatus(http.StatusServiceUnavailable).WantInOrder("Try again").WantHeader("Retry-After", "10")
	}
}

func siteVersion(name string) fileContents {
	return fileContents{"index.md": "# Home " + name + "\n\nText " + name, "about.md": "# About " + name, "news/2026-01-01-" + name + ".md": "# News " + name}
}

// A response, and everything that is cached for it, comes from a single version of the site. This
// holds whenever a publish or its undo happens between the reads of the request.
func TestRenderer_RequestSeesOneVersion(t *testing.T) {
	w := newTestEnv(t, siteVersion("one"))
	w.putFiles(site.DraftDir, siteVersion("two"))
	now, other := "one", "two"
	swap := func() {
		w.move(site.PublicDir, "/aside")
		w.move(site.DraftDir, site.PublicDir)
		w.move("/aside", site.DraftDir)
		now, other = other, now
	}
	const numReads = 12
	for first := 1; first <= numReads; first++ {
		for second := first + 1; second <= numReads+1; second++ {
			sem, n := make(semaphore, 1), 0
			w.renderer.cache = newLRUCache(maxCacheBytes)
			w.beforeRead = func() {
				sem <- struct{}{}
				defer sem.release()
				if n++; n == first || n == second && second <= numReads {
					swap()
				}
			}
			if text := w.get("").WantStatus(200).WantInOrder("About", "Home", "Text", "News").Body; strings.Contains(text, " one") == strings.Contains(text, " two") {
				t.Fatalf("published at readings %d and %d:\n%s", first, second, text)
			}
			w.beforeRead = func() {}
			for range 2 {
				w.get("").WantInOrder("About "+now, "Text "+now, "News "+now).WantNo(" " + other)
				swap()
			}
		}
	}
}

func TestRenderer_ServesSiteUnderConstantWrites(t *testing.T) {
	w := newTestEnv(t, siteVersion("one"))
	sem, n := make(semaphore, 1), 0
	w.beforeRead = func() {
		sem <- struct{}{}
		defer sem.release()
		n++
		w.putFiles(site.PublicDir, fileContents{"counter.txt": fmt.Sprint(n)})
	}
	w.get("").WantStatus(200).WantInOrder("Text one")
}

func TestRenderer_CachedRequestNeedsOneRead(t *testing.T) {
	w := newTestEnv(t, siteVersion("one"))
	for _, address := range []string{"", "news/", "feed.xml", "missing"} {
		w.beforeRead = func() {}
		w.get(address)
		n := 0
		w.beforeRead = func() { n++ }
		if w.get(address); n != 1 {
			t.Errorf("/%s: %d readings", address, n)
		}
	}
}

func TestLRUCache_EvictsLeastRecentlyUsed(t *testing.T) {
	c := newLRUCache(10_000)
	for i := range 100 {
		c.put(cacheKey{version: fmt.Sprint(i)}, &responseBody{uncompressed: make([]byte, 1000)})
		c.get(cacheKey{version: "0"})
	}
	if c.entries.Len() > 10 || c.get(cacheKey{version: "0"}) == nil || c.get(cacheKey{version: "99"}) == nil || c.get(cacheKey{version: "1"}) != nil {
		t.Errorf("%d are kept, or the wrong ones", c.entries.Len())
	}
}
