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
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"redhen/provision/testtier/testkit"
)

// slowScripts is a proxy that can hold back the scripts of a box's pages, as a slow box does. The
// browser sends its cookies to the proxy too, because only the port differs.
type slowScripts struct {
	browser *phoneBrowser
	url     string
	// Scripts wait until the channel in gate is closed. The one in nextGate replaces it only when the
	// next page is requested, because waiting scripts of the old page could take all connections.
	gate, nextGate atomic.Value
	// release lets the scripts of the page that was last opened through.
	release func()
}

func newSlowScripts(p *phoneBrowser, box *testBox) *slowScripts {
	s := &slowScripts{browser: p, release: func() {}}
	forward := httputil.NewSingleHostReverseProxy(testkit.Value(url.Parse(box.URL())))
	forward.ModifyResponse = func(response *http.Response) error {
		if response.Request.Header.Get("Sec-Fetch-Mode") == "navigate" {
			s.gate.Store(s.nextGate.Load())
		}
		if strings.HasSuffix(response.Request.URL.Path, ".mjs") {
			<-s.gate.Load().(chan struct{})
			response.Header.Set("Cache-Control", "no-store") // the next page must wait too
		}
		return nil
	}
	proxy := httptest.NewServer(forward)
	s.url = proxy.URL
	p.t.Cleanup(func() {
		s.release()
		proxy.CloseClientConnections()
		proxy.Close()
	})
	return s
}

// open opens a page without its scripts, and waits for the element at selector.
func (s *slowScripts) open(path, selector string) {
	p := s.browser
	p.t.Helper()
	gate := make(chan struct{})
	s.nextGate.Store(gate)
	s.release = sync.OnceFunc(func() { close(gate) })
	evalJS[bool](p, fmt.Sprintf("window.isOldPage = true, location.href = %q, true", s.url+path)) // navigate would wait for the scripts
	p.waitForJSValue(fmt.Sprintf("!window.isOldPage && document.querySelector(%q) && document.readyState", selector), "interactive")
}

// releaseAndWait lets the scripts through, and waits until they have run.
func (s *slowScripts) releaseAndWait() {
	s.browser.t.Helper()
	s.release()
	s.browser.waitForJSValue("document.readyState", "complete")
}

// TestUpload_StartsForFilesChosenBeforeScriptsArrive chooses files in the plain field that a page
// shows until its scripts arrive. The scripts hide that field, so they must upload what it holds.
func TestUpload_StartsForFilesChosenBeforeScriptsArrive(t *testing.T) {
	const uploadField, siteField = "form.upload input[type=file]", "form.drop input[multiple]"
	box := newTestBox(t, t.TempDir(), "mill")
	p := newPhoneBrowser(t, "Anna", "")
	p.createCircle(box)
	scripts := newSlowScripts(p, box)
	page := filepath.Join(t.TempDir(), "index.html")
	testkit.Must(t, os.WriteFile(page, []byte("<h1>Choir</h1>"), 0o600))

	scripts.open("/files", uploadField)
	p.uploadFiles([]string{page})
	scripts.release()
	p.waitForText("“index.html” uploaded.")

	// The browser must not bring back the choice, which would upload the file again.
	evalJS[bool](p, "addEventListener('unload', () => {}), history.back(), true")
	p.waitForJSValue(`performance.getEntriesByType("navigation")[0].type + " " + document.readyState`, "back_forward complete")
	if n := evalJS[int](p, fmt.Sprintf("document.querySelector(%q).files.length", uploadField)); n != 0 {
		t.Errorf("%d files are chosen after going back", n)
	}

	scripts.open("/sites/new", siteField)
	p.runActions("type a title", chromedp.SendKeys("#f-called", "Tenors"))
	p.runActions("choose a page", chromedp.SetUploadFiles(siteField, []string{page}, chromedp.NodeReady))
	scripts.release()
	p.waitForText("Published by Anna Brown")
	p.waitForPath("/site/tenors")

	uploadLink, _ := p.createUploadLink(box)
	p.clearCookies()
	scripts.open(uploadLink, uploadField)
	p.fillFields("guest", "Aunt May")
	p.uploadFiles(writeDistinctPhotos(t, 2))
	scripts.release()
	p.waitForText("Anna Brown received 2 photos from you")
}

func TestSiteEditor_KeepsWhatWasEnteredBeforeScriptsArrive(t *testing.T) {
	const editor, pictureField = siteAdminPath + "/edit?file=index.md", ".add-picture [name=picture]"
	p, box := newSiteOwner(t)
	scripts := newSlowScripts(p, box)

	scripts.open(editor, "#f-body")
	p.fillFields("body", "Six for two coins.")
	scripts.releaseAndWait()
	p.tap("Use the simple editor")
	p.waitForJSValue(`document.querySelector(".formatted").textContent.trim()`, "Six for two coins.")
	p.tap("Save")
	p.waitForText("There are unpublished changes.")

	for i, photo := range writeDistinctPhotos(t, 2) {
		scripts.open(editor+[]string{"", "&source"}[i], pictureField)
		p.runActions("choose a picture", chromedp.SetUploadFiles(pictureField, []string{photo}, chromedp.NodeReady))
		scripts.release()
		p.waitForText("@sites.picture.done")
	}
	p.waitForJSValue(`document.querySelector("[name=text]").value.split("![").length - 1`, "2")
}

func TestTextEditor_GuardsTextTypedBeforeScriptsArrive(t *testing.T) {
	const asksBeforeClosing = `!dispatchEvent(new Event("beforeunload", { cancelable: true }))`
	p, box := newGridOwner(t)
	p.navigate(box.URL() + "/files")
	p.uploadFiles([]string{writeTextFile(t, "List.txt", "\r\neggs\r\n")})
	p.waitForText("“List.txt” uploaded.")
	scripts := newSlowScripts(p, box)

	scripts.open("/edit/anna/List.txt", "#f-text")
	scripts.releaseAndWait()
	if evalJS[bool](p, asksBeforeClosing) {
		t.Fatal("closing the tab asks although nothing was typed")
	}

	scripts.open("/edit/anna/List.txt", "#f-text")
	p.fillFields("text", "milk")
	scripts.releaseAndWait()
	if !evalJS[bool](p, asksBeforeClosing) {
		t.Error("closing the tab does not ask")
	}
}

func TestAlbumPicker_KeepsTicksSetBeforeScriptsArrive(t *testing.T) {
	p, box := newGridOwner(t)
	p.navigate(box.URL() + "/photos")
	p.uploadPhotos(writeDistinctPhotos(t, 2))
	p.navigate(box.URL() + "/albums")
	p.tap("New album")
	p.fillFields("title", "Summer")
	p.tap("Create")
	p.tap("Add photos")
	p.waitForText("@album.mine.text")
	picker := evalJS[string](p, "location.pathname")
	scripts := newSlowScripts(p, box)

	// The search shows the same photos, on a second page that takes over the ticks of the first.
	for i, query := range []string{"", "?q=jpg"} {
		scripts.open(picker+query, ".ticks input")
		evalJS[bool](p, fmt.Sprintf(`document.querySelectorAll(".ticks input")[%d].click(), true`, i))
		scripts.releaseAndWait()
		p.waitForText(fmt.Sprintf("%d selected", i+1))
	}
}
