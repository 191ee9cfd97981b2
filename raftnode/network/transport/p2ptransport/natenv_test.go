//go:build !race || long

package p2ptransport_test

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/p2ptest"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/network/transport/p2ptransport"
)

// testLine describes the path between two houses.
type testLine struct {
	bitsPerSecond float64
	rtt, queue    time.Duration
	lossRate      float64
	burstLength   float64 // the mean number of consecutive lost packets; zero for independent losses
	policed       bool    // a token bucket of the size of the queue replaces Anna's queue
}

// natBox is a libp2p host with its transport, behind a port-restricted NAT.
type natBox struct {
	*p2ptest.Box
	net     *p2ptransport.P2PNetwork
	router  *p2ptest.Router
	machine *p2ptest.Machine
	faults  *lineFaults
}

// natEnv has two boxes that are connected by hole punching on a simulated internet.
type natEnv struct {
	t          *testing.T
	line       testLine
	internet   *p2ptest.Network
	anna, bert natBox
	extraConns atomic.Int64 // the open extra connections that either box has accepted
	received   atomic.Int64 // the bytes that readTestData has verified
	echoes     chan struct{}

	mu       sync.Mutex
	accepted []*quic.Conn // all extra connections, including closed ones
}

// countingHost counts the open inbound extra connections of a host.
type countingHost struct {
	*p2p.Host
	env *natEnv
}

func (h countingHost) HandleExtraConns(fn func(ident.BoxID, *quic.Conn)) {
	h.Host.HandleExtraConns(func(from ident.BoxID, conn *quic.Conn) {
		h.env.mu.Lock()
		h.env.accepted = append(h.env.accepted, conn)
		h.env.mu.Unlock()
		h.env.extraConns.Add(1)
		defer h.env.extraConns.Add(-1)
		fn(from, conn)
	})
}

// stripedBytes returns the number of bytes that have arrived on extra connections.
func (e *natEnv) stripedBytes() (total int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, conn := range e.accepted {
		total += int64(conn.ConnectionStats().BytesReceived)
	}
	return total
}

// newNATEnv must be called in a synctest bubble. If oldBert is true, Bert's box lacks striping, as
// older releases do.
func newNATEnv(t *testing.T, line testLine, oldBert bool) *natEnv {
	e := &natEnv{t: t, line: line, echoes: make(chan struct{}, 1)}
	t.Cleanup(func() { time.Sleep(time.Minute) }) // lets closed QUIC connections drain
	internet := p2ptest.New(p2ptest.Config{OneWayLatency: line.rtt / 2})
	e.internet = internet
	public := e.startHost(internet.AddMachine(), newLineFaults())
	e.anna, e.bert = e.startBox(internet, false), e.startBox(internet, oldBert)
	e.anna.net.Receive(func(ident.BoxID, []byte) { e.echoes <- struct{}{} })
	e.bert.net.Receive(e.bert.net.Send)
	e.bert.net.Handle("upload", func(_ context.Context, _ ident.BoxID, s transport.Stream) { e.readTestData(s) })
	p2ptest.FormCircle(t, public, e.anna.Box, e.bert.Box)
	e.anna.WaitFor(t, "a direct link", 5*time.Minute, func() bool { return e.anna.LinkStateTo(e.bert.Box) == p2p.LinkDirect })
	time.Sleep(30 * time.Second) // the hosts close redundant connections
	e.setLine(line)
	return e
}

func (e *natEnv) setLine(line testLine) {
	for _, b := range []natBox{e.anna, e.bert} {
		if b.faults.set(line); !line.policed {
			b.router.LimitBandwidth(line.bitsPerSecond, 0, int(line.bitsPerSecond/8*line.queue.Seconds()))
		}
	}
}

// setLossRate changes the loss rate in both directions.
func (e *natEnv) setLossRate(rate float64) {
	line := e.line
	line.lossRate = rate
	e.anna.faults.set(line)
	e.bert.faults.set(line)
}

func (e *natEnv) startHost(m *p2ptest.Machine, faults *lineFaults) *p2ptest.Box {
	key, err := ident.NewKey(nil)
	if err != nil {
		e.t.Fatal(err)
	}
	cfg := m.HostConfig(p2p.Config{Key: key})
	cfg.ListenUDP = faults.wrap(cfg.ListenUDP)
	h, err := p2p.New(cfg)
	if err != nil {
		e.t.Fatal(err)
	}
	return p2ptest.RunBox(e.t, h)
}

func (e *natEnv) startBox(internet *p2ptest.Network, old bool) natBox {
	b := natBox{router: internet.AddRouter(p2ptest.PortRestricted), faults: newLineFaults()}
	b.machine = b.router.AddMachine()
	b.Box = e.startHost(b.machine, b.faults)
	var host p2ptransport.Host = countingHost{b.Host, e}
	if old {
		host = struct{ p2ptransport.Host }{b.Host}
	}
	var stop func()
	b.net, stop = startP2PNetwork(e.t, host)
	e.t.Cleanup(stop)
	return b
}

// dial opens a stream from Anna to Bert that may be striped.
func (e *natEnv) dial(service string) transport.Stream {
	s, err := e.anna.net.Dial(transport.WithStriping(e.t.Context()), e.bert.Self(), service)
	if err != nil {
		e.t.Fatal(err)
	}
	e.t.Cleanup(func() { s.Reset() })
	return s
}

// testData returns an endless pseudorandom sequence that is the same for each call.
func testData() io.Reader { return rand.NewChaCha8([32]byte{}) }

// readTestData reads r to its end and checks that it returns a prefix of testData.
func (e *natEnv) readTestData(r io.Reader) error {
	source, got, want := testData(), make([]byte, 8<<10), make([]byte, 8<<10)
	for {
		n, err := r.Read(got)
		source.Read(want[:n])
		if !bytes.Equal(got[:n], want[:n]) {
			e.t.Error("the stream returned wrong data")
			return nil
		}
		if e.received.Add(int64(n)); err != nil {
			return err
		}
	}
}

// startUpload sends testData from Anna to Bert until the returned stream ends.
func (e *natEnv) startUpload() transport.Stream {
	var wg sync.WaitGroup
	e.t.Cleanup(wg.Wait)
	s := e.dial("upload")
	wg.Go(func() { io.Copy(s, testData()) })
	return s
}

type lineUsage struct {
	share     float64       // the delivered data, as a fraction of the line's rate
	sentShare float64       // the same for all packets that Anna sent, including dropped ones
	frameRTT  time.Duration // the median round-trip time of frames
}

// measure observes the line for at least d.
func (e *natEnv) measure(d time.Duration) lineUsage {
	bytesSent := func() int { return e.anna.machine.BytesSentTo(e.bert.router.WANAddr()) }
	began, received, sent := time.Now(), e.received.Load(), bytesSent()
	var rtts []time.Duration
	for time.Since(began) < d {
		at := time.Now()
		e.anna.net.Send(e.bert.Self(), []byte("ping"))
		select {
		case <-e.echoes:
		case <-time.After(time.Minute):
			e.t.Fatal("a frame was not answered")
		}
		rtts = append(rtts, time.Since(at))
		time.Sleep(37 * time.Millisecond)
	}
	slices.Sort(rtts)
	capacity := time.Since(began).Seconds() * e.line.bitsPerSecond / 8
	return lineUsage{float64(e.received.Load()-received) / capacity, float64(bytesSent()-sent) / capacity, rtts[len(rtts)/2]}
}
