package web

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// asset asks for a stylesheet or a script with some codings.
func (b *browser) asset(path, codings string) *http.Response {
	r := httptest.NewRequest("GET", path, nil)
	r.Header.Set("Accept-Encoding", codings)
	return b.do(r)
}

// loads is how many bytes of it go over the line to a browser.
func (b *browser) loads(path string) int { return len(b.body(b.asset(path, "gzip, deflate"))) }

func TestStylesAndScriptsArePackedForWhoTakesThat(t *testing.T) {
	b := newWorld(t).browser()
	for _, path := range b.w.server.site.Assets() {
		plain, res := b.body(b.asset(path, "gzip;q=0")), b.asset(path, "deflate, gzip")
		if packed := res.Header.Get("Content-Encoding") == "gzip"; packed == strings.HasSuffix(path, ".png") {
			t.Fatalf("%s: packed is %v", path, packed)
		} else if !packed {
			continue
		}
		r, err := gzip.NewReader(res.Body)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r); err != nil || string(got) != plain {
			t.Errorf("%s is another when it is unpacked: %v", path, err)
		}
	}
}
