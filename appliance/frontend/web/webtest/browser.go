// Package webtest helps to test the pages of the web UI without a network. It has a simulated
// browser, and an in-memory stand-in for a box.
package webtest

import (
	"bytes"
	"cmp"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

// HomeClientAddr is the client address on the home network from which forms are sent by default.
const HomeClientAddr = "192.168.1.5:4711"

// Browser simulates a user's browser. It stores cookies and follows redirects.
type Browser struct {
	T              testing.TB
	Handler        http.Handler // answers the requests
	Host           string
	Cookies        map[string]string
	Path           string   // the path of the current page
	RemoteAddr     string   // client address for GET requests; empty means one outside the local network
	FormRemoteAddr string   // client address for forms; empty means HomeClientAddr
	Referer        string   // the Referer header of forms
	UploadFields   []string // name and value pairs that are sent along with uploaded files
}

// NewBrowser returns a Browser without cookies that sends its requests to h, for the given host.
func NewBrowser(t testing.TB, h http.Handler, host string) *Browser {
	return &Browser{T: t, Handler: h, Host: host, Cookies: map[string]string{}}
}

// Do sends r with the browser's host and cookies. It does not follow redirects.
func (b *Browser) Do(r *http.Request) *http.Response {
	r.Host = b.Host
	for name, value := range b.Cookies {
		r.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	recorder := httptest.NewRecorder()
	b.Handler.ServeHTTP(recorder, r)
	res := recorder.Result()
	for _, c := range res.Cookies() {
		b.Cookies[c.Name] = c.Value
	}
	return res
}

// Get loads a page, following redirects, and returns its body and status code.
func (b *Browser) Get(path string) (string, int) { return b.navigate(path, false) }

// navigate loads a page and follows redirects. If afterForm is set, a redirect to another host name
// fails the test. A browser would not follow it, because form-action 'self' applies to all
// redirects after a form (CSP Level 3 §6.4.2).
func (b *Browser) navigate(path string, afterForm bool) (string, int) {
	b.T.Helper()
	for range 5 {
		if u, err := url.Parse(path); err == nil && u.Host != "" {
			if afterForm && u.Host != b.Host {
				b.T.Fatalf("a form at %s leads to %s, where no browser goes", b.Host, path)
			}
			b.Host, path = u.Host, u.RequestURI()
		}
		b.Path, _, _ = strings.Cut(path, "#") // a browser does not send the fragment
		r := httptest.NewRequest("GET", b.Path, nil)
		if b.RemoteAddr != "" {
			r.RemoteAddr = b.RemoteAddr
		}
		res := b.Do(r)
		if res.StatusCode != http.StatusSeeOther {
			return b.ReadBody(res), res.StatusCode
		}
		path = res.Header.Get("Location")
	}
	b.T.Fatalf("%s: redirects for ever", path)
	return "", 0
}

// ReadBody returns the body of res.
func (b *Browser) ReadBody(res *http.Response) string {
	text, err := io.ReadAll(res.Body)
	if err != nil {
		b.T.Fatal(err)
	}
	return string(text)
}

// PostForm submits a form as a browser does, and returns the resulting page and its status code.
func (b *Browser) PostForm(path string, pairs ...string) (string, int) {
	values := url.Values{}
	for i := 0; i+1 < len(pairs); i += 2 {
		values.Add(pairs[i], pairs[i+1])
	}
	return b.PostBody(path, "application/x-www-form-urlencoded", strings.NewReader(values.Encode()))
}

// Upload submits files, which are given as pairs of name and content.
func (b *Browser) Upload(path, field string, pairs ...string) (string, int) {
	var body bytes.Buffer
	mw := multipart.NewWriter(&body)
	for i := 0; i+1 < len(b.UploadFields); i += 2 {
		mw.WriteField(b.UploadFields[i], b.UploadFields[i+1])
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		part, err := mw.CreateFormFile(field, pairs[i])
		if err != nil {
			b.T.Fatal(err)
		}
		io.WriteString(part, pairs[i+1])
	}
	mw.Close()
	return b.PostBody(path, mw.FormDataContentType(), &body)
}

// PostBody posts a body, and returns the resulting page and its status code.
func (b *Browser) PostBody(path, contentType string, body io.Reader) (string, int) {
	r := httptest.NewRequest("POST", path, body)
	r.RemoteAddr = cmp.Or(b.FormRemoteAddr, HomeClientAddr)
	r.Header.Set("Referer", b.Referer)
	r.Header.Set("Content-Type", contentType)
	r.Header.Set("Origin", "http://"+b.Host)
	res := b.Do(r)
	if res.StatusCode == http.StatusSeeOther {
		return b.navigate(res.Header.Get("Location"), true)
	}
	b.Path = path
	return b.ReadBody(res), res.StatusCode
}
