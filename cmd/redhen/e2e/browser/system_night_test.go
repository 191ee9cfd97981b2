//go:build night

package browser

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"redhen/provision/testtier/testkit"
)

// TestSystemPages_ShowLogAndRestart has Anna read the system log and restart her box.
func TestSystemPages_ShowLogAndRestart(t *testing.T) {
	mill, p := newTestBox(t, t.TempDir(), "mill"), newPhoneBrowser(t, "Anna", "")
	p.createCircle(mill)
	p.visitAndCheckPage(mill.URL(), "box-system", "/settings/box", "Restart or shut down")
	p.tapSetting("Diagnostics")
	p.waitForText("Download log", "Recent messages")
	p.checkPage("system-log")
	p.visitAndCheckPage(mill.URL(), "shutdown-refused", "/box/shutdown", "doesn’t control the computer")

	proxy := newRestartProxy(t, mill)
	p.logInAtURL(proxy.url, "anna", annaPassword)
	p.visitAndCheckPage(proxy.url, "restart", "/box/restart", "Only redhen restarts")
	p.tap("Restart")
	p.waitForText("Leave the box plugged in.")
	p.checkPage("restarting")
	testkit.Eventually(t, pageTimeout, 100*time.Millisecond, func() error {
		if !proxy.hasDroppedHealthCheck.Load() {
			return errors.New("the page does not check whether the box is back")
		}
		return nil
	})
	proxy.isDown.Store(false)
	p.waitForText("No photos yet")
}

// restartProxy imitates a box that stops as soon as it has accepted a restart, so that the browser can
// fetch nothing more for the next page.
type restartProxy struct {
	url                           string
	isDown, hasDroppedHealthCheck atomic.Bool
}

func newRestartProxy(t testing.TB, box *testBox) *restartProxy {
	p := &restartProxy{}
	forward := httputil.NewSingleHostReverseProxy(testkit.Value(url.Parse(box.URL())))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.isDown.Load() {
			if r.URL.Path == "/healthz" {
				p.hasDroppedHealthCheck.Store(true)
			}
			panic(http.ErrAbortHandler) // closes the connection without a response
		}
		if r.Method == http.MethodPost && r.URL.Path == "/box/restart" {
			p.isDown.Store(true)
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	p.url = server.URL
	return p
}
