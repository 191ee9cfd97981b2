package image

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/netaddr"
)

// A registry has stalled if it takes longer than stallTimeout to begin a response, or to send the
// next stallBytes of it.
const (
	stallTimeout = 30 * time.Second
	stallBytes   = 16 << 10
)

var (
	errLocalAddress = errors.New("the address is not on the internet")
	errPlainHTTP    = errors.New("plain HTTP is not allowed on the internet")
	errStalled      = errors.New("the registry has stalled")
)

// guard is the transport for every request of a pull, including redirects and token requests. It
// checks the address of each connection after name resolution, and ends stalled responses.
type guard struct {
	Options
	registryHost    string
	wantsHTTP       bool // the reference begins with "http://"
	isRegistryLocal atomic.Bool
	secure, plain   http.RoundTripper
}

func newGuard(registry string, wantsHTTP bool, o Options) *guard {
	g := &guard{Options: o, registryHost: (&url.URL{Host: registry}).Hostname(), wantsHTTP: wantsHTTP}
	if g.isLocal == nil {
		g.isLocal = isLocalAddr
	}
	g.secure, g.plain = g.newTransport(false), g.newTransport(true)
	return g
}

func (g *guard) newTransport(isPlain bool) *http.Transport {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		dialer := net.Dialer{Timeout: stallTimeout, Control: func(_, resolved string, _ syscall.RawConn) error {
			to, err := netip.ParseAddrPort(resolved)
			return cmp.Or(err, g.checkAddr(host, to, isPlain))
		}}
		return dialer.DialContext(ctx, network, address)
	}
	return &http.Transport{
		DialContext: dial, TLSHandshakeTimeout: stallTimeout, MaxResponseHeaderBytes: 64 << 10,
		DisableKeepAlives: true, DisableCompression: true,
	}
}

// checkAddr returns an error unless the pull may connect to an address of the given host.
func (g *guard) checkAddr(host string, to netip.AddrPort, isPlain bool) error {
	if !g.isLocal(to) {
		if isPlain && !(g.wantsHTTP && g.AllowsLocalRegistry) {
			return errPlainHTTP
		}
		return nil
	}
	if !g.AllowsLocalRegistry || to.Addr().IsLinkLocalUnicast() || !strings.EqualFold(host, g.registryHost) && !g.isRegistryLocal.Load() {
		return errLocalAddress
	}
	g.isRegistryLocal.Store(true)
	return nil
}

// isLocalAddr reports whether an address is private, or on a network to which the box is attached.
func isLocalAddr(to netip.AddrPort) bool {
	addr := to.Addr().Unmap().WithZone("")
	if b := addr.As16(); netip.MustParsePrefix("64:ff9b::/96").Contains(addr) { // NAT64, RFC 6052
		addr = netip.AddrFrom4([4]byte(b[12:]))
	}
	return !netaddr.IsPublic(addr) || slices.ContainsFunc(lan.CurrentInterfaces(), func(i lan.Interface) bool {
		return slices.ContainsFunc(i.Prefixes, func(p netip.Prefix) bool { return p.Contains(addr) })
	})
}

func (g *guard) RoundTrip(req *http.Request) (*http.Response, error) {
	next := g.secure
	if req.URL.Scheme == "http" {
		next = g.plain
	}
	return roundTripUnlessStalled(next, req)
}

func roundTripUnlessStalled(next http.RoundTripper, req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(req.Context())
	timer := time.AfterFunc(stallTimeout, func() { cancel(errStalled) })
	resp, err := next.RoundTrip(req.WithContext(ctx))
	timer.Stop()
	if err != nil {
		cancel(err)
		return nil, context.Cause(ctx)
	}
	resp.Body = &watchedBody{body: http.MaxBytesReader(nil, resp.Body, MaxStoredBytes), timer: timer, cancel: cancel}
	return resp, nil
}

// watchedBody is a response body that fails when it stalls. Only the time inside Read counts, so a
// slow store does not look like a slow registry.
type watchedBody struct {
	body   io.ReadCloser
	timer  *time.Timer // cancels the request
	cancel context.CancelCauseFunc
	waited time.Duration
	bytes  int
}

func (b *watchedBody) Read(p []byte) (int, error) {
	start := time.Now()
	b.timer.Reset(stallTimeout - b.waited)
	n, err := b.body.Read(p)
	b.timer.Stop()
	b.waited += time.Since(start)
	if b.bytes += n; b.bytes >= stallBytes {
		b.waited, b.bytes = 0, 0
	}
	return n, err
}

func (b *watchedBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
}
