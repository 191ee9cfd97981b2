// Package chunksync moves chunks and files between boxes: it is the path by which
// what people keep reaches the other houses.
package chunksync

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
)

// The services, each version of a protocol under its own name.
const (
	haveService = "redhen/have/1"
	putService  = "redhen/chunk-put/1"
	getService  = "redhen/chunk-get/1"
	fileService = "redhen/file/1"
)

// What bounds the memory and the patience of both sides.
const (
	maxChunksInFlight   = 4                  // chunks under way on one stream: 4 MiB
	maxStreamsPerPeer   = 4                  // streams of one service that a box serves to one other, and asks of it
	maxBufferedChunks   = 16                 // chunks that are in memory to be stored for others, over all streams
	maxHashesPerRequest = 1024               // hashes in one question
	leaseDuration       = 7 * 24 * time.Hour // how long the other side keeps what we asked for
	maxLeaseDuration    = 8 * 24 * time.Hour // how long we let others have it
	storeSlotTimeout    = 5 * time.Minute    // how long a peer may wait for a slot
	keepaliveInterval   = 5 * time.Second    // how often a peer is told that we are at it
	defaultStallTimeout = 30 * time.Second
)

var (
	// ErrPeerDiskFull says that the disk of the other box is full.
	ErrPeerDiskFull = errors.New("disk of the other box is full")
	// ErrPeerFailed says that the other box could not do it and that asking again does not help now.
	ErrPeerFailed = errors.New("the other box could not do it")
	// ErrStalled says that the other side made no progress for as long as Config.StallTimeout.
	ErrStalled = errors.New("no progress")
	// ErrPeerBusy says that the other box serves this box on enough streams already.
	ErrPeerBusy = errors.New("the other box is busy")
	// ErrFileNotOffered says that the other box does not offer the file (any more).
	ErrFileNotOffered = errors.New("file not offered")
	// ErrContentMismatch says that a file or chunk arrived whole and is not what it was said to be.
	ErrContentMismatch = errors.New("not the bytes that were named")
	// errProtocolViolation says that the other side broke the protocol.
	errProtocolViolation = errors.New("protocol broken")
)

// ChunkStore is what exchange needs of the chunk store; *chunk.Store is one.
type ChunkStore interface {
	// Get returns a chunk verified, or an error that is chunk.ErrMissing or chunk.ErrDamaged.
	Get(h chunk.Hash) ([]byte, error)
	// PutNamed verifies and stores a chunk; on return it is on disk.
	PutNamed(h chunk.Hash, b []byte) error
	Has(h chunk.Hash) bool
	// LeaseToHolder promises to keep chunks, also those yet to come, until a time in
	// milliseconds since the Unix epoch, and reports which are on disk.
	LeaseToHolder(who chunk.HolderSet, hs []chunk.Hash, until int64) ([]bool, error)
}

var _ ChunkStore = (*chunk.Store)(nil)

// Config says what an Exchange works with.
type Config struct {
	Net    transport.Network
	Chunks ChunkStore
	// StoreReceived stores a chunk of a space (zero: not known) that came from another box; ChunkStore.PutNamed when nil.
	StoreReceived func(space ident.ShardID, h chunk.Hash, b []byte) error
	// SupportsSpaceID reports whether a box may be told of which space a chunk is, as from level 2 on; none when nil.
	SupportsSpaceID func(ident.BoxID) bool
	// StallTimeout is how long a stream may rest without progress, whatever it carries
	// in all; 30 s when zero.
	StallTimeout time.Duration
	// Now is the clock of the chunk store's leases; time.Now when nil.
	Now func() time.Time
	// Logger is told of boxes that send wrong bytes; slog.Default when nil.
	Logger *slog.Logger
}

func (c *Config) validate() error {
	if c.Net == nil || c.Chunks == nil {
		return errors.New("exchange: want a network and a chunk store")
	}
	if c.StallTimeout == 0 {
		c.StallTimeout = defaultStallTimeout
	}
	if c.StallTimeout < 0 {
		return fmt.Errorf("exchange: patience of %v", c.StallTimeout)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	return nil
}

// Syncer serves the chunks and offered files of this box to others, and asks
// others for theirs. Its methods may be called from any goroutine.
type Syncer struct {
	cfg             Config
	storeSlots      chan struct{} // one for each chunk in memory that is to be stored for others
	outboundLimiter streamLimiter
	claims          *claimTable

	mu             sync.Mutex // guards all below
	inboundStreams map[peerService]int
	offeredFiles   map[string]string // name → path
}

// New registers the services with the network.
func New(cfg Config) (*Syncer, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	x := &Syncer{
		cfg:            cfg,
		storeSlots:     make(chan struct{}, maxBufferedChunks),
		claims:         newClaimTable(),
		inboundStreams: make(map[peerService]int),
		offeredFiles:   make(map[string]string),
	}
	x.outboundLimiter.slotsByService = make(map[peerService]streamSlots)
	x.registerService(haveService, x.serveHave)
	x.registerService(putService, x.servePut)
	x.registerService(batchPushService, x.serveBatch)
	x.registerService(getService, x.serveGet)
	x.registerService(fetchService, x.serveFetch)
	x.registerService(fileService, x.serveFile)
	return x, nil
}

// registerService registers a service that at most maxStreamsPerPeer streams of one box use at a time.
// A handler's error ends its stream with a reset.
func (x *Syncer) registerService(service string, fn func(context.Context, ident.BoxID, *watchedStream) error) {
	x.cfg.Net.Handle(service, func(ctx context.Context, from ident.BoxID, s transport.Stream) {
		f := newWatchedStream(ctx, s, x.cfg.StallTimeout)
		if !x.tryAdmitInbound(peerService{from, service}) {
			f.close(f.writeMessage(response{Code: codeBusy}))
			return
		}
		defer x.releaseInbound(peerService{from, service})
		err := fn(ctx, from, f)
		f.close(err)
		if err != nil {
			x.cfg.Logger.Debug("serve", "service", service, "box", from.Short(), "err", err)
		}
	})
}

func (x *Syncer) tryAdmitInbound(l peerService) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.inboundStreams[l] >= maxStreamsPerPeer {
		return false
	}
	x.inboundStreams[l]++
	return true
}

func (x *Syncer) releaseInbound(l peerService) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.inboundStreams[l]--; x.inboundStreams[l] == 0 {
		delete(x.inboundStreams, l)
	}
}

// dial opens a stream to a service when fewer than maxStreamsPerPeer are open, and waits for that.
// The caller ends the flow with close.
func (x *Syncer) dial(ctx context.Context, to ident.BoxID, service string) (*watchedStream, error) {
	release, err := x.outboundLimiter.acquire(ctx, peerService{to, service})
	if err != nil {
		return nil, err
	}
	dialCtx, cancel := context.WithTimeout(ctx, x.cfg.StallTimeout)
	defer cancel()
	s, err := x.cfg.Net.Dial(dialCtx, to, service)
	if err != nil {
		release()
		return nil, err
	}
	f := newWatchedStream(ctx, s, x.cfg.StallTimeout)
	f.releaseSlot = release
	return f, nil
}

// peerService is a service of or for another box.
type peerService struct {
	box     ident.BoxID
	service string
}

// streamLimiter bounds the streams that this box opens. One of a lane is kept for what is the
// keeper's own (transport.WithKeeperTraffic), so that it never waits for the rest.
type streamLimiter struct {
	mu             sync.Mutex
	slotsByService map[peerService]streamSlots // never more than boxes × services
}

type streamSlots struct{ total, nonKeeper chan struct{} }

func (l *streamLimiter) acquire(ctx context.Context, to peerService) (release func(), err error) {
	l.mu.Lock()
	c, ok := l.slotsByService[to]
	if !ok {
		c = streamSlots{make(chan struct{}, maxStreamsPerPeer), make(chan struct{}, maxStreamsPerPeer-1)}
		l.slotsByService[to] = c
	}
	l.mu.Unlock()
	releaseNonKeeper := func() {}
	if !transport.IsKeeperTraffic(ctx) {
		if err := acquireSlot(ctx, c.nonKeeper); err != nil {
			return nil, err
		}
		releaseNonKeeper = func() { <-c.nonKeeper }
	}
	if err := acquireSlot(ctx, c.total); err != nil {
		releaseNonKeeper()
		return nil, err
	}
	return func() { <-c.total; releaseNonKeeper() }, nil
}

func acquireSlot(ctx context.Context, sem chan struct{}) error {
	select {
	case sem <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// permanentError marks an error that another try would only repeat.
type permanentError struct{ error }

// Unwrap returns the marked error.
func (f permanentError) Unwrap() error { return f.error }

// retryWithBackoff tries until it works, the error is final, or four tries in a row
// brought no progress.
func (x *Syncer) retryWithBackoff(ctx context.Context, try func() (progress bool, err error)) error {
	delays := [...]time.Duration{250 * time.Millisecond, time.Second, 4 * time.Second}
	for n := 0; ; n++ {
		progress, err := try()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if f, ok := errors.AsType[permanentError](err); ok {
			return f.error
		}
		if progress {
			n = 0
		}
		if n == len(delays) {
			return err
		}
		if err := sleepContext(ctx, delays[n]); err != nil {
			return err
		}
	}
}

func sleepContext(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
