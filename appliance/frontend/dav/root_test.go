package dav

import (
	"net/http/httptest"
	"strings"
	"testing"
)

// TestWindows_DiscoversFolderFromServerRoot checks the requests of Windows, which queries the root
// of the server first and then every folder on the way down. No folder may have a date in the year
// 1.
func TestWindows_DiscoversFolderFromServerRoot(t *testing.T) {
	d := newTestServer(t)
	send := func(method, path, depth string, password bool) *httptest.ResponseRecorder {
		r, w := httptest.NewRequest(method, path, nil), httptest.NewRecorder()
		r.Header.Set("User-Agent", "Microsoft-WebDAV-MiniRedir/10.0.19045")
		r.Header.Set("Depth", depth)
		if password {
			r.SetBasicAuth(testName, testPassword)
		}
		NewHandler(d.cfg).ServeHTTP(w, r)
		return w
	}
	if w := send("OPTIONS", "/", "", false); w.Code != 200 || w.Header().Get("MS-Author-Via") != "DAV" || w.Header().Get("DAV") != "1, 2" {
		t.Errorf("got %d, %v", w.Code, w.Header())
	}
	if w := send("PROPFIND", "/", "0", false); w.Code != 401 {
		t.Errorf("got %d", w.Code)
	}
	for path, child := range map[string]string{"/": "/dav/", "/dav": "/dav/anna/", "/dav/": "/dav/anna/"} {
		for depth, want := range map[string]bool{"0": false, "1": true} {
			w := send("PROPFIND", path, depth, true)
			if found := strings.Contains(w.Body.String(), "<D:href>"+child+"</D:href>"); w.Code != 207 || found != want {
				t.Errorf("%s, depth %s: got %d %s", path, depth, w.Code, w.Body)
			}
			if strings.Contains(w.Body.String(), " 0001 ") || !strings.Contains(w.Body.String(), "<D:quota-available-bytes>2000<") {
				t.Errorf("%s, depth %s: got %s", path, depth, w.Body)
			}
		}
	}
	for _, path := range []string{"/desktop.ini", "/dav/desktop.ini", "/dav/anna/desktop.ini", "/other/"} {
		if w := send("PROPFIND", path, "0", true); w.Code != 404 {
			t.Errorf("%s: got %d", path, w.Code)
		}
	}
}

// TestPropfind_ReportsQuotaForEveryFolder checks that every folder reports its used and available
// bytes to a client that requests those properties by name.
func TestPropfind_ReportsQuotaForEveryFolder(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "MKCOL", "/dir", "")
	body := `<D:propfind xmlns:D="DAV:"><D:prop><D:quota-available-bytes/><D:quota-used-bytes/></D:prop></D:propfind>`
	for _, path := range []string{"", "/", "/dir"} {
		d.expectStatus(207, "PROPFIND", path, body, "Depth: 0").WantHTML(">2000</D:quota-available-bytes>", ">1000</D:quota-used-bytes>")
	}
}

// TestGet_RedirectsBrowserToWebInterface checks that a browser is redirected to the web interface.
// Users tend to try the URL of a folder in a browser first.
func TestGet_RedirectsBrowserToWebInterface(t *testing.T) {
	d := newTestServer(t)
	d.expectStatus(201, "MKCOL", "/Old%20hens", "")
	own := strings.TrimPrefix(newAuthedRequest(d, "GET", "/", nil).URL.Path, "/dav")
	for path, want := range map[string]string{"/": "/files", own: "/files" + strings.TrimSuffix(own, "/"), own + "Old%20hens/": "/files" + own + "Old%20hens"} {
		r, w := httptest.NewRequest("GET", "/dav"+path, nil), httptest.NewRecorder()
		r.Header.Set("Accept", "text/html,application/xhtml+xml,*/*;q=0.8")
		r.SetBasicAuth(testName, testPassword)
		NewHandler(d.cfg).ServeHTTP(w, r)
		if got := w.Header().Get("Location"); w.Code != 303 || got != want {
			t.Errorf("%s: %d to %q, want %q", path, w.Code, got, want)
		}
	}
	d.expectStatus(405, "GET", "/Old%20hens", "") // other clients must not mistake a web page for the file
}
