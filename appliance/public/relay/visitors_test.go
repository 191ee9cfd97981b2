package relay

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/appliance/public/ingress"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/roster"
	"redhen/provision/testtier/testkit"
)

// testBox is a minimal box behind a relay. It serves a single page at hens.test.
type testBox struct {
	circle      ident.CircleID
	rosterChain [][]byte
	key         ident.Key
	listener    *ingress.Listener
	rootCAs     *x509.CertPool
}

func newTestBox(t *testing.T, page string) *testBox {
	t.Helper()
	keyOf := func(seed byte) ident.Key {
		k, err := ident.KeyFromSeed(bytes.Repeat([]byte{seed}, 32))
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	h := &testBox{key: keyOf(1), rootCAs: x509.NewCertPool()}
	c := roster.NewCreateCircleChange(roster.CreateCircleBody{
		CircleName: "Hens", Box: h.key.BoxID(), BoxName: "Hut", HouseID: "0000000000000001", HouseName: "Mill",
		KeeperID: "0000000000000001", KeeperKey: keyOf(2).Public(), Time: 1, Nonce: [16]byte{1},
	}, h.key)
	s, err := (*roster.State)(nil).Apply(c)
	if err != nil {
		t.Fatal(err)
	}
	h.circle, h.rosterChain = s.Circle(), [][]byte{roster.Encode(c)}
	pub, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	tmpl := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"hens.test"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, pub, private)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	h.rootCAs.AddCert(leaf)
	h.listener = ingress.NewListener(func(name string, _ bool) bool { return name == "hens.test" })
	srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, page) })}
	certificate := tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}
	go srv.Serve(tls.NewListener(h.listener, &tls.Config{Certificates: []tls.Certificate{certificate}})) // stopped by Close
	t.Cleanup(func() { srv.Close() })
	return h
}

// connectToRelay connects the box to the relay until the test ends.
func (b *testBox) connectToRelay(t *testing.T, relay *Relay) *p2p.Host {
	t.Helper()
	host, err := p2p.New(p2p.Config{Key: b.key, ListenIP: netip.MustParseAddr("127.0.0.1")})
	if err != nil {
		t.Fatal(err)
	}
	name, port := relay.IDAndPort()
	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(port))
	host.SetRentedRelays([]addrbook.RentedRelay{{Box: name, Addr: at}}, func() [][]byte { return b.rosterChain })
	host.SetVisitorHostnames(func() []string { return []string{"hens.test", "mill.hens.test", "oak.hens.test", "www.eggs.test"} })
	host.Handle(ingress.ForwardProtocol, p2p.AllowRentedRelays, b.listener.HandleStream)
	runInBackground(t, host.Run)
	return host
}

func runInBackground(t *testing.T, run func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := run(ctx); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() { cancel(); wg.Wait() })
}

// TestRelay_ForwardsVisitors checks that a relay forwards visitors to the box that serves the host
// name, and that TLS terminates at that box. Over plain HTTP the relay only redirects. It rejects
// unknown host names.
func TestRelay_ForwardsVisitors(t *testing.T) {
	content := strings.Repeat("the hens sleep. ", 20_000)
	h := newTestBox(t, content)
	r, err := Open(Config{
		StateDir: t.TempDir(), ListenIP: netip.MustParseAddr("127.0.0.1"), AllowedCircles: []ident.CircleID{h.circle},
		HTTPSAddr: "127.0.0.1:0", HTTPAddr: "127.0.0.1:0", MetricsAddr: "127.0.0.1:0",
	})
	if err != nil {
		t.Fatal(err)
	}
	at, failures := r.VisitorAddr()
	if at == "" || len(failures) != 0 {
		t.Fatalf("doors: %q, closed %v", at, failures)
	}
	runInBackground(t, r.Run)
	box := h.connectToRelay(t, r)
	waitFor(t, "the relay knows the name", func() bool { _, boxes, _ := r.host.BoxesForHostname("hens.test"); return len(boxes) == 1 })
	visit := func(name string) (string, error) {
		tr := &http.Transport{
			TLSClientConfig: &tls.Config{RootCAs: h.rootCAs}, DisableKeepAlives: true,
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "tcp", at)
			},
		}
		resp, err := (&http.Client{Transport: tr}).Get("https://" + name + "/")
		if err != nil {
			return "", err
		}
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		return string(b), err
	}
	if page, err := visit("hens.test"); err != nil || page != content {
		t.Errorf("the page has %d bytes of %d, %v", len(page), len(content), err)
	}
	if page, err := visit("foxes.test"); err == nil {
		t.Errorf("a name of nobody has the page %q", page)
	}
	for name, want := range map[string]string{
		"hens.test": "people", "mill.hens.test": "people", "oak.hens.test": "guests", "www.eggs.test": "guests", "unnamed.hens.test": "guests",
		"a.mill.hens.test": "", "a.www.eggs.test": "",
	} {
		if to := r.routeHost(name); to.IsKnownHost != (want != "") || to.IsKnownHost && (len(to.Boxes) != 1 || to.IsSite != (want == "guests")) {
			t.Errorf("%s: %+v, want it for %q", name, to, want)
		}
	}
	if used := r.host.TenantStats()[0].BytesToday; used < int64(len(content)) {
		t.Errorf("of %d bytes for a visitor %d are counted for the circle's day", len(content), used)
	}
	if err := ingress.Probe(t.Context(), netip.MustParseAddrPort(at), r.host.Self()); err != nil {
		t.Errorf("the door does not prove that it is the relay's: %v", err)
	}
	plainClient := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	for host, want := range map[string]string{"hens.test": "https://hens.test/a?b", "HENS.test.:80": "https://hens.test/a?b", "foxes.test": ""} {
		q, err := http.NewRequestWithContext(t.Context(), "GET", fmt.Sprintf("http://%s/a?b", r.visitorListeners.httpListener.Addr()), nil)
		if err != nil {
			t.Fatal(err)
		}
		q.Host = host
		resp, err := plainClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if got := resp.Header.Get("Location"); got != want || (want == "") != (resp.StatusCode == http.StatusNotFound) {
			t.Errorf("%s is led to %q, %s", host, got, resp.Status)
		}
	}
	checkMetrics(t, r, h.circle)
	box.SetVisitorHostnames(func() []string { return nil })
	waitFor(t, "the relay forgets the name", func() bool { _, _, known := r.host.BoxesForHostname("hens.test"); return !known })
	if page, err := visit("hens.test"); err == nil {
		t.Errorf("a box that serves nobody has the page %q", page)
	}
}

// TestRelay_RunsWhenVisitorPortsAreInUse checks that a relay whose ports are in use runs without
// those listeners and reports the failures.
func TestRelay_RunsWhenVisitorPortsAreInUse(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for want, cfg := range map[int]Config{
		1: {HTTPSAddr: taken.Addr().String(), HTTPAddr: "127.0.0.1:0"},
		2: {HTTPSAddr: "127.0.0.1:0", HTTPAddr: taken.Addr().String()},
	} {
		cfg.StateDir, cfg.ListenIP = t.TempDir(), netip.MustParseAddr("127.0.0.1")
		cfg.AllowedCircles = []ident.CircleID{ident.CircleID(strings.Repeat("ab", 16))}
		r, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		at, failures := r.VisitorAddr()
		if (at != "") != (want == 2) || len(failures) != 1 || failures[0].Addr != taken.Addr().String() || r.visitorListeners.httpListener != nil {
			t.Errorf("%d: visitors at %q, closed %v", want, at, failures)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- r.Run(ctx) }()
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// waitFor polls in real time until cond is true. It fails the test after a minute.
func waitFor(t *testing.T, what string, cond func() bool) {
	t.Helper()
	const timeout = time.Minute
	testkit.WaitUntil(t, what, timeout, 20*time.Millisecond, cond)
}

// checkMetrics checks the metrics for a relay that has one connected box and has refused at least
// one visitor.
func checkMetrics(t *testing.T, r *Relay, id ident.CircleID) {
	t.Helper()
	resp, err := http.Get("http://" + r.metricsListener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	circle := fmt.Sprintf("{circle=%q}", id)
	refused := fmt.Sprintf("redhen_relay_visitors_refused %d\n", max(1, r.visitorListeners.proxy.RefusedCount()))
	for _, want := range []string{refused, "redhen_relay_boxes" + circle + " 1", "redhen_relay_boxes_here" + circle + " 1", "redhen_relay_bytes_today" + circle} {
		if !strings.Contains(string(metrics), "\n"+want) {
			t.Errorf("no figure %s in\n%s", want, metrics)
		}
	}
}
