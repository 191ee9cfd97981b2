package web

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image/png"
	"regexp"
	"testing"
)

// TestWebManifest_HasNameAndIcons checks that the web app manifest has the circle's name and the
// start page. Its icons must be small, match their declared sizes, and cover every size that phones
// ask for.
func TestWebManifest_HasNameAndIcons(t *testing.T) {
	w, _ := newTwoHouseEnv(t)
	b := w.newBrowser()
	page := b.Get("/login").WantHTML(`<link rel="manifest" href="/manifest.webmanifest">`)
	text := b.Get("/manifest.webmanifest")
	var m struct {
		Name  string
		Start string `json:"start_url"`
		Icons []struct{ Src, Sizes, Purpose string }
	}
	if err := json.Unmarshal([]byte(text.Body), &m); err != nil || m.Name != "Riverside" || m.Start != "/" || len(m.Icons) != 4 {
		t.Fatalf("%v: %s", err, text.Body)
	}
	icons := map[string]string{regexp.MustCompile(`apple-touch-icon" href="([^"]+)"`).FindStringSubmatch(page.Body)[1]: "180x180"}
	for _, i := range m.Icons {
		icons[i.Src] = i.Sizes
	}
	for src, size := range icons {
		data := b.Get(src)
		c, err := png.DecodeConfig(bytes.NewReader([]byte(data.Body)))
		if got := fmt.Sprintf("%dx%d", c.Width, c.Height); err != nil || data.StatusCode != 200 || got != size || len(data.Body) > 5000 {
			t.Errorf("%s: %d, %v, %s of %s, %d bytes", src, data.StatusCode, err, got, size, len(data.Body))
		}
	}
}
