// Package p2ptransport implements [transport.Network] over libp2p. It is separate from package
// transport so that the users of that interface link neither libp2p nor QUIC.
package p2ptransport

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
	"redhen/provision/p2p/p2papi"
	"redhen/provision/sleep"
	"redhen/provision/wire"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/network/transport/stripe"
)

// frameService carries frames. Each pair of boxes uses one stream for each direction.
const frameService = "redhen/frames/1"

// Limits on the frames that are queued for one box.
const (
	maxQueuedFrames   = 512
	maxQueuedBytes    = 4 << 20
	maxQueuedFrameAge = 10 * time.Second // a frame that has been queued for longer is useless and is dropped
)

const (
	streamOpenTimeout     = 5 * time.Second        // for opening a frame or probe stream
	frameWriteTimeout     = 10 * time.Second       // for writing one piece of a frame
	streamReopenDelay     = 100 * time.Millisecond // minimum delay before a stream is reopened
	unreachableRetryDelay = time.Second            // retry delay for an unreachable box, unless connections change sooner
)

// Host is the part of the box's libp2p host that [P2PNetwork] uses. [p2p.Host] implements it.
type Host interface {
	// Open opens a stream on an existing connection. It returns [p2papi.ErrNoLink] if there is no
	// connection.
	Open(ctx context.Context, to ident.BoxID, protocol string) (p2papi.Stream, error)
	Handle(protocol string, who p2papi.ProtocolAccess, fn func(ctx context.Context, from ident.BoxID, s p2papi.Stream))
	// Changed returns a channel that is closed when the connections change.
	Changed() <-chan struct{}
	// RecordActivity is called for every received frame, which proves that the stream's connection
	// is alive.
	RecordActivity(p2papi.Stream)
}

// Config configures a [P2PNetwork].
type Config struct {
	Host Host
	// Logger receives errors about frames that cannot be sent because of a bug on this box. Nil
	// means slog.Default.
	Logger *slog.Logger
}

// P2PNetwork implements [transport.Network] over libp2p. Frames (small unreliable messages, such as those of
// Raft) to a box are sent on one stream, which is reopened whenever it breaks. If frames wait too
// long or too many are queued, the oldest are dropped. All other streams carry bulk data, which is
// paced so that it fills the uplink without delaying frames.
type P2PNetwork struct {
	cfg            Config
	uplink         *sharedUplink
	probeEpoch     time.Time    // the origin of the arrival times in this box's probe replies
	stripingHost   stripingHost // nil if the host cannot open extra connections
	stripedStreams *stripe.Registry

	mu             sync.Mutex // guards the fields below
	sendQueues     map[ident.BoxID]*frameQueue
	pacers         map[ident.BoxID]*pacer
	inboundStreams map[ident.BoxID]*inboundFrameStream
	handlers       map[string]func(context.Context, ident.BoxID, p2papi.Stream) // keyed by service
	onFrame        func(ident.BoxID, []byte)
	spawn          func(task func(context.Context)) // nil unless Run is running
}

var _ transport.Network = (*P2PNetwork)(nil)

// New returns a network that sends and receives frames while [P2PNetwork.Run] is running.
func New(cfg Config) (*P2PNetwork, error) {
	if cfg.Host == nil {
		return nil, errors.New("transport: no host")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	p := &P2PNetwork{
		cfg:            cfg,
		uplink:         &sharedUplink{},
		probeEpoch:     time.Now().Add(-time.Second),
		stripedStreams: stripe.NewRegistry(),
		handlers:       make(map[string]func(context.Context, ident.BoxID, p2papi.Stream)),
		sendQueues:     make(map[ident.BoxID]*frameQueue),
		pacers:         make(map[ident.BoxID]*pacer),
		inboundStreams: make(map[ident.BoxID]*inboundFrameStream),
	}
	cfg.Host.Handle(protocolForService(frameService), p2papi.AllowMembers, p.receiveFrames)
	cfg.Host.Handle(protocolForService(probeService), p2papi.AllowMembers, p.serveProbes)
	if h, ok := cfg.Host.(stripingHost); ok {
		p.stripingHost = h
		h.HandleExtraConns(p.serveExtraConn)
		cfg.Host.Handle(stripedProtocol, p2papi.AllowMembers, p.serveStripedStream)
	}
	return p, nil
}

func protocolForService(service string) string { return "/" + service }

// Run sends frames and paces bulk data until ctx is canceled, and then returns nil.
func (p *P2PNetwork) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	p.mu.Lock()
	p.spawn = func(task func(context.Context)) { wg.Go(func() { task(ctx) }) } // each task exits when ctx is canceled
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

// Send implements [transport.Network]. A frame larger than [transport.MaxFrameSize] is logged and dropped.
func (p *P2PNetwork) Send(to ident.BoxID, frame []byte) {
	if len(frame) > transport.MaxFrameSize {
		p.cfg.Logger.Error("frame too large", "box", to.Short(), "bytes", len(frame))
		return
	}
	p.sendQueueFor(to).enqueue(slices.Clone(frame))
}

// sendQueueFor returns the frame queue for a box, and creates it if necessary. Queues are never
// removed, but their number cannot exceed the number of members that the circle has had since the
// process started.
func (p *P2PNetwork) sendQueueFor(to ident.BoxID) *frameQueue {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := p.sendQueues[to]
	if l == nil {
		l = &frameQueue{to: to, framesAddedCh: make(chan struct{}, 1)}
		p.sendQueues[to] = l
		if p.spawn != nil {
			p.spawn(func(ctx context.Context) { p.runFrameSender(ctx, l) })
		}
	}
	return l
}

// Receive implements [transport.Network].
func (p *P2PNetwork) Receive(fn func(from ident.BoxID, frame []byte)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.onFrame = fn
}

// Dial implements [transport.Network].
func (p *P2PNetwork) Dial(ctx context.Context, to ident.BoxID, service string) (transport.Stream, error) {
	s, err := p.openStream(ctx, to, service)
	if err != nil {
		return nil, translateDialError(err)
	}
	return newPacedStream(s, p.pacerFor(to), p.uplink, transport.IsKeeperTraffic(ctx)), nil
}

// translateDialError converts an error from opening a libp2p stream to one of this package's
// errors.
func translateDialError(err error) error {
	var unknown multistream.ErrNotSupported[protocol.ID]
	switch {
	case errors.As(err, &unknown):
		return fmt.Errorf("%w: %w", transport.ErrServiceNotOffered, err)
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	}
	return fmt.Errorf("%w: %w", transport.ErrUnreachable, err)
}

// Handle implements [transport.Network]. Only members of the circle may use the service.
func (p *P2PNetwork) Handle(service string, fn func(context.Context, ident.BoxID, transport.Stream)) {
	handler := func(ctx context.Context, from ident.BoxID, s p2papi.Stream) {
		stream := newPacedStream(s, p.pacerFor(from), p.uplink, false)
		defer stream.Close()
		fn(ctx, from, stream)
	}
	p.mu.Lock()
	p.handlers[service] = handler
	p.mu.Unlock()
	p.cfg.Host.Handle(protocolForService(service), p2papi.AllowMembers, handler)
}

func (p *P2PNetwork) pacerFor(box ident.BoxID) *pacer {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.pacers[box]
	if c == nil {
		c = newPacer()
		c.stripeSender = p.newStripeSender(box, c)
		p.pacers[box] = c
		if p.spawn != nil {
			p.startPacer(box, c)
		}
	}
	return c
}

// startPacer starts the goroutine that measures the delay to a box, which c needs in order to pace
// the bulk data to that box. The goroutine runs until Run returns. The caller must hold p.mu.
func (p *P2PNetwork) startPacer(to ident.BoxID, c *pacer) {
	c.resetMeasurements(probingIdle)
	p.spawn(func(ctx context.Context) { p.runProbeLoop(ctx, to, c) })
}

// runFrameSender keeps a frame stream to one box open and sends the queued frames on it, until ctx
// is canceled.
func (p *P2PNetwork) runFrameSender(ctx context.Context, l *frameQueue) {
	for l.waitForFrame(ctx) {
		changed := p.cfg.Host.Changed()
		openCtx, cancel := context.WithTimeout(ctx, streamOpenTimeout)
		s, err := p.cfg.Host.Open(openCtx, l.to, protocolForService(frameService))
		cancel()
		if err != nil {
			sleep.UntilWoken(ctx, changed, unreachableRetryDelay)
			continue
		}
		err = l.writeFrames(ctx, s)
		s.Reset()
		p.cfg.Logger.Debug("frame stream ended", "box", l.to.Short(), "err", err)
		sleep.UntilWoken(ctx, nil, streamReopenDelay)
	}
}

// inboundFrameStream is the receiving state for the frames of one other box.
type inboundFrameStream struct {
	readMu       sync.Mutex    // held by the one stream that is being read
	newestStream p2papi.Stream // guarded by P2PNetwork.mu
}

// receiveFrames reads the frames of another box. Only the box's newest stream is read, because an
// older stream belongs to a connection that the box has abandoned.
func (p *P2PNetwork) receiveFrames(ctx context.Context, from ident.BoxID, s p2papi.Stream) {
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
		frame, err := wire.ReadFrame(r, transport.MaxFrameSize)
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

// frameQueue is the queue of frames waiting to be sent to one box.
type frameQueue struct {
	to            ident.BoxID
	framesAddedCh chan struct{} // holds a token when frames were added

	mu          sync.Mutex // guards the fields below
	frames      []queuedFrame
	queuedBytes int
}

type queuedFrame struct {
	frame      []byte
	enqueuedAt time.Time
}

// enqueue appends a frame, and drops the oldest frames if the queue exceeds its limits.
func (q *frameQueue) enqueue(frame []byte) {
	q.mu.Lock()
	q.frames = append(q.frames, queuedFrame{frame, time.Now()})
	q.queuedBytes += len(frame)
	for len(q.frames) > maxQueuedFrames || q.queuedBytes > maxQueuedBytes {
		q.removeOldest()
	}
	q.mu.Unlock()
	sleep.Wake(q.framesAddedCh)
}

// removeOldest removes and returns the oldest frame. The caller must hold q.mu.
func (q *frameQueue) removeOldest() []byte {
	frame := q.frames[0].frame
	q.frames[0] = queuedFrame{}
	q.frames = q.frames[1:]
	q.queuedBytes -= len(frame)
	return frame
}

// dequeue removes and returns the oldest frame that has not expired. It drops expired frames.
func (q *frameQueue) dequeue() (frame []byte, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.frames) > 0 {
		expired := time.Since(q.frames[0].enqueuedAt) > maxQueuedFrameAge
		if frame = q.removeOldest(); !expired {
			return frame, true
		}
	}
	return nil, false
}

// waitForFrame waits until the queue is not empty. It returns false if ctx is canceled.
func (q *frameQueue) waitForFrame(ctx context.Context) bool {
	for ctx.Err() == nil {
		q.mu.Lock()
		n := len(q.frames)
		q.mu.Unlock()
		if n > 0 {
			return true
		}
		select {
		case <-q.framesAddedCh:
		case <-ctx.Done():
		}
	}
	return false
}

// writeFrames writes frames to s as they are queued, until the stream breaks or ctx is canceled.
// Frames that are queued together are flushed together.
func (q *frameQueue) writeFrames(ctx context.Context, s p2papi.Stream) error {
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	w := bufio.NewWriterSize(pieceWriter{s}, framePieceSize)
	for {
		frame, ok := q.dequeue()
		if ok {
			if err := wire.WriteFrame(w, frame); err != nil {
				return err
			}
			continue
		}
		if err := w.Flush(); err != nil {
			return err
		}
		if !q.waitForFrame(ctx) {
			return ctx.Err()
		}
	}
}

// framePieceSize is how many bytes of the frame stream share one write deadline.
const framePieceSize = 16 << 10

// pieceWriter writes to a stream in pieces, each of which gets frameWriteTimeout. With one deadline
// for a whole frame, a slow line would never deliver a large one, however often it was sent again.
type pieceWriter struct{ stream p2papi.Stream }

// Write implements [io.Writer].
func (w pieceWriter) Write(b []byte) (written int, _ error) {
	for written < len(b) {
		if err := w.stream.SetWriteDeadline(time.Now().Add(frameWriteTimeout)); err != nil {
			return written, err
		}
		n, err := w.stream.Write(b[written:min(written+framePieceSize, len(b))])
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
