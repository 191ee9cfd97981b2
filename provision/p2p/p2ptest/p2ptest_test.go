//go:build !race || long

package p2ptest

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/testtier"
)

const echoProtocol = "/test/echo/1"

func echoHandler(_ context.Context, _ ident.BoxID, s p2p.Stream) { io.Copy(s, s); s.CloseWrite() }

// boxConfig returns the configuration of a box whose key is derived from seed.
func boxConfig(t testing.TB, seed byte) p2p.Config {
	t.Helper()
	key, err := ident.KeyFromSeed(bytes.Repeat([]byte{seed}, 32))
	if err != nil {
		t.Fatal(err)
	}
	cfg := p2p.Config{Key: key}
	if testing.Verbose() {
		cfg.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug})).With("at", key.BoxID().Short())
	}
	return cfg
}

// startEchoBox starts a host with an echo handler on the machine. It must be called in a synctest
// bubble.
func startEchoBox(t testing.TB, machine *Machine, seed byte) *Box {
	t.Helper()
	b := startEchoBoxWithDir(t, machine, seed, "")
	synctest.Wait() // wait until the host is serving
	return b
}

// startEchoBoxWithDir is like startEchoBox but keeps the address book in dir. The host may not be
// serving yet when it returns.
func startEchoBoxWithDir(t testing.TB, machine *Machine, seed byte, dir string) *Box {
	t.Helper()
	cfg := boxConfig(t, seed)
	cfg.AddrBookDir = dir
	h, err := p2p.New(machine.HostConfig(cfg))
	if err != nil {
		t.Fatal(err)
	}
	h.Handle(echoProtocol, p2p.AllowMembers, echoHandler)
	return RunBox(t, h)
}

func checkEcho(t testing.TB, a, b *Box) {
	t.Helper()
	a.WaitFor(t, "a link", 10*time.Second, func() bool { return a.LinkStateTo(b) != p2p.LinkDown })
	s, err := a.Open(t.Context(), b.Self(), echoProtocol)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.SetDeadline(time.Now().Add(10 * time.Second))
	want := bytes.Repeat([]byte("cluck "), 50_000) // more than a relay with default limits forwards
	go func() { s.Write(want); s.CloseWrite() }()
	if got, err := io.ReadAll(s); err != nil || !bytes.Equal(got, want) {
		t.Errorf("echo of %d bytes: got %d, %v", len(want), len(got), err)
	}
}

func TestLink_DirectBetweenPublicBoxes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 25 * time.Millisecond})
		a, b := startEchoBox(t, n.AddMachine(), 1), startEchoBox(t, n.AddMachine(), 2)
		FormCircle(t, a, b)
		d := a.WaitFor(t, "direct", 10*time.Second, func() bool { return a.LinkStateTo(b) == p2p.LinkDirect })
		t.Logf("direct after %v", d)
		checkEcho(t, a, b)
		a.WaitFor(t, "a beat", 10*time.Second, func() bool { return a.LinkStatuses()[0].SmoothedRTT > 0 })
		if rtt := a.LinkStatuses()[0].SmoothedRTT; rtt < 50*time.Millisecond || rtt > 60*time.Millisecond {
			t.Errorf("round trip %v, want 50 ms", rtt)
		}
	})
}

// startTwoHomesAndRelay starts a circle of one public box and two boxes behind NATs of the given
// types.
func startTwoHomesAndRelay(t testing.TB, n *Network, x, y NATType) (relay, a, b *Box, ra, rb *Router) {
	t.Helper()
	ra, rb = n.AddRouter(x), n.AddRouter(y)
	relay, a, b = startEchoBox(t, n.AddMachine(), 1), startEchoBox(t, ra.AddMachine(), 2), startEchoBox(t, rb.AddMachine(), 3)
	FormCircle(t, relay, a, b)
	return relay, a, b, ra, rb
}

func relayBetween(a, b *Box) ident.BoxID {
	for _, l := range a.LinkStatuses() {
		if l.Box == b.Self() {
			return l.RelayBox
		}
	}
	return ""
}

// TestLink_ConnectsAllNineHouses tests the largest circle in this package: one public box and eight
// homes that cover all NAT types.
func TestLink_ConnectsAllNineHouses(t *testing.T) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) {
		n := New(Config{OneWayLatency: 20 * time.Millisecond, PacketLossRate: 0.005})
		boxes := []*Box{startEchoBox(t, n.AddMachine(), 1)}
		for i := range 8 {
			boxes = append(boxes, startEchoBox(t, n.AddRouter(NATType(i%4)).AddMachine(), byte(i+2)))
		}
		FormCircle(t, boxes...)
		for _, b := range boxes {
			b.WaitFor(t, "eight links", time.Minute, func() bool {
				for _, l := range b.LinkStatuses() {
					if l.State == p2p.LinkDown {
						return false
					}
				}
				return len(b.LinkStatuses()) == 8
			})
		}
		time.Sleep(90 * time.Second) // time for four attempts to make a relayed link direct
		count := map[p2p.LinkState]int{}
		for _, b := range boxes {
			for _, l := range b.LinkStatuses() {
				count[l.State]++
			}
		}
		t.Logf("directed links: %v", count)
		if count[p2p.LinkDown] > 0 || count[p2p.LinkDirect] < 50 {
			t.Errorf("directed links: %v", count)
		}
	})
}
