//go:build e2e && night

package upgrade

import (
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	"redhen/cmd/redhen/boxproc"
)

// deviceProxy stands between one app and the box that the circle's name leads to at the moment. It
// records the app's requests.
type deviceProxy struct {
	*httptest.Server
	// jar, if it is not nil, keeps the cookies that a running app has and a command forgets at its exit.
	jar http.CookieJar

	mu       sync.Mutex // guards the fields below
	target   string
	requests []string // each is "METHOD PATH"
}

func newDeviceProxy(t *testing.T, keepsCookies bool) *deviceProxy {
	p := &deviceProxy{}
	if keepsCookies {
		p.jar, _ = cookiejar.New(nil) // never fails
	}
	proxy := &httputil.ReverseProxy{
		Rewrite:        p.rewrite,
		ModifyResponse: p.storeCookies,
		Transport:      &http.Transport{DisableKeepAlives: true}, // boxes restart between the runs of an app
	}
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Otherwise the server closes the request's body when the response begins.
		if err := http.NewResponseController(w).EnableFullDuplex(); err != nil {
			t.Error(err)
		}
		proxy.ServeHTTP(w, r)
		r.Body.Close()
	}))
	t.Cleanup(p.Close)
	return p
}

// cookieSite is the address under which the jar keeps the cookies of all boxes.
var cookieSite = &url.URL{Scheme: "http", Host: "circle.test", Path: "/"}

func (p *deviceProxy) rewrite(r *httputil.ProxyRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r.SetURL(&url.URL{Scheme: "http", Host: p.target})
	r.Out.Host = r.In.Host
	p.requests = append(p.requests, r.In.Method+" "+r.In.URL.Path)
	if p.jar == nil {
		return
	}
	r.Out.Header.Del("Cookie")
	for _, c := range p.jar.Cookies(cookieSite) {
		r.Out.AddCookie(c)
	}
}

func (p *deviceProxy) storeCookies(r *http.Response) error {
	if p.jar != nil {
		p.jar.SetCookies(cookieSite, r.Cookies())
	}
	return nil
}

// record forwards the app's requests to a box while run is running. It returns the WebDAV requests, apart
// from listings, and the number of listings. The paths of files are relative to the user's folder.
func (p *deviceProxy) record(b *boxproc.Box, login string, run func()) (transfers []string, listings int) {
	p.mu.Lock()
	p.target = b.HTTPAddr
	p.requests = nil
	p.mu.Unlock()
	run()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, request := range p.requests {
		if strings.HasPrefix(request, "PROPFIND ") {
			listings++
		} else if strings.Contains(request, " /remote.php/") {
			transfers = append(transfers, strings.Replace(request, "/remote.php/dav/files/"+login+"/", "", 1))
		}
	}
	return transfers, listings
}
