package p2p

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/p2papi"
)

// TestGossip_SpreadsAddressesThroughThirdBox checks that a new box that knows only its inviter
// learns the addresses of the other members from it.
func TestGossip_SpreadsAddressesThroughThirdBox(t *testing.T) {
	a, b, c := newTestHost(t, Config{}), newTestHost(t, Config{}), newTestHost(t, Config{})
	a.AddAddrHints(b.Self(), b.Addrs()...)
	c.AddAddrHints(b.Self(), b.Addrs()...)
	for _, h := range []*Host{a, b, c} {
		if err := h.SetMembers(membersOf(a, b, c)); err != nil {
			t.Fatal(err)
		}
		startHost(t, h)
	}
	waitForDirectLink(t, a, c)
	waitForDirectLink(t, c, a)
}

// TestHost_SupportsManyConcurrentStreams checks that a link supports the many concurrent streams
// that tunnels need; libp2p's default limit is 64. Over QUIC, libp2p allows 256 streams per
// connection and has no option to raise that. The link's own protocols use a few of them.
func TestHost_SupportsManyConcurrentStreams(t *testing.T) {
	t.Run("TCP", func(t *testing.T) { openStreams(t, netaddr.QUICMultiaddr, 400) })
	t.Run("QUIC", func(t *testing.T) { openStreams(t, netaddr.TCPMultiaddr, 240) })
}

// openStreams opens n streams between two hosts that do not listen on the transport selected by
// disabled. With both transports enabled, the machine's load would decide which one connects first.
func openStreams(t *testing.T, disabled func(netip.AddrPort) ma.Multiaddr, n int) {
	a, b := newTestHost(t, Config{}), newTestHost(t, Config{})
	for _, h := range []*Host{a, b} {
		h.libp2pHost.Network().(*swarm.Swarm).ListenClose(disabled(netip.AddrPortFrom(loopbackIP, uint16(h.Port()))))
	}
	b.Handle("/test/echo/1", AllowMembers, echoHandler)
	startAndDial(t, a, b)
	var streams []Stream
	for range n {
		s, err := a.Open(t.Context(), b.Self(), "/test/echo/1")
		if err != nil {
			t.Fatalf("stream %d: %v", len(streams), err)
		}
		if _, err := io.WriteString(s, "x"); err != nil {
			t.Fatal(err)
		}
		streams = append(streams, s)
	}
	for i, s := range streams {
		s.SetDeadline(time.Now().Add(testTimeout))
		if _, err := io.ReadFull(s, make([]byte, 1)); err != nil {
			t.Fatalf("stream %d: %v", i, err)
		}
		s.Reset()
	}
}

func TestStream_LargeTransfersInBothDirections(t *testing.T) {
	a, b := newTestHost(t, Config{}), newTestHost(t, Config{})
	for _, h := range []*Host{a, b} {
		h.Handle("/test/count/1", AllowMembers, func(_ context.Context, _ ident.BoxID, s Stream) {
			n, _ := io.Copy(io.Discard, s)
			fmt.Fprint(s, n)
			s.CloseWrite()
		})
	}
	startAndDial(t, a, b)
	waitForDirectLink(t, b, a)
	const size = 64 << 20
	var wg sync.WaitGroup
	for _, d := range [][2]*Host{{a, b}, {b, a}} {
		wg.Go(func() {
			s, err := d[0].Open(t.Context(), d[1].Self(), "/test/count/1")
			if err != nil {
				t.Error(err)
				return
			}
			defer s.Close()
			for range size >> 20 {
				if _, err := s.Write(make([]byte, 1<<20)); err != nil {
					t.Error(err)
					return
				}
			}
			s.CloseWrite()
			if got, err := io.ReadAll(s); err != nil || string(got) != fmt.Sprint(size) {
				t.Errorf("%s bytes, %v", got, err)
			}
		})
	}
	wg.Wait()
}

func TestRun_WaitsForHandlers(t *testing.T) {
	a, b := newTestHost(t, Config{}), newTestHost(t, Config{})
	entered, ended := make(chan struct{}), make(chan struct{})
	b.Handle("/test/wait/1", AllowMembers, func(ctx context.Context, _ ident.BoxID, _ Stream) {
		close(entered)
		<-ctx.Done()
		close(ended)
	})
	stop := startAndDial(t, a, b)
	s, err := a.Open(t.Context(), b.Self(), "/test/wait/1")
	if err != nil {
		t.Fatal(err)
	}
	io.WriteString(s, "x")
	<-entered
	stop()
	select {
	case <-ended:
	default:
		t.Error("Run returned before its handler")
	}
	if _, err := s.Read(make([]byte, 1)); err == nil {
		t.Error("the stream outlived its host")
	}
}

func TestHandle_WorksWhileRunning(t *testing.T) {
	a, b := newTestHost(t, Config{}), newTestHost(t, Config{})
	startAndDial(t, a, b)
	b.Handle("/test/late/1", AllowMembers, echoHandler)
	if got, err := sendAndReceive(t, a, b.Self(), "/test/late/1", "late"); err != nil || got != "late" {
		t.Errorf("got %q, %v", got, err)
	}
	if got, err := sendAndReceive(t, a, b.Self(), "/test/none/1", "none"); err == nil {
		t.Errorf("a protocol without handler answered %q", got)
	}
}

func TestSetMembers_RejectsInvalidInput(t *testing.T) {
	h := newTestHost(t, Config{})
	if err := h.SetMembers([]Member{{Box: "x"}}); !errors.Is(err, ident.ErrInvalidBoxID) {
		t.Errorf("bad name: got %v", err)
	}
	if err := h.SetMembers(make([]Member, p2papi.MaxMembers+1)); err == nil {
		t.Error("too many taken")
	}
}

func TestConnectPartner_FailsForBadTargets(t *testing.T) {
	h := newTestHost(t, Config{})
	box, _ := newTestPeer(t)
	for name, to := range map[string]PairingTarget{
		"no name":   {Addrs: mustParseAddrs("127.0.0.1:1")},
		"no way":    {Box: box},
		"bad relay": {Box: box, RelayBox: "x/y", RelayAddr: mustParseAddrs("127.0.0.1:1")[0]},
		"nobody":    {Box: box, Addrs: mustParseAddrs("127.0.0.1:1")},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		defer cancel()
		if err := h.ConnectPairingPartner(ctx, to); err == nil {
			t.Errorf("%s: connected", name)
		}
	}
}

// TestHeartbeat_ClosesUnresponsiveConnection checks that three missed heartbeats close a connection
// even if the transport considers it alive.
func TestHeartbeat_ClosesUnresponsiveConnection(t *testing.T) {
	a, b := newTestHost(t, Config{HeartbeatInterval: 20 * time.Millisecond}), newTestHost(t, Config{})
	formCircle(t, a, b)
	startHost(t, a)
	startHost(t, b)
	waitFor(t, a, "a beat", func() bool { return a.LinkStatuses()[0].SmoothedRTT > 0 })
	b.Handle(heartbeatProtocol, AllowMembers, func(ctx context.Context, _ ident.BoxID, _ Stream) { <-ctx.Done() })
	for _, c := range a.libp2pHost.Network().Conns() {
		c.Close()
	}
	isUnanswered := func() bool { l := a.LinkStatuses()[0]; return l.State == LinkDirect && l.SmoothedRTT == 0 }
	waitFor(t, a, "a connection without beats", isUnanswered)
	first := a.LinkStatuses()[0].StateChangedAt
	waitFor(t, a, "another connection", func() bool { return !a.LinkStatuses()[0].StateChangedAt.Equal(first) })
}

func TestRun_StopsWhileDialling(t *testing.T) {
	var stops []func()
	hosts := []*Host{newTestHost(t, Config{}), newTestHost(t, Config{}), newTestHost(t, Config{})}
	formCircle(t, hosts...)
	for _, h := range hosts {
		stops = append(stops, startHost(t, h))
	}
	for _, stop := range stops { // the hosts are still dialling each other
		stop()
	}
}

func BenchmarkOpen(b *testing.B) {
	x, y := newTestHost(b, Config{}), newTestHost(b, Config{})
	y.Handle("/test/echo/1", AllowMembers, echoHandler)
	startAndDial(b, x, y)
	for b.Loop() {
		if got, err := sendAndReceive(b, x, y.Self(), "/test/echo/1", "x"); err != nil || got != "x" {
			b.Fatal(got, err)
		}
	}
}
