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

// errLeftOut says that a round ended without the other side's word on a chunk.
var errLeftOut = errors.New("left out of its round")

// round is one stream of roundService, seen from the sender.
//
// Invariant: an errand is done without an error only by the other side's word that its chunk is on disk, and
// that comes behind the answer by which the chunk is leased.
type round struct {
	hs []chunk.Hash // each once

	mu   sync.Mutex               // guards open
	open map[chunk.Hash][]*errand // that have no result yet
}

func newRound(errands []*errand) *round {
	r := &round{open: map[chunk.Hash][]*errand{}}
	for _, e := range errands {
		if r.open[e.Hash] == nil {
			r.hs = append(r.hs, e.Hash)
		}
		r.open[e.Hash] = append(r.open[e.Hash], e)
	}
	return r
}

// make asks, sends what is new at once, and the rest when the answer says that it is missing.
func (r *round) make(ctx context.Context, f *flow, space ident.ShardID, get Source) error {
	if len(r.hs) == 0 {
		return nil
	}
	if err := f.write(question{Hashes: r.hs, Lease: leaseTime.Milliseconds()}); err != nil {
		return err
	}
	answered, ended := make(chan struct{}), make(chan error, 1)
	go func() { // ends with the stream
		err := r.hearHave(f)
		if close(answered); err == nil {
			err = r.hearStored(f)
		}
		if err != nil {
			r.end(err)
			f.s.Reset()
		}
		ended <- err
	}()
	var later []chunk.Hash
	var err error
	for _, h := range r.hs {
		if !r.any(h, func(e *errand) bool { return e.New }) {
			later = append(later, h)
		} else if err == nil {
			err = r.send(ctx, f, announcement{Hash: h, Space: space}, get)
		}
	}
	for _, h := range later {
		if <-answered; err == nil {
			err = r.send(ctx, f, announcement{Hash: h, Space: space}, get)
		}
	}
	if err == nil {
		_ = f.s.CloseWrite() // what breaks the stream shows to its reader, too
	}
	return <-ended
}

// send sends a chunk, if somebody waits for that. Its error is the stream's.
func (r *round) send(ctx context.Context, f *flow, a announcement, get Source) error {
	if !r.any(a.Hash, func(e *errand) bool { return !e.left() }) {
		return nil
	}
	b, err := get(ctx, a.Hash)
	if err != nil {
		r.finish(a.Hash, err)
		return nil
	}
	a.Size = int64(len(b))
	return f.write(a, b...)
}

// hearHave takes the answer to the question.
func (r *round) hearHave(f *flow) error {
	have, err := f.readHave(len(r.hs))
	for i, has := range have {
		if has {
			r.finish(r.hs[i], nil)
		}
	}
	return err
}

// hearStored takes what the other side says of chunks, until it is done.
func (r *round) hearStored(f *flow) error {
	for heard := 0; ; {
		var a answer
		if err := f.read(&a); err != nil {
			return clean(err)
		}
		if a.Code == codeWaiting {
			continue
		}
		if heard++; heard > len(r.hs) {
			return fmt.Errorf("%w: more answers than chunks", errProtocol)
		}
		r.finish(a.Hash, a.Code.err())
	}
}

// any reports whether a chunk has such an errand without a result.
func (r *round) any(h chunk.Hash, such func(*errand) bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.open[h], such)
}

// finish gives the errands of a chunk their result, unless they have one.
func (r *round) finish(h chunk.Hash, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.open[h] {
		e.done <- err
	}
	delete(r.open, h)
}

// end fails all errands that have no result.
func (r *round) end(why error) {
	for _, h := range r.hs {
		r.finish(h, errors.Join(errLeftOut, why))
	}
}

// serveRound leases the chunks of a question, with one flush for all, and stores those that follow.
func (x *Exchange) serveRound(ctx context.Context, from ident.BoxID, f *flow) error {
	leased, err := x.answerHave(from, f)
	if err == nil && !leased { // a reset might overtake the answer
		_, err = io.Copy(io.Discard, f.r)
		return err
	}
	if err != nil {
		return clean(err)
	}
	return x.servePut(ctx, from, f)
}
