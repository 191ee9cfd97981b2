package chunksync

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// errUnconfirmedInBatch means that a batch ended without a response from the other side for a
// chunk.
var errUnconfirmedInBatch = errors.New("the batch ended without a response for the chunk")

// pushBatch is the sender's state for one batchPushService stream, which sends several chunks to
// another box.
//
// Invariant: a push succeeds only when the other box confirms that its chunk is on disk. That
// confirmation never precedes the response in which the other box promises to keep (leases) the
// chunk.
type pushBatch struct {
	hashes      []chunk.Hash // without duplicates
	sawDiskFull bool         // the other box refused a chunk for lack of space; valid after run

	mu                   sync.Mutex                    // guards pendingPushesByChunk
	pendingPushesByChunk map[chunk.Hash][]*pendingPush // pushes that have no result yet
}

func newPushBatch(pushes []*pendingPush) *pushBatch {
	r := &pushBatch{pendingPushesByChunk: map[chunk.Hash][]*pendingPush{}}
	for _, e := range pushes {
		if r.pendingPushesByChunk[e.Hash] == nil {
			r.hashes = append(r.hashes, e.Hash)
		}
		r.pendingPushesByChunk[e.Hash] = append(r.pendingPushesByChunk[e.Hash], e)
	}
	return r
}

// run sends the have request, which asks which of the chunks the other box already stores. Without
// waiting for the response, it then sends the chunks that are marked SendEagerly. It sends each
// remaining chunk if the response reports it as missing.
func (p *pushBatch) run(ctx context.Context, f *watchedStream, space ident.ShardID, get ChunkSource) error {
	if len(p.hashes) == 0 {
		return nil
	}
	if err := f.writeMessage(chunkRequest{Hashes: p.hashes, LeaseMillis: leaseDuration.Milliseconds()}); err != nil {
		return err
	}
	answered, ended := make(chan struct{}), make(chan error, 1)
	go func() { // exits when the stream ends
		err := p.readHaveResults(f)
		if close(answered); err == nil {
			err = p.readAcks(f)
		}
		if err != nil {
			p.failPending(err)
			f.stream.Reset()
		}
		ended <- err
	}()
	var later []chunk.Hash
	var err error
	for _, h := range p.hashes {
		if !p.hasPendingPush(h, func(e *pendingPush) bool { return e.SendEagerly }) {
			later = append(later, h)
		} else if err == nil {
			err = p.sendChunk(ctx, f, chunkHeader{Hash: h, Space: space}, get)
		}
	}
	for _, h := range later {
		if <-answered; err == nil {
			err = p.sendChunk(ctx, f, chunkHeader{Hash: h, Space: space}, get)
		}
	}
	if err == nil {
		_ = f.stream.CloseWrite() // the reader also sees any stream error
	}
	return <-ended
}

// sendChunk sends a chunk if a caller is still waiting for it. It returns only stream errors.
func (p *pushBatch) sendChunk(ctx context.Context, f *watchedStream, a chunkHeader, get ChunkSource) error {
	if !p.hasPendingPush(a.Hash, func(e *pendingPush) bool { return !e.isCanceled() }) {
		return nil
	}
	b, err := get(ctx, a.Hash)
	if err != nil {
		p.completeChunk(a.Hash, err)
		return nil
	}
	a.Size = int64(len(b))
	return f.writeMessage(a, b...)
}

// readHaveResults reads the other box's answer to which of the batch's chunks it already stores,
// and completes the pushes of those chunks.
func (p *pushBatch) readHaveResults(f *watchedStream) error {
	have, err := f.readHaveResponse(len(p.hashes))
	for i, has := range have {
		if has {
			p.completeChunk(p.hashes[i], nil)
		}
	}
	return err
}

// readAcks reads the other side's result for each chunk until the stream ends.
func (p *pushBatch) readAcks(f *watchedStream) error {
	for acks := 0; ; {
		var a response
		if err := f.readMessage(&a); err != nil {
			return ignoreEOF(err)
		}
		if a.Code == codeKeepalive {
			continue
		}
		if acks++; acks > len(p.hashes) {
			return fmt.Errorf("%w: more answers than chunks", errProtocolViolation)
		}
		p.sawDiskFull = p.sawDiskFull || a.Code == codeDiskFull
		p.completeChunk(a.Hash, a.Code.toError())
	}
}

// hasPendingPush reports whether the chunk has a pending push that satisfies match.
func (p *pushBatch) hasPendingPush(h chunk.Hash, match func(*pendingPush) bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.pendingPushesByChunk[h], match)
}

// completeChunk delivers a result to the pending pushes of a chunk.
func (p *pushBatch) completeChunk(h chunk.Hash, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range p.pendingPushesByChunk[h] {
		e.result <- err
	}
	delete(p.pendingPushesByChunk, h)
}

// failPending fails all pushes that have no result yet.
func (p *pushBatch) failPending(cause error) {
	for _, h := range p.hashes {
		p.completeChunk(h, errors.Join(errUnconfirmedInBatch, cause))
	}
}

// serveBatch serves one batchPushService stream. It first leases (promises to keep) the chunks that
// the sender's request lists, with a single disk sync for all of them, and then stores the chunks
// that follow.
func (x *Syncer) serveBatch(ctx context.Context, from ident.BoxID, f *watchedStream) error {
	leased, err := x.answerHaveRequest(from, f)
	if err == nil && !leased { // the request was refused; drain the stream, because resetting it could keep the refusal from reaching the sender
		_, err = io.Copy(io.Discard, f.reader)
		return err
	}
	if err != nil {
		return ignoreEOF(err)
	}
	return x.servePut(ctx, from, f)
}
