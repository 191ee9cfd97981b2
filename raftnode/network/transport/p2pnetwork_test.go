package transport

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
)

// memHost implements [Host] on top of a [MemNetwork].
type memHost struct {
	net Network
	mu  sync.Mutex
	// frameStreamsOpened counts the frame streams that were opened.
	frameStreamsOpened int
	changed            chan struct{}
}

var _ Host = (*memHost)(nil)

func (h *memHost) Open(ctx context.Context, to ident.BoxID, protocol string) (p2p.Stream, error) {
	s, err := h.net.Dial(ctx, to, protocol)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", p2p.ErrNoLink, err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if protocol == protocolForService(frameService) {
		h.frameStreamsOpened++
	}
	return s, nil
}

func (h *memHost) Handle(protocol string, who p2p.Access, fn func(context.Context, ident.BoxID, p2p.Stream)) {
	if who != p2p.AllowMembers {
		panic("our services are for members")
	}
	h.net.Handle(protocol, func(ctx context.Context, from ident.BoxID, s Stream) { fn(ctx, from, s) })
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

// startP2PNetwork runs a [P2PNetwork] on the given host until stop is called.
func startP2PNetwork(t *testing.T, h Host) (p *P2PNetwork, stop func()) {
	t.Helper()
	p, err := New(Config{Host: h, Logger: slog.New(slog.DiscardHandler)})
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

func startOnMemNetwork(t *testing.T, m *MemNetwork, box ident.BoxID) (p *P2PNetwork, stop func()) {
	return startP2PNetwork(t, newMemHost(m, box))
}

func newMemHost(m *MemNetwork, box ident.BoxID) *memHost {
	return &memHost{net: m.Join(box), changed: make(chan struct{})}
}

func TestNew_RequiresHost(t *testing.T) {
	if _, err := New(Config{}); err == nil {
		t.Error("accepted")
	}
}

func TestP2PNetwork_Conformance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		m.SetDefaultLink(LinkConfig{Latency: 30 * time.Millisecond})
		a, stopA := startOnMemNetwork(t, m, annaBox)
		b, stopB := startOnMemNetwork(t, m, bertBox)
		testNetworkConformance(t, a, annaBox, b, bertBox)
		m.Close()
		stopA()
		stopB()
	})
}

// TestP2PNetwork_ReopensFrameStreamAfterCut checks that frames share one stream and arrive in
// order, and that the stream is reopened after the link was cut.
func TestP2PNetwork_ReopensFrameStreamAfterCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		m.SetDefaultLink(LinkConfig{Latency: 10 * time.Millisecond})
		ha, hb := newMemHost(m, annaBox), newMemHost(m, bertBox)
		a, stopA := startP2PNetwork(t, ha)
		b, stopB := startP2PNetwork(t, hb)
		in := recordFrames(b)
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
		send(1, false)                     // this frame breaks the stream
		send(1, false)                     // this frame is queued
		advanceTime(2 * maxQueuedFrameAge) // the queued frame expires
		send(3, true)                      // these frames do not expire
		m.Heal()
		ha.signalChange()
		send(10, true)
		if got := in.receivedFrames(); !slices.Equal(got, want) {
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

// TestFrameQueue_DropsOldestFrames checks that the queue for an offline box uses bounded memory and
// keeps the newest frames.
func TestFrameQueue_DropsOldestFrames(t *testing.T) {
	l := &frameQueue{ready: make(chan struct{}, 1)}
	for i := range maxQueuedFrames + 5 {
		l.enqueue([]byte{byte(i), byte(i >> 8)})
	}
	if frame, ok := l.dequeue(); !ok || frame[0] != 5 || len(l.frames) != maxQueuedFrames-1 {
		t.Errorf("got frame %v of %d, want the sixth", frame, len(l.frames))
	}
	for range 10 {
		l.enqueue(make([]byte, MaxFrameSize))
	}
	if l.queuedBytes > maxQueuedBytes || len(l.frames) != maxQueuedBytes/MaxFrameSize {
		t.Errorf("%d frames of %d bytes wait", len(l.frames), l.queuedBytes)
	}
	for range len(l.frames) {
		l.dequeue()
	}
	if _, ok := l.dequeue(); ok || l.queuedBytes != 0 {
		t.Errorf("an empty queue has %d bytes", l.queuedBytes)
	}
}

func TestP2PNetwork_DropsOversizedFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMemNetwork(1)
		a, stopA := startOnMemNetwork(t, m, annaBox)
		b, stopB := startOnMemNetwork(t, m, bertBox)
		in := recordFrames(b)
		a.Send(bertBox, make([]byte, MaxFrameSize+1))
		a.Send(bertBox, []byte("small"))
		advanceTime(time.Second)
		if got, want := in.receivedFrames(), []string{"box-anna small"}; !slices.Equal(got, want) {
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
		m := NewMemNetwork(1)
		b, stopB := startOnMemNetwork(t, m, bertBox)
		in := recordFrames(b)
		a, err := New(Config{Host: newMemHost(m, annaBox)})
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
		if got, want := in.receivedFrames(), []string{"box-anna early"}; !slices.Equal(got, want) {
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
		m := NewMemNetwork(1)
		raw := m.Join(annaBox)
		b, stopB := startOnMemNetwork(t, m, bertBox)
		in := recordFrames(b)
		first := mustDial(t, raw, bertBox, protocolForService(frameService))
		first.Write([]byte("\x00\x00\x00\x01a"))
		advanceTime(time.Second)
		second := mustDial(t, raw, bertBox, protocolForService(frameService))
		second.Write([]byte("\x00\x00\x00\x01b\xff\xff\xff\xff"))
		advanceTime(time.Second)
		if got, want := in.receivedFrames(), []string{"box-anna a", "box-anna b"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		for name, s := range map[string]Stream{"replaced": first, "with a frame over the limit": second} {
			if _, err := s.Read(make([]byte, 1)); !errors.Is(err, ErrStreamReset) {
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
		if slices.ContainsFunc(a.Links(), func(l p2p.Link) bool { return l.State == p2p.LinkDirect }) {
			return
		}
		select {
		case <-changed:
		case <-timeout:
			t.Fatalf("no link: %+v", a.Links())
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
	if _, err := a.Dial(t.Context(), hb.Self(), "echo"); !errors.Is(err, ErrUnreachable) {
		t.Errorf("before they know each other: got %v, want ErrUnreachable", err)
	}
	connectHosts(t, ha, hb)
	testNetworkConformance(t, a, ha.Self(), b, hb.Self())

	s, err := a.Dial(t.Context(), hb.Self(), "no such")
	if err == nil {
		_, err = s.Read(make([]byte, 1))
	}
	t.Logf("a service that is not offered: %v", err)
	if err == nil || err == io.EOF || !strings.Contains(err.Error(), "not") {
		t.Errorf("a service that is not offered: got %v", err)
	}
}
