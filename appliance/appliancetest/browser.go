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

// Browser asks for pages, keeps cookies and follows where it is led. The World needs Config.EnableWebUI.
type Browser struct {
	// TargetBox is the box that answers. It may be changed, as when a name leads to another house.
	TargetBox *Box
	// ClientAddr is its address.
	ClientAddr netip.Addr
	// SimulateTLS has its requests count as encrypted.
	SimulateTLS bool

	client *http.Client
}

// NewBrowser returns one in the house of a box, that has never seen the circle.
func (b *Box) NewBrowser() *Browser {
	jar, _ := cookiejar.New(nil) // never fails
	br := &Browser{TargetBox: b, ClientAddr: netip.MustParseAddr("192.168.1.20")}
	br.client = &http.Client{Jar: jar, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return br.TargetBox.webListener.dial(ctx, br.ClientAddr, br.SimulateTLS)
		},
	}}
	return br
}

// LoggedInBrowser returns a Browser of somebody.
func (b *Box) LoggedInBrowser(login string) *Browser {
	b.env.T.Helper()
	br := b.NewBrowser()
	if p := br.Post("/login", "login", login, "password", PasswordFor(login), "to", "/me"); p.Path != "/me" {
		b.env.T.Fatalf("%s logs in at %s: %d at %s", login, b.Name, p.Status, p.Path)
	}
	return br
}

// Response is an answer.
type Response struct {
	Status int
	// Path is where the browser was led.
	Path   string
	Header http.Header
	Body   string
}

// Send sends a request with pairs of a header and its value. The caller closes the body of the answer.
func (br *Browser) Send(ctx context.Context, method, target string, body io.Reader, header ...string) (*http.Response, error) {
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
func (br *Browser) Do(method, target string, body io.Reader, header ...string) Response {
	t := br.TargetBox.env.T
	t.Helper()
	res, err := br.Send(t.Context(), method, target, body, header...)
	if err != nil {
		t.Fatalf("at %s: %v", br.TargetBox.Name, err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatalf("%s %s at %s: %v", method, target, br.TargetBox.Name, err)
	}
	return Response{res.StatusCode, res.Request.URL.Path, res.Header, string(b)}
}

// Get asks for a page.
func (br *Browser) Get(target string) Response {
	br.TargetBox.env.T.Helper()
	return br.Do(http.MethodGet, target, nil)
}

// Post sends a form with pairs of a field and its value.
func (br *Browser) Post(target string, fields ...string) Response {
	br.TargetBox.env.T.Helper()
	form := url.Values{}
	for f := range slices.Chunk(fields, 2) {
		form.Add(f[0], f[1])
	}
	return br.Do(http.MethodPost, target, strings.NewReader(form.Encode()), "Content-Type", "application/x-www-form-urlencoded")
}

// pipeListener is the port of a box's pages, without a socket.
type pipeListener struct {
	conns     chan net.Conn
	closed    chan struct{}
	closeOnce sync.Once
}

func newPipeListener() *pipeListener {
	return &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (d *pipeListener) dial(ctx context.Context, from netip.Addr, encrypted bool) (net.Conn, error) {
	clientEnd, serverEnd := net.Pipe()
	if serverEnd = (remoteAddrConn{serverEnd, from}); encrypted {
		serverEnd = fakeTLSConn{serverEnd}
	}
	select {
	case d.conns <- serverEnd:
		return lenientWriteConn{clientEnd}, nil
	case <-d.closed:
		return nil, errBoxStopped
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Accept implements net.Listener.
func (d *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-d.conns:
		return c, nil
	case <-d.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (d *pipeListener) Close() error {
	d.closeOnce.Do(func() { close(d.closed) })
	return nil
}

// Addr implements net.Listener.
func (d *pipeListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 80} }

// remoteAddrConn is a line that comes from an address.
type remoteAddrConn struct {
	net.Conn
	remoteAddr netip.Addr
}

// RemoteAddr implements net.Conn.
func (c remoteAddrConn) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(c.remoteAddr, 4711))
}

// fakeTLSConn is a connection for which net/http sets Request.TLS.
type fakeTLSConn struct{ net.Conn }

// ConnectionState is what net/http asks for.
func (fakeTLSConn) ConnectionState() tls.ConnectionState {
	return tls.ConnectionState{HandshakeComplete: true}
}

// lenientWriteConn is a line that takes bytes as a socket does, also when the other end has answered early and left.
type lenientWriteConn struct{ net.Conn }

// Write implements net.Conn. That the line has ended shows when it is read.
func (b lenientWriteConn) Write(p []byte) (int, error) {
	b.Conn.Write(p)
	return len(p), nil
}
