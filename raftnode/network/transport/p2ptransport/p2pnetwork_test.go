package p2ptransport_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/p2papi"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/network/transport/p2ptransport"
	"redhen/raftnode/network/transport/transporttest"
)

const (
	annaBox = ident.BoxID("box-anna")
	bertBox = ident.BoxID("box-bert")
	carlBox = ident.BoxID("box-carl")
)

// advanceTime advances virtual time by d and waits until all resulting events have been handled.
func advanceTime(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// memHost implements [p2ptransport.Host] on top of a [transporttest.MemNetwork].
type memHost struct {
	net transport.Network
	mu  sync.Mutex
	// frameStreamsOpened counts the frame streams that were opened.
	frameStreamsOpened int
	changed            chan struct{}
}

var _ p2ptransport.Host = (*memHost)(nil)

func (h *memHost) Open(ctx context.Context, to ident.BoxID, protocol string) (p2p.Stream, error) {
	s, err := h.net.Dial(ctx, to, protocol)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", p2papi.ErrNoLink, err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if protocol == p2ptransport.ProtocolForService(p2ptransport.FrameService) {
		h.frameStreamsOpened++
	}
	return s, nil
}

func (h *memHost) Handle(protocol string, who p2p.ProtocolAccess, fn func(context.Context, ident.BoxID, p2p.Stream)) {
	if who != p2p.AllowMembers {
		panic("our services are for members")
	}
	h.net.Handle(protocol, func(ctx context.Context, from ident.BoxID, s transport.Stream) { fn(ctx, from, s) })
}

func (h *memHost) RecordActivity(p2p.Stream) {}

func (h *memHost) Changed() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changed
}

// signalChange signals that the connections have changed.
func (h *memHost) signalChange() {
	h.mu.Lock()
	defer h.mu.Unlock()
	close(h.changed)
	h.changed = make(chan struct{})
}

// startP2PNetwork runs a [p2ptransport.P2PNetwork] on the given host until stop is called.
func startP2PNetwork(t *testing.T, h p2ptransport.Host) (p *p2ptransport.P2PNetwork, stop func()) {
	t.Helper()
	p, err := p2ptransport.New(p2ptransport.Config{Host: h, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- p.Run(ctx) }()
	return p, func() {
		t.Helper()
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	}
}

func startOnMemNetwork(t *testing.T, m *transporttest.MemNetwork, box ident.BoxID) (p *p2ptransport.P2PNetwork, stop func()) {
	return startP2PNetwork(t, newMemHost(m, box))
}

func newMemHost(m *transporttest.MemNetwork, box ident.BoxID) *memHost {
	return &memHost{net: m.Join(box), changed: make(chan struct{})}
}

func TestNew_RequiresHost(t *testing.T) {
	if _, err := p2ptransport.New(p2ptransport.Config{}); err == nil {
		t.Error("accepted")
	}
}

func TestP2PNetwork_Conformance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := transporttest.NewMemNetwork(1)
		m.SetDefaultLink(transporttest.LinkConfig{Latency: 30 * time.Millisecond})
		a, stopA := startOnMemNetwork(t, m, annaBox)
		b, stopB := startOnMemNetwork(t, m, bertBox)
		transporttest.CheckConformance(t, a, annaBox, b, bertBox)
		m.Close()
		stopA()
		stopB()
	})
}

// TestP2PNetwork_ReopensFrameStreamAfterCut checks that frames share one stream and arrive in
// order, and that the stream is reopened after the link was cut.
func TestP2PNetwork_ReopensFrameStreamAfterCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := transporttest.NewMemNetwork(1)
		m.SetDefaultLink(transporttest.LinkConfig{Latency: 10 * time.Millisecond})
		ha, hb := newMemHost(m, annaBox), newMemHost(m, bertBox)
		a, stopA := startP2PNetwork(t, ha)
		b, stopB := startP2PNetwork(t, hb)
		in := transporttest.RecordFrames(b)
		var want []string
		send := func(n int, arrives bool) {
			for i := range n {
				frame := fmt.Sprintf("%v %d", time.Now().UnixMilli(), i)
				a.Send(bertBox, []byte(frame))
				if arrives {
					want = append(want, "box-anna "+frame)
				}
			}
			advanceTime(time.Second)
		}
		send(100, true)
		m.CutLink(annaBox, bertBox)
		send(1, false)                                  // this frame breaks the stream
		send(1, false)                                  // this frame is queued
		advanceTime(2 * p2ptransport.MaxQueuedFrameAge) // the queued frame expires
		send(3, true)                                   // these frames do not expire
		m.Heal()
		ha.signalChange()
		send(10, true)
		if got := in.Frames(); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		if ha.frameStreamsOpened != 2 {
			t.Errorf("%d streams were opened, want 2", ha.frameStreamsOpened)
		}
		m.Close()
		stopA()
		stopB()
	})
}

func TestP2PNetwork_DropsOversizedFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := transporttest.NewMemNetwork(1)
		a, stopA := startOnMemNetwork(t, m, annaBox)
		b, stopB := startOnMemNetwork(t, m, bertBox)
		in := transporttest.RecordFrames(b)
		a.Send(bertBox, make([]byte, transport.MaxFrameSize+1))
		a.Send(bertBox, []byte("small"))
		advanceTime(time.Second)
		if got, want := in.Frames(), []string{"box-anna small"}; !slices.Equal(got, want) {
			t.Errorf("got %d frames", len(got))
		}
		m.Close()
		stopA()
		stopB()
	})
}

// TestP2PNetwork_QueuesFramesBeforeRun checks that frames sent before Run are delivered once Run
// starts.
func TestP2PNetwork_QueuesFramesBeforeRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := transporttest.NewMemNetwork(1)
		b, stopB := startOnMemNetwork(t, m, bertBox)
		in := transporttest.RecordFrames(b)
		a, err := p2ptransport.New(p2ptransport.Config{Host: newMemHost(m, annaBox)})
		if err != nil {
			t.Fatal(err)
		}
		a.Send(bertBox, []byte("early"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := a.Run(ctx); err != nil {
			t.Error(err)
		}
		a.Send(bertBox, []byte("late"))
		a.Send(carlBox, []byte("late"))
		advanceTime(time.Second)
		if got, want := in.Frames(), []string{"box-anna early"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		m.Close()
		stopB()
	})
}

// TestP2PNetwork_NewFrameStreamReplacesOld checks that a new frame stream from a box replaces the
// previous stream, so that only one is read.
func TestP2PNetwork_NewFrameStreamReplacesOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := transporttest.NewMemNetwork(1)
		raw := m.Join(annaBox)
		b, stopB := startOnMemNetwork(t, m, bertBox)
		in := transporttest.RecordFrames(b)
		first := transporttest.MustDial(t, raw, bertBox, p2ptransport.ProtocolForService(p2ptransport.FrameService))
		first.Write([]byte("\x00\x00\x00\x01a"))
		advanceTime(time.Second)
		second := transporttest.MustDial(t, raw, bertBox, p2ptransport.ProtocolForService(p2ptransport.FrameService))
		second.Write([]byte("\x00\x00\x00\x01b\xff\xff\xff\xff"))
		advanceTime(time.Second)
		if got, want := in.Frames(), []string{"box-anna a", "box-anna b"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		for name, s := range map[string]transport.Stream{"replaced": first, "with a frame over the limit": second} {
			if _, err := s.Read(make([]byte, 1)); !errors.Is(err, transport.ErrStreamReset) {
				t.Errorf("stream %s: %v", name, err)
			}
		}
		m.Close()
		stopB()
	})
}

// newLoopbackHost returns a libp2p host that listens on the loopback interface.
func newLoopbackHost(t *testing.T) *p2p.Host {
	t.Helper()
	key, err := ident.NewKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	h, err := p2p.New(p2p.Config{Key: key, ListenIP: netip.MustParseAddr("127.0.0.1")})
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func runHost(t *testing.T, h *p2p.Host) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- h.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// connectHosts makes the two hosts members of one circle and waits until they are connected.
func connectHosts(t *testing.T, a, b *p2p.Host) {
	t.Helper()
	for _, h := range []*p2p.Host{a, b} {
		a.AddAddrHints(h.Self(), h.Addrs()...)
		b.AddAddrHints(h.Self(), h.Addrs()...)
	}
	for _, h := range []*p2p.Host{a, b} {
		if err := h.SetMembers([]p2p.Member{{Box: a.Self()}, {Box: b.Self()}}); err != nil {
			t.Fatal(err)
		}
	}
	timeout := time.After(2 * time.Minute)
	for {
		changed := a.Changed()
		if slices.ContainsFunc(a.LinkStatuses(), func(l p2p.LinkStatus) bool { return l.State == p2p.LinkDirect }) {
			return
		}
		select {
		case <-changed:
		case <-timeout:
			t.Fatalf("no link: %+v", a.LinkStatuses())
		}
	}
}

func TestP2PNetwork_OverLibp2pHosts(t *testing.T) {
	ha, hb := newLoopbackHost(t), newLoopbackHost(t)
	a, stopA := startP2PNetwork(t, ha)
	b, stopB := startP2PNetwork(t, hb)
	defer stopA()
	defer stopB()
	runHost(t, ha)
	runHost(t, hb)
	if _, err := a.Dial(t.Context(), hb.Self(), "echo"); !errors.Is(err, transport.ErrUnreachable) {
		t.Errorf("before they know each other: got %v, want ErrUnreachable", err)
	}
	connectHosts(t, ha, hb)
	transporttest.CheckConformance(t, a, ha.Self(), b, hb.Self())

	s, err := a.Dial(t.Context(), hb.Self(), "no such")
	if err == nil {
		_, err = s.Read(make([]byte, 1))
	}
	t.Logf("a service that is not offered: %v", err)
	if err == nil || err == io.EOF || !strings.Contains(err.Error(), "not") {
		t.Errorf("a service that is not offered: got %v", err)
	}
}
