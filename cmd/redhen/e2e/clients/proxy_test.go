//go:build e2e

package clients

import (
	"io"
	"log"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"redhen/cmd/redhen/boxproc"
)

// recordingProxy is one that leads now to this box and now to that, as a circle's public name does. It notes what is asked.
type recordingProxy struct {
	*httptest.Server
	bodyBytes atomic.Int64 // of the bodies, both ways

	mu       sync.Mutex // guards what follows
	target   *url.URL
	recorded []string       // "METHOD PATH"
	jar      http.CookieJar // nil: the programs' own cookies pass
}

func newRecordingProxy(t testing.TB, to *boxproc.Box) *recordingProxy {
	a := &recordingProxy{}
	a.setTarget(to)
	proxy := &httputil.ReverseProxy{Rewrite: a.rewriteRequest, ModifyResponse: a.modifyResponse, ErrorLog: log.New(io.Discard, "", 0)}
	a.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Otherwise the server closes the request's body when the answer begins. If the proxy has
		// not yet read that body's end, it drops its connection in the middle of the answer.
		if err := http.NewResponseController(w).EnableFullDuplex(); err != nil {
			t.Error(err)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(a.Close)
	return a
}

func (a *recordingProxy) setTarget(b *boxproc.Box) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.target = &url.URL{Scheme: "http", Host: b.HTTPAddr}
}

// resetCookieJar makes the runs of a command one app that is open: that keeps its cookies until it is
// started anew, which is this call, and the command forgets them after each run.
func (a *recordingProxy) resetCookieJar() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.jar, _ = cookiejar.New(nil) // never fails
}

func (a *recordingProxy) rewriteRequest(r *httputil.ProxyRequest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	r.SetURL(a.target)
	r.Out.Host = r.In.Host
	a.recorded = append(a.recorded, r.In.Method+" "+r.In.URL.Path)
	a.bodyBytes.Add(max(r.In.ContentLength, 0))
	if a.jar != nil {
		r.Out.Header.Del("Cookie")
		for _, c := range a.jar.Cookies(r.Out.URL) { // all boxes have one host
			r.Out.AddCookie(c)
		}
	}
}

func (a *recordingProxy) modifyResponse(r *http.Response) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.jar != nil {
		a.jar.SetCookies(r.Request.URL, r.Cookies())
	}
	r.Body = countingReader{r.Body, &a.bodyBytes}
	return nil
}

type countingReader struct {
	io.ReadCloser
	total *atomic.Int64
}

func (c countingReader) Read(b []byte) (int, error) {
	n, err := c.ReadCloser.Read(b)
	c.total.Add(int64(n))
	return n, err
}

// requestLog are those of one run.
type requestLog []string

// takeRequests returns what was asked since the last call.
func (a *recordingProxy) takeRequests() requestLog {
	a.mu.Lock()
	defer a.mu.Unlock()
	recorded := a.recorded
	a.recorded = nil
	return recorded
}

// countPrefix returns how many begin so.
func (r requestLog) countPrefix(prefix string) (n int) {
	for _, request := range r {
		if strings.HasPrefix(request, prefix) {
			n++
		}
	}
	return n
}

// countTransfers counts the files and parts that went up or down.
func (r requestLog) countTransfers() int {
	return r.countPrefix("PUT /remote.php/") + r.countPrefix("GET /remote.php/")
}
