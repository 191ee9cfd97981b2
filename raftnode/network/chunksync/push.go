package chunksync

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// QueryAndLease asks which chunks another box has on disk, and has it keep them, also those yet to come,
// for 7 days.
func (x *Syncer) QueryAndLease(ctx context.Context, to ident.BoxID, hs []chunk.Hash) ([]bool, error) {
	var have []bool
	err := x.retryWithBackoff(ctx, func() (bool, error) {
		n := len(have)
		for part := range slices.Chunk(hs[n:], maxHashesPerRequest) {
			got, err := x.sendHaveRequest(ctx, to, part)
			if err != nil {
				return len(have) > n, err
			}
			have = append(have, got...)
		}
		return true, nil
	})
	if err != nil {
		return nil, fmt.Errorf("ask %s for chunks: %w", to.Short(), err)
	}
	return have, nil
}

// sendHaveRequest asks once about at most batch chunks.
func (x *Syncer) sendHaveRequest(ctx context.Context, to ident.BoxID, hs []chunk.Hash) (have []bool, err error) {
	f, err := x.dial(ctx, to, haveService)
	if err != nil {
		return nil, err
	}
	defer func() { f.close(err) }()
	if err := f.writeMessage(chunkRequest{Hashes: hs, LeaseMillis: leaseDuration.Milliseconds()}); err != nil {
		return nil, err
	}
	return f.readHaveResponse(len(hs))
}

// readHaveResponse reads the answer to a question about n chunks.
func (f *watchedStream) readHaveResponse(n int) ([]bool, error) {
	var a response
	if err := f.readMessage(&a); err != nil {
		return nil, eofAsUnexpected(err)
	}
	if err := a.Code.toError(); err != nil {
		return nil, err
	}
	if len(a.Present) != n {
		return nil, permanentError{fmt.Errorf("%w: %d answers to %d hashes", errProtocolViolation, len(a.Present), n)}
	}
	return a.Present, nil
}

func (x *Syncer) serveHave(_ context.Context, from ident.BoxID, f *watchedStream) error {
	for {
		if _, err := x.answerHaveRequest(from, f); err != nil {
			return ignoreEOF(err)
		}
	}
}

// answerHaveRequest answers one question, and reports whether its chunks are leased. The error is the stream's.
func (x *Syncer) answerHaveRequest(from ident.BoxID, f *watchedStream) (leased bool, _ error) {
	var q chunkRequest
	if err := f.readMessage(&q); err != nil {
		return false, err
	}
	have, err := x.cfg.Chunks.LeaseToHolder(chunk.HolderSetOf(string(from)), q.Hashes, q.leaseExpiry(x.cfg.Now()))
	if err != nil {
		x.cfg.Logger.Warn("lease chunks for another box", "err", err)
	}
	return err == nil, f.writeMessage(response{Code: codeForError(err), Present: have})
}

// ignoreEOF makes the end of the other side's questions no error.
func ignoreEOF(err error) error {
	if err == io.EOF {
		return nil
	}
	return err
}

// Push brings chunks of this box to another. It returns nil only when the other
// box has said of every one that it is on disk there; it keeps them for 7 days, or until this box lets go. What
// arrived before an error need not be sent again by the next Push. ErrPeerDiskFull and
// ErrPeerFailed are the other box's; chunk.ErrMissing and chunk.ErrDamaged are of our own chunks.
func (x *Syncer) Push(ctx context.Context, to ident.BoxID, hs []chunk.Hash) error {
	return x.PushFrom(ctx, to, hs, func(_ context.Context, h chunk.Hash) ([]byte, error) { return x.cfg.Chunks.Get(h) })
}

// ChunkSource gives the bytes of a chunk.
type ChunkSource func(context.Context, chunk.Hash) ([]byte, error)

// PushFrom is Push of chunks that need not be on the disk here.
func (x *Syncer) PushFrom(ctx context.Context, to ident.BoxID, hs []chunk.Hash, get ChunkSource) error {
	hs = slices.Clone(hs)
	slices.SortFunc(hs, chunk.Hash.Compare)
	for part := range slices.Chunk(slices.Compact(hs), maxHashesPerRequest) {
		if err := x.pushWithRetry(ctx, to, part, get); err != nil {
			return fmt.Errorf("push to %s: %w", to.Short(), err)
		}
	}
	return nil
}

// pushWithRetry pushes at most batch chunks, resuming after a broken stream.
func (x *Syncer) pushWithRetry(ctx context.Context, to ident.BoxID, pending []chunk.Hash, get ChunkSource) error {
	return x.retryWithBackoff(ctx, func() (bool, error) {
		before := len(pending)
		have, err := x.sendHaveRequest(ctx, to, pending)
		if err != nil {
			return false, err
		}
		var missing []chunk.Hash
		for i, h := range pending {
			if !have[i] {
				missing = append(missing, h)
			}
		}
		pending, err = x.putChunks(ctx, to, missing, get)
		return len(pending) < before, err
	})
}

// putChunks sends chunks over one stream and returns those that were not confirmed.
// Invariant: a chunk leaves the list only by the other side's codeOK for it.
func (x *Syncer) putChunks(ctx context.Context, to ident.BoxID, pending []chunk.Hash, get ChunkSource) ([]chunk.Hash, error) {
	if len(pending) == 0 {
		return nil, nil
	}
	f, err := x.dial(ctx, to, putService)
	if err != nil {
		return pending, err
	}
	p := &putSession{watchedStream: f, space: x.spaceIDForPeer(ctx, to), inFlight: make(chan struct{}, maxChunksInFlight), confirmed: make(map[chunk.Hash]bool), onStored: storedCallbackFromContext(ctx)}
	ended := make(chan error, 1)
	stop := make(chan struct{})
	go func() { // ends with the last answer or with the stream
		defer close(stop)
		ended <- p.readAcks(len(pending))
	}()
	err = p.sendChunks(ctx, get, pending, stop)
	if _, localErr := errors.AsType[permanentError](err); localErr {
		f.stream.Reset()
		<-ended
	} else {
		// The other side's word counts: it may have said why the stream broke, or
		// have confirmed everything before it broke.
		err = <-ended
	}
	f.close(err)
	return p.unconfirmedChunks(pending), err
}

// putSession is one stream of chunk-put, seen from the sender.
type putSession struct {
	*watchedStream
	space    ident.ShardID
	inFlight chan struct{}    // one for each chunk sent and not answered
	onStored func(chunk.Hash) // see WithStoredCallback; may be nil

	mu        sync.Mutex          // guards sent
	confirmed map[chunk.Hash]bool // true when confirmed
}

// sendChunks sends the chunks, never more than window ahead of the answers. Its error
// is final when a chunk of our own is the trouble.
func (p *putSession) sendChunks(ctx context.Context, get ChunkSource, hs []chunk.Hash, stop <-chan struct{}) error {
	for _, h := range hs {
		select {
		case p.inFlight <- struct{}{}:
		case <-stop:
			return nil
		}
		b, err := get(ctx, h)
		if err != nil {
			return permanentError{err}
		}
		p.mu.Lock()
		p.confirmed[h] = false
		p.mu.Unlock()
		if err := p.writeMessage(chunkHeader{Hash: h, Size: int64(len(b)), Space: p.space}, b...); err != nil {
			return err
		}
	}
	return p.translateError(p.stream.CloseWrite())
}

// readAcks takes n answers.
func (p *putSession) readAcks(n int) error {
	for n > 0 {
		var a response
		if err := p.readMessage(&a); err != nil {
			return eofAsUnexpected(err)
		}
		if a.Code == codeKeepalive {
			continue
		}
		if err := a.Code.toError(); err != nil {
			return err
		}
		if err := p.markConfirmed(a.Hash); err != nil {
			return err
		}
		if p.onStored != nil {
			p.onStored(a.Hash)
		}
		<-p.inFlight
		n--
	}
	return nil
}

func (p *putSession) markConfirmed(h chunk.Hash) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if confirmed, sent := p.confirmed[h]; !sent || confirmed {
		return permanentError{fmt.Errorf("%w: confirmed what was not sent", errProtocolViolation)}
	}
	p.confirmed[h] = true
	return nil
}

func (p *putSession) unconfirmedChunks(hs []chunk.Hash) []chunk.Hash {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(hs), func(h chunk.Hash) bool { return p.confirmed[h] })
}

// servePut stores what another box sends. While one chunk is written to disk the
// next ones arrive, up to window.
func (x *Syncer) servePut(ctx context.Context, from ident.BoxID, f *watchedStream) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	inFlight := make(chan struct{}, maxChunksInFlight)
	lastKeepalive := time.Now()
	sendKeepalive := func() {
		if time.Since(lastKeepalive) >= keepaliveInterval {
			lastKeepalive = time.Now()
			f.writeMessage(response{Code: codeKeepalive}) // an error shows at the next read
		}
	}
	for {
		var a chunkHeader
		if err := f.readMessage(&a); err != nil {
			wg.Wait()
			return ignoreEOF(err)
		}
		inFlight <- struct{}{}
		if err := x.acquireStoreSlot(ctx, f); err != nil {
			return err
		}
		b := make([]byte, a.Size)
		if err := f.readBytes(b, sendKeepalive); err != nil {
			<-x.storeSlots
			return err
		}
		wg.Go(func() {
			x.storeAndAck(from, f, a, b)
			<-x.storeSlots
			<-inFlight
		})
	}
}

// storeAndAck stores a chunk and says so. An error of writing ends the stream, which
// the reading side notices.
func (x *Syncer) storeAndAck(from ident.BoxID, f *watchedStream, a chunkHeader, b []byte) {
	err := x.storeReceivedChunk(a.Space, a.Hash, b)
	if err != nil && !errors.Is(err, chunk.ErrDiskFull) { // that is told in the status
		x.cfg.Logger.Warn("store chunk of another box", "box", from.Short(), "err", err)
	}
	if f.writeMessage(response{Code: codeForError(err), Hash: a.Hash}) != nil {
		f.stream.Reset()
	}
}

// acquireStoreSlot waits for room in memory, and tells the other side so.
func (x *Syncer) acquireStoreSlot(ctx context.Context, f *watchedStream) error {
	select {
	case x.storeSlots <- struct{}{}:
		return nil
	default:
	}
	f.pauseStallTimer()
	defer f.resetStallTimer()
	ctx, cancel := context.WithTimeout(ctx, storeSlotTimeout)
	defer cancel()
	tick := time.NewTicker(keepaliveInterval)
	defer tick.Stop()
	for {
		select {
		case x.storeSlots <- struct{}{}:
			return nil
		case <-tick.C:
			if err := f.writeMessage(response{Code: codeKeepalive}); err != nil {
				return err
			}
			f.pauseStallTimer()
		case <-ctx.Done():
			return ErrPeerBusy
		}
	}
}
