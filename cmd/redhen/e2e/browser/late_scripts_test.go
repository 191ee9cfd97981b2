//go:build night

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"redhen/provision/testtier/testkit"
)

// openBeforeScripts opens a page of the box through a proxy that holds back its upload scripts, as a
// slow box does. It waits for the file field at selector, and returns a function that lets the
// scripts through. The browser sends its cookies to the proxy too, because only the port differs.
func (p *phoneBrowser) openBeforeScripts(box *testBox, path, selector string) (sendScripts func()) {
	p.t.Helper()
	released := make(chan struct{})
	forward := httputil.NewSingleHostReverseProxy(testkit.Value(url.Parse(box.URL())))
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/chosen.mjs") {
			<-released
		}
		forward.ServeHTTP(w, r)
	}))
	sendScripts = sync.OnceFunc(func() { close(released) })
	p.t.Cleanup(func() {
		sendScripts()
		proxy.CloseClientConnections()
		proxy.Close()
	})
	evalJS[bool](p, fmt.Sprintf("location.href = %q, true", proxy.URL+path)) // navigate would wait for the scripts
	p.waitForJSValue(fmt.Sprintf("document.querySelector(%q) && location.origin", selector), proxy.URL)
	return sendScripts
}

// TestUpload_StartsForFilesChosenBeforeScriptsArrive chooses files in the plain field that a page
// shows until its scripts arrive. The scripts hide that field, so they must upload what it holds.
func TestUpload_StartsForFilesChosenBeforeScriptsArrive(t *testing.T) {
	const uploadField, siteField = "form.upload input[type=file]", "form.drop input[multiple]"
	box := newTestBox(t, t.TempDir(), "mill")
	p := newPhoneBrowser(t, "Anna", "")
	p.createCircle(box)
	page := filepath.Join(t.TempDir(), "index.html")
	testkit.Must(t, os.WriteFile(page, []byte("<h1>Choir</h1>"), 0o600))

	sendScripts := p.openBeforeScripts(box, "/files", uploadField)
	p.uploadFiles([]string{page})
	sendScripts()
	p.waitForText("“index.html” uploaded.")

	// The browser must not bring back the choice, which would upload the file again.
	evalJS[bool](p, "addEventListener('unload', () => {}), history.back(), true")
	p.waitForJSValue(`performance.getEntriesByType("navigation")[0].type + " " + document.readyState`, "back_forward complete")
	if n := evalJS[int](p, fmt.Sprintf("document.querySelector(%q).files.length", uploadField)); n != 0 {
		t.Errorf("%d files are chosen after going back", n)
	}

	sendScripts = p.openBeforeScripts(box, "/sites/new", siteField)
	p.runActions("choose a page", chromedp.SetUploadFiles(siteField, []string{page}, chromedp.NodeReady))
	sendScripts()
	p.waitForText("Published by Anna Brown")

	uploadLink, _ := p.createUploadLink(box)
	p.clearCookies()
	sendScripts = p.openBeforeScripts(box, uploadLink, uploadField)
	p.fillFields("guest", "Aunt May")
	p.uploadFiles(writeDistinctPhotos(t, 2))
	sendScripts()
	p.waitForText("Anna Brown received 2 photos from you")
}
