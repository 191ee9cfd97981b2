package web

import (
	"compress/gzip"
	"io"
	"net/http/httptest"
	"strings"
	"testing"

	"redhen/appliance/frontend/page/pagetest"
)

// getAsset requests a stylesheet or a script with the given Accept-Encoding header.
func (b *testBrowser) getAsset(path, acceptEncoding string) pagetest.Response {
	r := httptest.NewRequest("GET", path, nil)
	r.Header.Set("Accept-Encoding", acceptEncoding)
	return b.Send(r)
}

// compressedSize returns the number of bytes that a browser downloads for an asset, after
// compression.
func (b *testBrowser) compressedSize(path string) int {
	return len(b.getAsset(path, "gzip, deflate").Body)
}

func TestStaticAssets_GzippedWhenAccepted(t *testing.T) {
	b := newTestEnv(t).newBrowser()
	for _, path := range b.env.server.renderer.AssetURLs() {
		plain, res := b.getAsset(path, "gzip;q=0").Body, b.getAsset(path, "deflate, gzip")
		if compressed := res.Header.Get("Content-Encoding") == "gzip"; compressed == strings.HasSuffix(path, ".png") {
			t.Fatalf("%s: packed is %v", path, compressed)
		} else if !compressed {
			continue
		}
		r, err := gzip.NewReader(strings.NewReader(res.Body))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r); err != nil || string(got) != plain {
			t.Errorf("%s is another when it is unpacked: %v", path, err)
		}
	}
}
