package transport

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multistream"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/wire"
)

// frameService carries frames, one stream for each direction of a pair of boxes.
const frameService = "redhen/frames/1"

// What bounds the frames that wait for one box.
const (
	maxQueuedFrames   = 512
	maxQueuedBytes    = 4 << 20
	maxQueuedFrameAge = 10 * time.Second // after which a frame is of no use to anybody
)

const (
	streamOpenTimeout     = 5 * time.Second        // of opening a frame stream
	frameWriteTimeout     = 10 * time.Second       // of writing one frame
	streamReopenDelay     = 100 * time.Millisecond // at the soonest
	unreachableRetryDelay = time.Second            // at a box without a link, if nothing is said to have changed
)

// Host is what Peers needs of the box's libp2p host; *p2p.Host is one.
type Host interface {
	// Open opens a stream over a standing connection; p2p.ErrNoLink when there is none.
	Open(ctx context.Context, to ident.BoxID, protocol string) (p2p.Stream, error)
	Handle(protocol string, who p2p.Access, fn func(ctx context.Context, from ident.BoxID, s p2p.Stream))
	// Changed is closed when links have changed.
	Changed() <-chan struct{}
	// RecordActivity is told of every frame, which shows that the connection of its stream lives.
	RecordActivity(p2p.Stream)
}

var _ Host = (*p2p.Host)(nil)

// Config says what Peers works with.
type Config struct {
	Host Host
	// Logger is told of frames that cannot be sent by a mistake of ours; slog.Default when nil.
	Logger *slog.Logger
}

// P2PNetwork is the Network of a box over libp2p. Frames to a box travel on one stream that is opened anew
// whenever it breaks; of those that wait too long or are too many, the oldest are lost. All
// other streams are bulk: they are paced so that they fill the line and frames keep their time.
type P2PNetwork struct {
	cfg    Config
	uplink sharedUplink

	mu             sync.Mutex // guards all below
	sendQueues     map[ident.BoxID]*frameQueue
	pacers         map[ident.BoxID]*pacer
	inboundStreams map[ident.BoxID]*inboundFrameStream
	onFrame        func(ident.BoxID, []byte)
	spawn          func(task func(context.Context)) // nil unless Run runs
}

var _ Network = (*P2PNetwork)(nil)

// New returns a network that sends and receives frames while Run runs.
func New(cfg Config) (*P2PNetwork, error) {
	if cfg.Host == nil {
		return nil, errors.New("transport: no host")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	p := &P2PNetwork{
		cfg:            cfg,
		sendQueues:     make(map[ident.BoxID]*frameQueue),
		pacers:         make(map[ident.BoxID]*pacer),
		inboundStreams: make(map[ident.BoxID]*inboundFrameStream),
	}
	cfg.Host.Handle(protocolForService(frameService), p2p.AllowMembers, p.receiveFrames)
	cfg.Host.Handle(protocolForService(probeService), p2p.AllowMembers, serveProbes)
	return p, nil
}

func protocolForService(service string) string { return "/" + service }

// Run carries frames and paces bulk until ctx ends, and returns nil then.
func (p *P2PNetwork) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	p.mu.Lock()
	p.spawn = func(task func(context.Context)) { wg.Go(func() { task(ctx) }) } // ends with ctx
	for _, l := range p.sendQueues {
		p.spawn(func(ctx context.Context) { p.runFrameSender(ctx, l) })
	}
	for to, c := range p.pacers {
		p.startPacer(to, c)
	}
	p.mu.Unlock()
	<-ctx.Done()
	p.mu.Lock()
	p.spawn = nil
	p.mu.Unlock()
	wg.Wait()
	return nil
}

// Send implements Network. A frame over MaxFrameSize is logged and lost.
func (p *P2PNetwork) Send(to ident.BoxID, frame []byte) {
	if len(frame) > MaxFrameSize {
		p.cfg.Logger.Error("frame too large", "box", to.Short(), "bytes", len(frame))
		return
	}
	p.sendQueueFor(to).enqueue(slices.Clone(frame))
}

// sendQueueFor returns the queue to a box. There is one for every box that was ever sent to:
// never more than the circle has had members since the start.
func (p *P2PNetwork) sendQueueFor(to ident.BoxID) *frameQueue {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.sendQueues[to]
	if l == nil {
		l = &frameQueue{to: to, ready: make(chan struct{}, 1)}
		p.sendQueues[to] = l
		if p.spawn != nil {
			p.spawn(func(ctx context.Context) { p.runFrameSender(ctx, l) })
		}
	}
	return l
}

// Receive implements Network.
func (p *P2PNetwork) Receive(fn func(from ident.BoxID, frame []byte)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.onFrame = fn
}

// Dial implements Network.
func (p *P2PNetwork) Dial(ctx context.Context, to ident.BoxID, service string) (Stream, error) {
	s, err := p.cfg.Host.Open(ctx, to, protocolForService(service))
	if err != nil {
		return nil, translateDialError(err)
	}
	return newPacedStream(s, p.pacerFor(to), &p.uplink, IsKeeperTraffic(ctx)), nil
}

// translateDialError says in this package's words why a stream could not be opened.
func translateDialError(err error) error {
	var unknown multistream.ErrNotSupported[protocol.ID]
	switch {
	case errors.As(err, &unknown):
		return fmt.Errorf("%w: %w", ErrServiceNotOffered, err)
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnreachable, err)
}

// Handle implements Network, for members of the circle only.
func (p *P2PNetwork) Handle(service string, fn func(context.Context, ident.BoxID, Stream)) {
	p.cfg.Host.Handle(protocolForService(service), p2p.AllowMembers, func(ctx context.Context, from ident.BoxID, s p2p.Stream) {
		stream := newPacedStream(s, p.pacerFor(from), &p.uplink, false)
		defer stream.Close()
		fn(ctx, from, stream)
	})
}

func (p *P2PNetwork) pacerFor(box ident.BoxID) *pacer {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.pacers[box]
	if c == nil {
		c = newPacer()
		p.pacers[box] = c
		if p.spawn != nil {
			p.startPacer(box, c)
		}
	}
	return c
}

// startPacer has a pacer hold bulk back while Run runs. p.mu is held.
func (p *P2PNetwork) startPacer(to ident.BoxID, c *pacer) {
	c.resetMeasurements(probingIdle)
	p.spawn(func(ctx context.Context) { p.runProbeLoop(ctx, to, c) })
}

// runFrameSender keeps a frame stream to one box while there are frames for it.
func (p *P2PNetwork) runFrameSender(ctx context.Context, l *frameQueue) {
	for l.waitForFrame(ctx) {
		changed := p.cfg.Host.Changed()
		openCtx, cancel := context.WithTimeout(ctx, streamOpenTimeout)
		s, err := p.cfg.Host.Open(openCtx, l.to, protocolForService(frameService))
		cancel()
		if err != nil {
			sleepOrWake(ctx, unreachableRetryDelay, changed)
			continue
		}
		err = l.writeFrames(ctx, s)
		s.Reset()
		p.cfg.Logger.Debug("frame stream ended", "box", l.to.Short(), "err", err)
		sleepOrWake(ctx, streamReopenDelay, nil)
	}
}

// sleepOrWake waits for a while, a change, or the end of ctx.
func sleepOrWake(ctx context.Context, d time.Duration, changed <-chan struct{}) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-changed:
	case <-ctx.Done():
	}
}

// inboundFrameStream is where the frames of one other box come in.
type inboundFrameStream struct {
	readMu       sync.Mutex // held by the one stream that is read
	newestStream p2p.Stream // guarded by Peers.mu
}

// receiveFrames reads the frames of another box. Its newest stream counts: the one
// before is of a connection that it has given up.
func (p *P2PNetwork) receiveFrames(ctx context.Context, from ident.BoxID, s p2p.Stream) {
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	p.mu.Lock()
	in := p.inboundStreams[from]
	if in == nil {
		in = &inboundFrameStream{}
		p.inboundStreams[from] = in
	}
	if in.newestStream != nil {
		in.newestStream.Reset()
	}
	in.newestStream = s
	p.mu.Unlock()

	in.readMu.Lock()
	defer in.readMu.Unlock()
	r := bufio.NewReaderSize(s, 16<<10)
	for {
		frame, err := wire.ReadFrame(r, MaxFrameSize)
		if err != nil {
			return
		}
		p.cfg.Host.RecordActivity(s)
		p.mu.Lock()
		fn, current := p.onFrame, in.newestStream == s
		p.mu.Unlock()
		if !current {
			return
		}
		if fn != nil {
			fn(from, frame)
		}
	}
}

// frameQueue is the queue of frames to one box.
type frameQueue struct {
	to    ident.BoxID
	ready chan struct{} // holds a token when frames were put

	mu          sync.Mutex // guards all below
	frames      []queuedFrame
	queuedBytes int
}

type queuedFrame struct {
	frame      []byte
	enqueuedAt time.Time
}

// enqueue appends a frame and drops the oldest ones over the limits.
func (l *frameQueue) enqueue(frame []byte) {
	l.mu.Lock()
	l.frames = append(l.frames, queuedFrame{frame, time.Now()})
	l.queuedBytes += len(frame)
	for len(l.frames) > maxQueuedFrames || l.queuedBytes > maxQueuedBytes {
		l.removeOldest()
	}
	l.mu.Unlock()
	select {
	case l.ready <- struct{}{}:
	default:
	}
}

// removeOldest removes the oldest frame. l.mu is held.
func (l *frameQueue) removeOldest() []byte {
	frame := l.frames[0].frame
	l.frames[0] = queuedFrame{}
	l.frames = l.frames[1:]
	l.queuedBytes -= len(frame)
	return frame
}

// dequeue removes the oldest frame that is still of use.
func (l *frameQueue) dequeue() (frame []byte, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.frames) > 0 {
		expired := time.Since(l.frames[0].enqueuedAt) > maxQueuedFrameAge
		if frame = l.removeOldest(); !expired {
			return frame, true
		}
	}
	return nil, false
}

// waitForFrame waits until a frame waits; false when ctx has ended.
func (l *frameQueue) waitForFrame(ctx context.Context) bool {
	for ctx.Err() == nil {
		l.mu.Lock()
		n := len(l.frames)
		l.mu.Unlock()
		if n > 0 {
			return true
		}
		select {
		case <-l.ready:
		case <-ctx.Done():
		}
	}
	return false
}

// writeFrames writes frames as they come until the stream breaks or ctx ends. Frames that
// wait together leave together.
func (l *frameQueue) writeFrames(ctx context.Context, s p2p.Stream) error {
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	w := bufio.NewWriterSize(s, 16<<10)
	for {
		frame, ok := l.dequeue()
		if ok {
			if err := s.SetWriteDeadline(time.Now().Add(frameWriteTimeout)); err != nil {
				return err
			}
			if err := wire.WriteFrame(w, frame); err != nil {
				return err
			}
			continue
		}
		if err := w.Flush(); err != nil {
			return err
		}
		if !l.waitForFrame(ctx) {
			return ctx.Err()
		}
	}
}
