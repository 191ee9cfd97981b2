//go:build long

package ingress

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p"
	"redhen/provision/testtier/testkit"
)

// hostPair is two connected boxes on the loopback interface. The first runs the proxy, and the
// second serves the requests.
type hostPair struct{ proxyHost, serverHost *p2p.Host }

func newHostPair(t *testing.T) hostPair {
	t.Helper()
	var hosts []*p2p.Host
	var members []p2p.Member
	for n := range byte(2) {
		h, err := p2p.New(p2p.Config{Key: identtest.Key(n + 1), ListenIP: netip.MustParseAddr("127.0.0.1")})
		if err != nil {
			t.Fatal(err)
		}
		hosts, members = append(hosts, h), append(members, p2p.Member{Box: h.Self()})
	}
	p := hostPair{hosts[0], hosts[1]}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	t.Cleanup(func() { cancel(); wg.Wait() })
	p.proxyHost.AddAddrHints(p.serverHost.Self(), p.serverHost.Addrs()...)
	for _, h := range hosts {
		if err := h.SetMembers(members); err != nil {
			t.Fatal(err)
		}
		wg.Go(func() { h.Run(ctx) })
	}
	p.waitFor(t, "links with beats", func() bool {
		a, b := p.links()
		return a.State == p2p.LinkDirect && b.State == p2p.LinkDirect && a.SmoothedRTT > 0 && b.SmoothedRTT > 0
	})
	return p
}

func (p hostPair) links() (mill, oak p2p.LinkStatus) {
	return p.proxyHost.LinkStatuses()[0], p.serverHost.LinkStatuses()[0]
}

func (p hostPair) waitFor(t *testing.T, what string, cond func() bool) {
	t.Helper()
	if !testkit.Poll(2*time.Minute, 20*time.Millisecond, cond) { // real sockets, so poll in real time
		a, b := p.links()
		t.Fatalf("not within two minutes: %s; links %+v, %+v", what, a, b)
	}
}

// startProxy starts a proxy on the first box and returns its address. The second box serves
// hens.test.
func (p hostPair) startProxy(t *testing.T, onFlood func(FloodReport)) (at string) {
	t.Helper()
	listener := NewListener(func(name string, _ bool) bool { return name == "hens.test" })
	srv := &http.Server{
		Handler:  http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, pageMarker) }),
		ErrorLog: log.New(io.Discard, "", 0), // clients that disconnect during the handshake are noisy
	}
	certificate := newTestCertificate(t, "hens.test")
	go srv.Serve(tls.NewListener(listener, &tls.Config{Certificates: []tls.Certificate{certificate}})) // stopped by Close
	t.Cleanup(func() { srv.Close() })
	p.serverHost.Handle(ForwardProtocol, p2p.AllowRentedRelays, listener.HandleStream)
	p.proxyHost.Handle(ForwardProtocol, p2p.AllowRentedRelays, NewListener(func(string, bool) bool { return false }).HandleStream)
	d, err := NewProxy(Config{BoxKey: identtest.Key(1), OpenStream: p.proxyHost.Open, OnConnectionFlood: onFlood, RouteForHost: func(name string) Route {
		return Route{IsKnownHost: name == "hens.test", Boxes: []ident.BoxID{p.serverHost.Self()}}
	}})
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- d.Serve(ctx, l) }()
	t.Cleanup(func() { cancel(); <-done })
	return l.Addr().String()
}

// dialFrom connects to the proxy from the given source address.
func dialFrom(ctx context.Context, at string, from netip.Addr) (net.Conn, error) {
	d := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))}
	c, err := d.DialContext(ctx, "tcp", at)
	if err == nil {
		context.AfterFunc(ctx, func() { c.Close() })
	}
	return c, err
}

// fetchPage requests the page and returns the start of the response. It leaves the connection open.
func fetchPage(c net.Conn, name string) (page string, err error) {
	secure := tls.Client(c, &tls.Config{ServerName: name, InsecureSkipVerify: true})
	if _, err := fmt.Fprintf(secure, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", name); err != nil {
		return "", err
	}
	head := make([]byte, 4096)
	n, err := secure.Read(head)
	return string(head[:n]), err
}

// TestProxy_SurvivesConnectionFlood floods the proxy with connections while a member box sends
// invalid streams. The link between the boxes must stay up, visitors must still be served, and the
// flood must be reported exactly once.
func TestProxy_SurvivesConnectionFlood(t *testing.T) {
	if from := netip.MustParseAddr("127.9.9.9"); !canBindTo(from) {
		t.Fatal("this machine has no addresses but one on loopback")
	}
	p := newHostPair(t)
	floods := make(chan FloodReport, 100)
	at := p.startProxy(t, func(f FloodReport) { floods <- f })
	mill, oak := p.links()

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var arriving, wg sync.WaitGroup
	var served atomic.Int32
	startClients := func(net byte, n int, talk func(net.Conn)) {
		for i := range n {
			arriving.Add(1)
			wg.Go(func() {
				c, err := dialFrom(ctx, at, netip.AddrFrom4([4]byte{127, 1, net, byte(1 + i/50)}))
				arriving.Done()
				if err != nil {
					return // refused immediately
				}
				talk(c)
				io.Copy(io.Discard, c) // wait until the proxy disconnects or the test ends
			})
		}
	}
	startClients(1, 200, func(c net.Conn) { // legitimate visitors
		if _, err := fetchPage(c, "hens.test"); err == nil {
			served.Add(1)
		}
	})
	startClients(2, 400, func(c net.Conn) { // slow clients
		for hello := []byte{22, 3, 1, 2, 0, 1, 0, 1, 252}; ctx.Err() == nil; hello = []byte{0} {
			if _, err := c.Write(hello); err != nil {
				return
			}
			select {
			case <-ctx.Done():
			case <-time.After(500 * time.Millisecond):
			}
		}
	})
	startClients(3, 300, func(c net.Conn) { io.WriteString(c, "GET / HTTP/1.1\r\nHost: hens.test\r\n\r\n") })
	startClients(4, 100, func(c net.Conn) { fetchPage(c, "foxes.test") })
	arriving.Wait()
	wg.Go(func() { // one address that reconnects continuously
		for ctx.Err() == nil {
			if c, err := dialFrom(ctx, at, netip.MustParseAddr("127.1.5.1")); err == nil {
				c.Close()
			}
		}
	})
	wg.Go(func() { // a member box that sends garbage
		for ctx.Err() == nil {
			if s, err := p.serverHost.Open(ctx, p.proxyHost.Self(), ForwardProtocol); err == nil {
				s.Write(make([]byte, 32<<10))
				s.Reset()
			}
		}
	})
	time.Sleep(5 * time.Second) // a link drops after three missed one-second heartbeats
	p.waitFor(t, "visitors are served", func() bool { return served.Load() > 0 })
	p.waitFor(t, "the circle is told", func() bool { return len(floods) > 0 })
	millAfter, oakAfter := p.links()
	if millAfter.State != p2p.LinkDirect || oakAfter.State != p2p.LinkDirect || !millAfter.StateChangedAt.Equal(mill.StateChangedAt) || !oakAfter.StateChangedAt.Equal(oak.StateChangedAt) {
		t.Errorf("a link went down:\n%+v\n%+v\nwas\n%+v\n%+v", millAfter, oakAfter, mill, oak)
	}
	cancel()
	wg.Wait()
	p.waitFor(t, "a visitor is served afterwards", func() bool {
		ctx, done := context.WithTimeout(t.Context(), 10*time.Second)
		defer done()
		c, err := dialFrom(ctx, at, netip.MustParseAddr("127.9.9.9"))
		if err != nil {
			return false
		}
		defer c.Close()
		_, err = fetchPage(c, "hens.test")
		return err == nil
	})
	if f := <-floods; f.RefusedCount < floodRefusalThreshold || len(floods) > 0 {
		t.Errorf("told of %d, and %d times more", f.RefusedCount, len(floods))
	}
	t.Logf("%d visitors were served in the crowd; answers of the link took %v", served.Load(), millAfter.SmoothedRTT)
}

// canBindTo reports whether this machine can bind to the address.
func canBindTo(a netip.Addr) bool {
	l, err := net.Listen("tcp", netip.AddrPortFrom(a, 0).String())
	if err != nil {
		return false
	}
	l.Close()
	return true
}
