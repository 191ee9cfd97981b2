package web

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// getAsset requests a stylesheet or a script with the given Accept-Encoding header.
func (b *testBrowser) getAsset(path, acceptEncoding string) *http.Response {
	r := httptest.NewRequest("GET", path, nil)
	r.Header.Set("Accept-Encoding", acceptEncoding)
	return b.Do(r)
}

// compressedSize returns the number of bytes that a browser downloads for an asset, after
// compression.
func (b *testBrowser) compressedSize(path string) int {
	return len(b.ReadBody(b.getAsset(path, "gzip, deflate")))
}

func TestStaticAssets_GzippedWhenAccepted(t *testing.T) {
	b := newTestEnv(t).newBrowser()
	for _, path := range b.env.server.renderer.AssetURLs() {
		plain, res := b.ReadBody(b.getAsset(path, "gzip;q=0")), b.getAsset(path, "deflate, gzip")
		if compressed := res.Header.Get("Content-Encoding") == "gzip"; compressed == strings.HasSuffix(path, ".png") {
			t.Fatalf("%s: packed is %v", path, compressed)
		} else if !compressed {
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
