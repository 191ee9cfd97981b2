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

// address is one that leads now to this box and now to that, as a circle's public name does. It notes what is asked.
type address struct {
	*httptest.Server
	bytes atomic.Int64 // of the bodies, both ways

	mu    sync.Mutex // guards what follows
	box   *url.URL
	asked []string       // "METHOD PATH"
	jar   http.CookieJar // nil: the programs' own cookies pass
}

func newAddress(t testing.TB, to *boxproc.Box) *address {
	a := &address{}
	a.leadTo(to)
	proxy := &httputil.ReverseProxy{Rewrite: a.pass, ModifyResponse: a.passBack, ErrorLog: log.New(io.Discard, "", 0)}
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

func (a *address) leadTo(b *boxproc.Box) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.box = &url.URL{Scheme: "http", Host: b.HTTP}
}

// keepCookies makes the runs of a command one app that is open: that keeps its cookies until it is
// started anew, which is this call, and the command forgets them after each run.
func (a *address) keepCookies() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.jar, _ = cookiejar.New(nil) // never fails
}

func (a *address) pass(r *httputil.ProxyRequest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	r.SetURL(a.box)
	r.Out.Host = r.In.Host
	a.asked = append(a.asked, r.In.Method+" "+r.In.URL.Path)
	a.bytes.Add(max(r.In.ContentLength, 0))
	if a.jar != nil {
		r.Out.Header.Del("Cookie")
		for _, c := range a.jar.Cookies(r.Out.URL) { // all boxes have one host
			r.Out.AddCookie(c)
		}
	}
}

func (a *address) passBack(r *http.Response) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.jar != nil {
		a.jar.SetCookies(r.Request.URL, r.Cookies())
	}
	r.Body = counted{r.Body, &a.bytes}
	return nil
}

type counted struct {
	io.ReadCloser
	bytes *atomic.Int64
}

func (c counted) Read(b []byte) (int, error) {
	n, err := c.ReadCloser.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

// requests are those of one run.
type requests []string

// take returns what was asked since the last call.
func (a *address) take() requests {
	a.mu.Lock()
	defer a.mu.Unlock()
	asked := a.asked
	a.asked = nil
	return asked
}

// count returns how many begin so.
func (r requests) count(beginning string) (n int) {
	for _, asked := range r {
		if strings.HasPrefix(asked, beginning) {
			n++
		}
	}
	return n
}

// transfers counts the files and parts that went up or down.
func (r requests) transfers() int { return r.count("PUT /remote.php/") + r.count("GET /remote.php/") }
