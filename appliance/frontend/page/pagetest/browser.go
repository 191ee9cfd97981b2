package pagetest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
)

// HomeClientAddr is the client address on the home network from which forms are sent by default.
const HomeClientAddr = "192.168.1.5:4711"

const formContentType = "application/x-www-form-urlencoded"

// Browser simulates a browser without JavaScript. It stores cookies and follows redirects.
type Browser struct {
	T            testing.TB
	Client       http.Client // sends the requests
	Host         string
	Header       http.Header // is added to all requests
	UploadFields []string    // name and value pairs that are sent along with uploaded files

	// The remaining fields apply only to the Client that NewBrowser sets up.
	Handler        http.Handler // answers the requests
	Cookies        map[string]string
	Path           string // the path and query of the current page
	RemoteAddr     string // client address for GET requests; empty means one outside the local network
	FormRemoteAddr string // client address for other requests; empty means HomeClientAddr
}

// NewBrowser returns a Browser without cookies that passes its requests to h, for the given host.
func NewBrowser(t testing.TB, h http.Handler, host string) *Browser {
	b := &Browser{T: t, Handler: h, Host: host, Header: http.Header{}, Cookies: map[string]string{}}
	b.Client = http.Client{Transport: handlerTransport{b}, CheckRedirect: checkRedirect}
	return b
}

// handlerTransport passes requests to the Handler of a Browser.
type handlerTransport struct{ *Browser }

// RoundTrip implements http.RoundTripper.
func (b handlerTransport) RoundTrip(out *http.Request) (*http.Response, error) {
	b.Host, b.Path = out.URL.Host, out.URL.RequestURI()
	r := httptest.NewRequestWithContext(out.Context(), out.Method, b.Path, out.Body)
	r.Header, r.ContentLength = out.Header.Clone(), out.ContentLength
	if r.RemoteAddr = cmp.Or(b.RemoteAddr, r.RemoteAddr); r.Method != http.MethodGet {
		r.RemoteAddr = cmp.Or(b.FormRemoteAddr, HomeClientAddr)
	}
	res := b.Send(r)
	return &http.Response{StatusCode: res.StatusCode, Header: res.Header, Body: io.NopCloser(strings.NewReader(res.Body)), Request: out}, nil
}

// checkRedirect follows only "303 See Other", which is how pages redirect. It refuses to follow a
// form to another host name, because form-action 'self' applies to all redirects after a form (CSP
// Level 3 §6.4.2).
func checkRedirect(r *http.Request, via []*http.Request) error {
	r.Header.Del("Referer")
	switch first := via[0]; {
	case r.Response.StatusCode != http.StatusSeeOther:
		return http.ErrUseLastResponse
	case first.Method == http.MethodPost && r.URL.Host != first.URL.Host:
		return fmt.Errorf("a form at %s redirects to another host, which browsers refuse", first.URL.Host)
	case len(via) > 5:
		return fmt.Errorf("%s redirects endlessly", first.URL)
	}
	return nil
}

// Send passes r to the Handler with the browser's host and cookies. It does not follow redirects.
func (b *Browser) Send(r *http.Request) Response {
	r.Host = b.Host
	for name, value := range b.Cookies {
		r.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	res := Serve(b.T, b.Handler, r)
	for _, c := range res.Cookies() {
		b.Cookies[c.Name] = c.Value
	}
	res.browser = b
	return res
}

// Fetch is like [Browser.Send] for a plain GET request.
func (b *Browser) Fetch(target string, header ...string) Response {
	return b.Send(NewRequest(b.T, http.MethodGet, target, nil, header...))
}

// SendRaw sends a request for a path or a URL, and follows redirects. The header arguments alternate
// between names and values. The caller must close the body of the response.
func (b *Browser) SendRaw(ctx context.Context, method, target string, body io.Reader, header ...string) (*http.Response, error) {
	origin := "http://" + b.Host
	if !strings.HasPrefix(target, "http") {
		target = origin + target
	}
	r, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Origin", origin)
	maps.Copy(r.Header, b.Header)
	for h := range slices.Chunk(header, 2) {
		r.Header.Set(h[0], h[1])
	}
	return b.Client.Do(r)
}

// Do is like [Browser.SendRaw], but reads the whole response and stops the test on an error.
func (b *Browser) Do(method, target string, body io.Reader, header ...string) Response {
	b.T.Helper()
	raw, err := b.SendRaw(b.T.Context(), method, target, body, header...)
	res := Read(b.T, raw, err)
	res.browser = b
	return res
}

// Get loads a page.
func (b *Browser) Get(target string) Response {
	b.T.Helper()
	return b.Do(http.MethodGet, target, nil)
}

// PostBody posts a body, and returns the resulting page.
func (b *Browser) PostBody(target, contentType string, body io.Reader) Response {
	b.T.Helper()
	return b.Do(http.MethodPost, target, body, "Content-Type", contentType)
}

// PostForm submits a form. The fields alternate between names and values.
func (b *Browser) PostForm(target string, fields ...string) Response {
	b.T.Helper()
	form := url.Values{}
	for f := range slices.Chunk(fields, 2) {
		form.Add(f[0], f[1])
	}
	return b.PostBody(target, formContentType, strings.NewReader(form.Encode()))
}

// PostMultipart submits a form that is encoded by [Multipart].
func (b *Browser) PostMultipart(target string, fields ...string) Response {
	b.T.Helper()
	body, contentType := Multipart(fields...)
	return b.PostBody(target, contentType, bytes.NewReader(body))
}

// Upload submits files in one form field. The files alternate between names and contents.
func (b *Browser) Upload(target, field string, files ...string) Response {
	b.T.Helper()
	fields := slices.Clone(b.UploadFields)
	for f := range slices.Chunk(files, 2) {
		fields = append(fields, field+"="+f[0], f[1])
	}
	return b.PostMultipart(target, fields...)
}

// Multipart encodes a form whose fields alternate between names and values. A name of the form
// "field=filename" stands for a file.
func Multipart(fields ...string) (body []byte, contentType string) {
	var buf bytes.Buffer
	form := multipart.NewWriter(&buf)
	for f := range slices.Chunk(fields, 2) {
		if field, name, isFile := strings.Cut(f[0], "="); isFile {
			w, _ := form.CreateFormFile(field, name) // writing to a buffer never fails
			io.WriteString(w, f[1])
		} else {
			form.WriteField(field, f[1])
		}
	}
	form.Close()
	return buf.Bytes(), form.FormDataContentType()
}
