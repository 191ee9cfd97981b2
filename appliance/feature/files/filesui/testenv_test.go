package filesui

import (
	"image"
	"image/jpeg"
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/frontend/web/webtest"
)

// testEnv runs the file pages on in-memory spaces, without a circle.
type testEnv struct {
	*webtest.Box
	pages *Pages
}

// newEnvWithBrowser returns a new test environment, and a browser in which Ada is logged in.
func newEnvWithBrowser(t *testing.T) (*testEnv, *pagetest.Browser) {
	t.Helper()
	w := &testEnv{Box: webtest.NewBox(t)}
	w.pages = New(Config{SpaceOpener: w, AccountLister: w, Status: w, MonotonicNow: time.Now})
	t.Cleanup(w.pages.Close)
	w.MountRoutes(w.pages.Routes())
	return w, w.NewBrowser("ada")
}

func testJPEG() string {
	var b strings.Builder
	jpeg.Encode(&b, image.NewGray(image.Rect(0, 0, 480, 320)), nil) // never fails, because it writes to memory
	return b.String()
}
