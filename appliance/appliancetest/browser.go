package appliancetest

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
)

// Origin is where a Browser takes the pages to be, at whichever house.
const Origin = "http://localhost"

// Browser asks for pages, keeps cookies and follows where it is led. The World needs Config.Pages.
type Browser struct {
	// At is the box that answers. It may be changed, as when a name leads to another house.
	At *Box
	// From is its address.
	From netip.Addr
	// TLS has its requests count as encrypted.
	TLS bool

	client *http.Client
}

// Browser returns one in the house of a box, that has never seen the circle.
func (b *Box) Browser() *Browser {
	jar, _ := cookiejar.New(nil) // never fails
	br := &Browser{At: b, From: netip.MustParseAddr("192.168.1.20")}
	br.client = &http.Client{Jar: jar, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, _ string) (net.Conn, error) { return br.At.door.dial(ctx, br.From, br.TLS) },
	}}
	return br
}

// LoggedIn returns a Browser of somebody.
func (b *Box) LoggedIn(login string) *Browser {
	b.w.T.Helper()
	br := b.Browser()
	if p := br.Post("/login", "login", login, "password", Password(login), "to", "/me"); p.Path != "/me" {
		b.w.T.Fatalf("%s logs in at %s: %d at %s", login, b.Name, p.Status, p.Path)
	}
	return br
}

// Page is an answer.
type Page struct {
	Status int
	// Path is where the browser was led.
	Path   string
	Header http.Header
	Body   string
}

// Open sends a request with pairs of a header and its value. The caller closes the body of the answer.
func (br *Browser) Open(ctx context.Context, method, target string, body io.Reader, header ...string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, Origin+target, body)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Origin", Origin)
	for h := range slices.Chunk(header, 2) {
		r.Header.Set(h[0], h[1])
	}
	return br.client.Do(r)
}

// Do is Open for an answer that has to come whole.
func (br *Browser) Do(method, target string, body io.Reader, header ...string) Page {
	t := br.At.w.T
	t.Helper()
	res, err := br.Open(t.Context(), method, target, body, header...)
	if err != nil {
		t.Fatalf("at %s: %v", br.At.Name, err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatalf("%s %s at %s: %v", method, target, br.At.Name, err)
	}
	return Page{res.StatusCode, res.Request.URL.Path, res.Header, string(b)}
}

// Get asks for a page.
func (br *Browser) Get(target string) Page {
	br.At.w.T.Helper()
	return br.Do(http.MethodGet, target, nil)
}

// Post sends a form with pairs of a field and its value.
func (br *Browser) Post(target string, fields ...string) Page {
	br.At.w.T.Helper()
	form := url.Values{}
	for f := range slices.Chunk(fields, 2) {
		form.Add(f[0], f[1])
	}
	return br.Do(http.MethodPost, target, strings.NewReader(form.Encode()), "Content-Type", "application/x-www-form-urlencoded")
}

// door is the port of a box's pages, without a socket.
type door struct {
	lines  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newDoor() *door { return &door{lines: make(chan net.Conn), closed: make(chan struct{})} }

func (d *door) dial(ctx context.Context, from netip.Addr, encrypted bool) (net.Conn, error) {
	near, far := net.Pipe()
	if far = (caller{far, from}); encrypted {
		far = overTLS{far}
	}
	select {
	case d.lines <- far:
		return buffered{near}, nil
	case <-d.closed:
		return nil, errOff
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Accept implements net.Listener.
func (d *door) Accept() (net.Conn, error) {
	select {
	case c := <-d.lines:
		return c, nil
	case <-d.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (d *door) Close() error {
	d.once.Do(func() { close(d.closed) })
	return nil
}

// Addr implements net.Listener.
func (d *door) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 80} }

// caller is a line that comes from an address.
type caller struct {
	net.Conn
	from netip.Addr
}

// RemoteAddr implements net.Conn.
func (c caller) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(c.from, 4711))
}

// overTLS is a connection for which net/http sets Request.TLS.
type overTLS struct{ net.Conn }

// ConnectionState is what net/http asks for.
func (overTLS) ConnectionState() tls.ConnectionState {
	return tls.ConnectionState{HandshakeComplete: true}
}

// buffered is a line that takes bytes as a socket does, also when the other end has answered early and left.
type buffered struct{ net.Conn }

// Write implements net.Conn. That the line has ended shows when it is read.
func (b buffered) Write(p []byte) (int, error) {
	b.Conn.Write(p)
	return len(p), nil
}
