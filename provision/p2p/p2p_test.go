package p2p

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/testtier/testkit"
)

// testTimeout is a generous timeout for operations that take only a moment on an idle machine.
const testTimeout = 2 * time.Minute

var loopbackIP = netip.MustParseAddr("127.0.0.1")

func newTestKey(t testing.TB) ident.Key {
	t.Helper()
	k, err := ident.NewKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

// newTestHost creates a host on real loopback sockets.
func newTestHost(t testing.TB, cfg Config) *Host {
	t.Helper()
	if cfg.Key.IsZero() {
		cfg.Key = newTestKey(t)
	}
	cfg.ListenIP = loopbackIP
	if testing.Verbose() {
		cfg.Logger = slog.New(slog.NewTextHandler(t.Output(), nil))
	}
	h, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}

// startHost runs the host until stop is called or the test ends. It returns once the handlers are
// installed, because the host refuses all connections before that.
func startHost(t testing.TB, h *Host) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- h.Run(ctx) }()
	stopped := false
	stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	}
	t.Cleanup(stop)
	if !testkit.Poll(testTimeout, time.Millisecond, func() bool { return h.accessPolicy.handlersReady.Load() }) { // polling, because the sockets are real
		t.Fatal("it does not serve")
	}
	return stop
}

func membersOf(hosts ...*Host) []Member {
	var out []Member
	for _, h := range hosts {
		out = append(out, Member{Box: h.Self()})
	}
	return out
}

// formCircle makes the hosts members of one circle and gives each of them the others' addresses.
func formCircle(t testing.TB, hosts ...*Host) {
	t.Helper()
	for _, h := range hosts {
		for _, other := range hosts {
			h.AddAddrHints(other.Self(), other.Addrs()...)
		}
		if err := h.SetMembers(membersOf(hosts...)); err != nil {
			t.Fatal(err)
		}
	}
}

// waitFor waits until cond is true, checking it after every change of h.
func waitFor(t testing.TB, h *Host, what string, cond func() bool) {
	t.Helper()
	timeout := time.After(testTimeout)
	for {
		changed := h.Changed()
		if cond() {
			return
		}
		select {
		case <-changed:
		case <-timeout:
			t.Fatalf("never: %s; links %+v", what, h.LinkStatuses())
		}
	}
}

func (h *Host) linkStateTo(box ident.BoxID) LinkState {
	for _, l := range h.LinkStatuses() {
		if l.Box == box {
			return l.State
		}
	}
	return LinkDown
}

func waitForDirectLink(t testing.TB, h, to *Host) {
	t.Helper()
	waitFor(t, h, "direct link", func() bool { return h.linkStateTo(to.Self()) == LinkDirect })
}

// startAndDial starts two members of a circle, waits for their link, and returns the function that stops
// b. Only a dials, because a TCP connection can be reset when both hosts dial each other at once.
func startAndDial(t testing.TB, a, b *Host) (stopB func()) {
	t.Helper()
	a.AddAddrHints(b.Self(), b.Addrs()...)
	for _, h := range []*Host{b, a} {
		if err := h.SetMembers(membersOf(a, b)); err != nil {
			t.Fatal(err)
		}
	}
	stopB = startHost(t, b)
	startHost(t, a)
	waitForDirectLink(t, a, b)
	return stopB
}

func echoHandler(_ context.Context, _ ident.BoxID, s Stream) { io.Copy(s, s); s.CloseWrite() }

// sendAndReceive sends text on a new stream and returns the reply.
func sendAndReceive(t testing.TB, h *Host, to ident.BoxID, proto, text string) (string, error) {
	t.Helper()
	s, err := h.Open(t.Context(), to, proto)
	if err != nil {
		return "", err
	}
	defer s.Close()
	s.SetDeadline(time.Now().Add(testTimeout))
	if _, err := io.WriteString(s, text); err != nil {
		return "", err
	}
	if err := s.CloseWrite(); err != nil {
		return "", err
	}
	b, err := io.ReadAll(s)
	return string(b), err
}

func TestHost_MembersExchangeData(t *testing.T) {
	a, b := newTestHost(t, Config{}), newTestHost(t, Config{})
	from := make(chan ident.BoxID, 1)
	b.Handle("/test/echo/1", AllowMembers, func(ctx context.Context, who ident.BoxID, s Stream) {
		from <- who
		echoHandler(ctx, who, s)
	})
	startAndDial(t, a, b)
	got, err := sendAndReceive(t, a, b.Self(), "/test/echo/1", "cluck")
	if err != nil || got != "cluck" {
		t.Errorf("got %q, %v", got, err)
	}
	if who := <-from; who != a.Self() {
		t.Errorf("the handler saw %s, want %s", who, a.Self())
	}
	waitFor(t, a, "measured beat", func() bool { return a.LinkStatuses()[0].SmoothedRTT > 0 })
}

func TestNew_ReportsPortInUse(t *testing.T) {
	a := newTestHost(t, Config{})
	_, err := New(Config{Key: newTestKey(t), ListenIP: loopbackIP, Port: a.Port()})
	if !errors.Is(err, ErrPortInUse) || !strings.Contains(err.Error(), "127.0.0.1") {
		t.Errorf("both ports taken: got %v", err)
	}
	u, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	_, err = New(Config{Key: newTestKey(t), ListenIP: loopbackIP, Port: u.LocalAddr().(*net.UDPAddr).Port})
	if !errors.Is(err, ErrPortInUse) || !strings.Contains(err.Error(), "UDP") {
		t.Errorf("UDP port taken: got %v", err)
	}
}

func TestHost_RejectsUnknownPeerOnAllProtocols(t *testing.T) {
	a, b, stranger := newTestHost(t, Config{}), newTestHost(t, Config{}), newTestHost(t, Config{})
	for _, h := range []*Host{a, b} {
		h.Handle("/test/members/1", AllowMembers, echoHandler)
		h.Handle("/test/anyone/1", AllowPairing, echoHandler)
	}
	startAndDial(t, a, b)
	// The stranger considers itself a member, but the other hosts do not.
	stranger.AddAddrHints(a.Self(), a.Addrs()...)
	stranger.SetMembers(membersOf(a, b, stranger))
	startHost(t, stranger)
	to := PairingTarget{Box: a.Self(), Addrs: a.Addrs()}
	if err := stranger.ConnectPairingPartner(t.Context(), to); err == nil {
		for _, p := range stranger.candidateProtocols(a.Self()) {
			if got, err := sendAndReceive(t, stranger, a.Self(), p, "let me in"); err == nil {
				t.Errorf("%s: answered %q", p, got)
			}
		}
	}
	if _, err := a.Open(t.Context(), stranger.Self(), "/test/anyone/1"); !errors.Is(err, p2papi.ErrNotMember) {
		t.Errorf("open to a stranger: got %v, want p2papi.ErrNotMember", err)
	}
}

// candidateProtocols lists all protocols that a box might serve, including libp2p's own.
func (h *Host) candidateProtocols(ident.BoxID) []string {
	return []string{"/test/members/1", "/test/anyone/1", heartbeatProtocol, addrBookProtocol,
		"/ipfs/id/1.0.0", "/ipfs/ping/1.0.0", "/libp2p/circuit/relay/0.2.0/hop", "/libp2p/dcutr"}
}

func TestPairingWindow_AllowsOnlyPairingProtocols(t *testing.T) {
	a, stranger := newTestHost(t, Config{}), newTestHost(t, Config{})
	a.Handle("/test/members/1", AllowMembers, echoHandler)
	a.Handle("/test/anyone/1", AllowPairing, echoHandler)
	startHost(t, a)
	startHost(t, stranger)
	to := PairingTarget{Box: a.Self(), Addrs: a.Addrs()}
	if err := stranger.ConnectPairingPartner(t.Context(), to); err == nil {
		t.Error("connected while the door was shut")
	}
	a.OpenPairingWindow(time.Now().Add(time.Hour))
	for begun := time.Now(); ; { // retry, because the handshake can time out on a slow machine
		err := stranger.ConnectPairingPartner(t.Context(), to)
		if err == nil {
			break
		}
		if time.Since(begun) > testTimeout {
			t.Fatal(err)
		}
	}
	if got, err := sendAndReceive(t, stranger, a.Self(), "/test/anyone/1", "hello"); err != nil || got != "hello" {
		t.Errorf("anyone's protocol: got %q, %v", got, err)
	}
	if got, err := sendAndReceive(t, stranger, a.Self(), "/test/members/1", "hello"); err == nil {
		t.Errorf("members' protocol: answered %q", got)
	}
	a.ClosePairingWindow()
	if got, err := sendAndReceive(t, stranger, a.Self(), "/test/anyone/1", "hello"); err == nil {
		t.Errorf("after the door was shut: answered %q", got)
	}
}

// TestHost_DepartedBoxMayOnlyRejoin checks that a box that has left the circle can use the protocol
// registered with AllowDeparted, and no other.
func TestHost_DepartedBoxMayOnlyRejoin(t *testing.T) {
	a, b := newTestHost(t, Config{}), newTestHost(t, Config{})
	const rejoinProtocol, filesProtocol, pairingProtocol = "/test/home", "/test/files", "/test/pairing"
	a.Handle(rejoinProtocol, AllowDeparted, echoHandler)
	a.Handle(filesProtocol, AllowMembers, echoHandler)
	a.Handle(pairingProtocol, AllowPairing, echoHandler)
	startAndDial(t, b, a) // removing b would cancel a dial of a, whose connection b may already be using
	if err := errors.Join(a.SetDeparted([]ident.BoxID{b.Self()}), a.SetMembers(membersOf(a))); err != nil {
		t.Fatal(err)
	}
	try := func(protocol string) error {
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		for { // host b still treats host a as a member and redials after a disconnect
			s, err := b.Open(ctx, a.Self(), protocol)
			if errors.Is(err, p2papi.ErrNoLink) {
				waitFor(t, b, "a link", func() bool { return b.linkStateTo(a.Self()) == LinkDirect })
				continue
			}
			if err != nil {
				return err
			}
			_, err = s.Write([]byte("hello"))
			s.CloseWrite()
			if err == nil {
				_, err = io.ReadAll(s)
			}
			s.Reset()
			return err
		}
	}
	if err := try(rejoinProtocol); err != nil {
		t.Errorf("home: %v", err)
	}
	for _, protocol := range []string{filesProtocol, pairingProtocol} {
		if try(protocol) == nil {
			t.Errorf("%s is open to a box that left", protocol)
		}
	}
	if err := a.SetDeparted(nil); err != nil { // as if the box turned out to be stolen
		t.Fatal(err)
	}
	waitFor(t, b, "no link any more", func() bool { return b.linkStateTo(a.Self()) != LinkDirect })
	if err := a.SetDeparted(make([]ident.BoxID, p2papi.MaxDepartedBoxes+1)); err == nil {
		t.Error("any number may have left")
	}
}

func TestSetMembers_DisconnectsRemovedMember(t *testing.T) {
	a, b := newTestHost(t, Config{}), newTestHost(t, Config{})
	startAndDial(t, a, b)
	a.SetMembers(membersOf(a))
	waitFor(t, b, "link lost", func() bool { return b.linkStateTo(a.Self()) == LinkDown })
	if _, err := a.Open(t.Context(), b.Self(), "/x"); !errors.Is(err, p2papi.ErrNotMember) {
		t.Errorf("got %v, want p2papi.ErrNotMember", err)
	}
	if len(a.LinkStatuses()) != 0 {
		t.Errorf("links %v", a.LinkStatuses())
	}
}

// TestHost_ReconnectsAfterRestartOnNewPort checks that a box that restarts on a new port reconnects
// using its address book. Two boxes can thus find each other after both change ports, as long as
// they do so one after the other.
func TestHost_ReconnectsAfterRestartOnNewPort(t *testing.T) {
	dirs := []string{t.TempDir(), t.TempDir()}
	a, b := newTestHost(t, Config{AddrBookDir: dirs[0]}), newTestHost(t, Config{AddrBookDir: dirs[1]})
	formCircle(t, a, b)
	stopA := startHost(t, a)
	startHost(t, b)
	waitForDirectLink(t, a, b)
	waitFor(t, a, "record of b", func() bool { return len(a.addrBook.Addrs(b.Self())) > 0 })
	stopA()
	waitFor(t, b, "link lost", func() bool { return b.linkStateTo(a.Self()) == LinkDown })

	restarted := newTestHost(t, Config{Key: a.cfg.Key, AddrBookDir: dirs[0]})
	restarted.SetMembers(membersOf(a, b)) // no hints: the address book has the addresses
	startHost(t, restarted)
	waitForDirectLink(t, restarted, b)
	waitFor(t, b, "new record of a", func() bool {
		got := b.addrBook.Addrs(a.Self())
		return len(got) == 1 && int(got[0].Port()) == restarted.Port()
	})
}

func TestOpen_FailsImmediatelyWithoutLink(t *testing.T) {
	a, b := newTestHost(t, Config{}), newTestHost(t, Config{})
	a.SetMembers(membersOf(a, b))
	startHost(t, a)
	if _, err := a.Open(t.Context(), b.Self(), "/x"); !errors.Is(err, p2papi.ErrNoLink) {
		t.Errorf("got %v, want p2papi.ErrNoLink", err)
	}
}

func TestNew_RejectsInvalidConfig(t *testing.T) {
	for name, cfg := range map[string]Config{
		"no key":   {},
		"bad port": {Key: newTestKey(t), Port: 70000},
	} {
		if h, err := New(cfg); err == nil {
			h.Close()
			t.Errorf("%s: accepted", name)
		}
	}
}
