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

// errUnconfirmedInBatch says that a round ended without the other side's word on a chunk.
var errUnconfirmedInBatch = errors.New("left out of its round")

// pushBatch is one stream of batchPushService, seen from the sender.
//
// Invariant: an errand is done without an error only by the other side's word that its chunk is on disk, and
// that comes behind the answer by which the chunk is leased.
type pushBatch struct {
	hashes []chunk.Hash // each once

	mu      sync.Mutex                    // guards open
	pending map[chunk.Hash][]*pendingPush // that have no result yet
}

func newPushBatch(pushes []*pendingPush) *pushBatch {
	r := &pushBatch{pending: map[chunk.Hash][]*pendingPush{}}
	for _, e := range pushes {
		if r.pending[e.Hash] == nil {
			r.hashes = append(r.hashes, e.Hash)
		}
		r.pending[e.Hash] = append(r.pending[e.Hash], e)
	}
	return r
}

// run asks, sends what is new at once, and the rest when the answer says that it is missing.
func (r *pushBatch) run(ctx context.Context, f *watchedStream, space ident.ShardID, get ChunkSource) error {
	if len(r.hashes) == 0 {
		return nil
	}
	if err := f.writeMessage(chunkRequest{Hashes: r.hashes, LeaseMillis: leaseDuration.Milliseconds()}); err != nil {
		return err
	}
	answered, ended := make(chan struct{}), make(chan error, 1)
	go func() { // ends with the stream
		err := r.readHaveResults(f)
		if close(answered); err == nil {
			err = r.readAcks(f)
		}
		if err != nil {
			r.failPending(err)
			f.stream.Reset()
		}
		ended <- err
	}()
	var later []chunk.Hash
	var err error
	for _, h := range r.hashes {
		if !r.hasPendingPush(h, func(e *pendingPush) bool { return e.SendEagerly }) {
			later = append(later, h)
		} else if err == nil {
			err = r.sendChunk(ctx, f, chunkHeader{Hash: h, Space: space}, get)
		}
	}
	for _, h := range later {
		if <-answered; err == nil {
			err = r.sendChunk(ctx, f, chunkHeader{Hash: h, Space: space}, get)
		}
	}
	if err == nil {
		_ = f.stream.CloseWrite() // what breaks the stream shows to its reader, too
	}
	return <-ended
}

// sendChunk sends a chunk, if somebody waits for that. Its error is the stream's.
func (r *pushBatch) sendChunk(ctx context.Context, f *watchedStream, a chunkHeader, get ChunkSource) error {
	if !r.hasPendingPush(a.Hash, func(e *pendingPush) bool { return !e.isCanceled() }) {
		return nil
	}
	b, err := get(ctx, a.Hash)
	if err != nil {
		r.completeChunk(a.Hash, err)
		return nil
	}
	a.Size = int64(len(b))
	return f.writeMessage(a, b...)
}

// readHaveResults takes the answer to the question.
func (r *pushBatch) readHaveResults(f *watchedStream) error {
	have, err := f.readHaveResponse(len(r.hashes))
	for i, has := range have {
		if has {
			r.completeChunk(r.hashes[i], nil)
		}
	}
	return err
}

// readAcks takes what the other side says of chunks, until it is done.
func (r *pushBatch) readAcks(f *watchedStream) error {
	for acks := 0; ; {
		var a response
		if err := f.readMessage(&a); err != nil {
			return ignoreEOF(err)
		}
		if a.Code == codeKeepalive {
			continue
		}
		if acks++; acks > len(r.hashes) {
			return fmt.Errorf("%w: more answers than chunks", errProtocolViolation)
		}
		r.completeChunk(a.Hash, a.Code.toError())
	}
}

// hasPendingPush reports whether a chunk has such an errand without a result.
func (r *pushBatch) hasPendingPush(h chunk.Hash, match func(*pendingPush) bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.pending[h], match)
}

// completeChunk gives the errands of a chunk their result, unless they have one.
func (r *pushBatch) completeChunk(h chunk.Hash, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.pending[h] {
		e.result <- err
	}
	delete(r.pending, h)
}

// failPending fails all errands that have no result.
func (r *pushBatch) failPending(cause error) {
	for _, h := range r.hashes {
		r.completeChunk(h, errors.Join(errUnconfirmedInBatch, cause))
	}
}

// serveBatch leases the chunks of a question, with one flush for all, and stores those that follow.
func (x *Syncer) serveBatch(ctx context.Context, from ident.BoxID, f *watchedStream) error {
	leased, err := x.answerHaveRequest(from, f)
	if err == nil && !leased { // a reset might overtake the answer
		_, err = io.Copy(io.Discard, f.reader)
		return err
	}
	if err != nil {
		return ignoreEOF(err)
	}
	return x.servePut(ctx, from, f)
}
