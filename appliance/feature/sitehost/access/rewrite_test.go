package access

import (
	"bytes"
	"cmp"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

const testBase = "/~eggs/=T/"

func TestRebasePage_RewritesRootRelativeURLs(t *testing.T) {
	for _, want := range []string{ // § stands for a URL's leading slash, which must be replaced by the site's base path
		`<a href="§">x</a><A HREF='§a b'>x</A><img src=§a.png alt="/b"><a href=§>x</a>`,
		`<a href="//elsewhere.example/"></a><a href="/~choir/"></a><a href="a/b"></a><a href="https://e.example/a"></a>`,
		`<img srcset="§a.png 1x, §b,/c.png 2x" data-src="/d" title='src="/e"'>`,
		`<style>@import "§a.css"; p { background: URL( '§b.png'), url(//c/d), url(e/f) }</style>url(/g)`,
		`<p style="background: url(§a.png)">href="/b"<!-- <a href="/c"> --><textarea><a href="/d"></textarea>`,
		`<meta http-equiv="refresh" content="0; URL=§new"><meta content="/a"><noscript><img src="§a"></noscript>`,
		"\xef\xbb\xbf<p>Gr\xfc\xdfe\r\n<a\r\nhref = \"§\xe4\">&amp;<a href=\"/half",
	} {
		if got := rebasePage([]byte(strings.ReplaceAll(want, "§", "/")), testBase); string(got) != strings.ReplaceAll(want, "§", testBase) {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestRebasePage_KeepsGeneratedSitesWorking(t *testing.T) {
	for page, want := range map[string]string{ // § stands for the base path, and an empty value means no change
		`<link rel="preload stylesheet" href=/a.css integrity="x" crossorigin>`: `<link rel="preload stylesheet" href=§a.css  crossorigin>`,
		`<script src="a.js" INTEGRITY=x>`:                                       `<script src="a.js" crossorigin="anonymous" INTEGRITY=x>`,
		`<script src="a.js" integrity=x crossorigin=use-credentials>`:           `<script src="a.js" integrity=x crossorigin="anonymous">`,
		`<script type="importmap">{"imports": {"a": "/a.js"}}`:                  `{"imports": {"a": "§a.js"}}`,
		`<img src="/~eggs/a.png"><a href="/~eggs/=/"><a href="/~eggs2/">`:       `<img src="§a.png"><a href="/~eggs/=/"><a href="/~eggs2/">`,
		`<link rel=stylesheet href="//cdn.example/a.css" integrity=x>`:          "",
	} {
		want = cmp.Or(strings.ReplaceAll(want, "§", testBase), page)
		if got := string(rebasePage([]byte(page), testBase)); !strings.HasSuffix(got, want) {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestRebasePage_LeavesScriptsUnchanged(t *testing.T) {
	script := `<script>x = '<a href="/a">'</script><script src="b.js"></script>`
	got := string(rebasePage([]byte("<p>"+script), testBase))
	if !strings.HasSuffix(got, script) || strings.Count(got, "importmap") != 1 || !strings.HasPrefix(got, "<p><script data-base") {
		t.Errorf("got %s", got)
	}
}

func TestSandboxWriter_EnforcesHeadersAndKeepsBodyIntact(t *testing.T) {
	small, large := `<a href="/">`, `<a href="/">`+strings.Repeat("x", maxRewriteBytes)
	for _, c := range []struct{ kind, encoding, body, want string }{
		{"text/html; charset=utf-8", "", small, `<a href="` + testBase + `">`},
		{"text/html", "gzip", small, `<a href="` + testBase + `">`},
		{"text/plain", "", small, small},
		{"text/html", "", large, large},
	} {
		rec := httptest.NewRecorder()
		w, body := &sandboxWriter{ResponseWriter: rec, siteBasePath: testBase, reserveMemory: func(int64) error { return nil }}, []byte(c.body)
		if c.encoding != "" {
			body = gzipBytes(body)
		}
		for name, value := range map[string]string{"Content-Type": c.kind, "Content-Encoding": c.encoding, "Content-Security-Policy": "img-src *", "Set-Cookie": "a=b"} {
			w.Header().Set(name, value)
		}
		w.Write(body[:5])
		w.Write(body[5:])
		w.finish()
		got, h := rec.Body.Bytes(), rec.Result().Header
		if c.encoding != "" {
			got, _ = (&sandboxWriter{bufferedBody: got, reserveMemory: w.reserveMemory}).gunzipBuffered()
		}
		if string(got) != c.want || rec.Code != http.StatusOK || h.Get("Content-Security-Policy") != sandboxPolicy || h.Get("Set-Cookie") != "" {
			t.Errorf("%s %s: got %.60q with %v", c.kind, c.encoding, got, h)
		}
	}
}

// FuzzRebase checks that prefixing the root-relative URLs of a page with the base path "/" changes
// nothing, provided that the page has no scripts and no link elements.
func FuzzRebase(f *testing.F) {
	for _, seed := range []string{`<a href="/a"><style>url(/b)</style>`, "<a\x00 src=/", `<img srcset=", /`, "<noscript><plaintext>"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, page []byte) {
		if got := rebasePage(page, "/"); !bytes.Equal(got, page) && !bytes.Contains(got, []byte(rebaseScript)) && !bytes.Contains(bytes.ToLower(page), []byte("<link")) {
			t.Errorf("%q became %q", page, got)
		}
	})
}

// FuzzAddress checks that no path redirects a browser to another host, or lets the site server go
// above the root of the site.
func FuzzAddress(f *testing.F) {
	for _, seed := range []string{"/", "/=key//e.example", "/%3Ddraft/a%20b", "/a/%2e%2e/b", "/=/%5ce.example", "/%zz"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, rest string) {
		a, ok := parseSitePath(rest)
		if ok && (strings.HasPrefix(a.rawPath, "/") || strings.Contains(a.rawPath, `\`) || a.path[0] != '/' || strings.Contains(a.path+"/", "/../")) {
			t.Errorf("%q gives %+v", rest, a)
		}
	})
}
