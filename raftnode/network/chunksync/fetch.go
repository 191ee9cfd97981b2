package chunksync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
)

// fetchService is getService for what nobody waits for: it has streams of its own, and its bytes
// give way. Boxes of levels 1 and 2 may not offer it.
const fetchService = "redhen/chunk-fetch/1"

const (
	maxParallelHolders = 4 // that are fetched from at a time
	// A holder is asked for two chunks more than it has brought in the last deliveryRateWindow: so its line
	// stays full, and a slow one owes little.
	deliveryRateWindow   = 500 * time.Millisecond
	maxPipelinedRequests = 64

	maxHolderFailures = 4 // in a row, before a holder is left
)

// Fetch brings chunks here from those that hold them, from several at once, and
// stores them. done, unless nil, is called once for every chunk that is here, one call at a time. A
// holder that sends wrong bytes is left; what a slow one owes is asked of others, and what
// another Fetch has asked for is waited for. After an
// error, what could be had is here; the error is chunk.ErrMissing only when every holder was reached
// and some chunks are with none of them.
func (x *Syncer) Fetch(ctx context.Context, from []ident.BoxID, hs []chunk.Hash, done func(chunk.Hash)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if done == nil {
		done = func(chunk.Hash) {}
	}
	t := newFetchTask(from, x.claims, done)
	seen := make(map[chunk.Hash]bool, len(hs))
	for _, h := range hs {
		switch {
		case seen[h]:
		case x.cfg.Chunks.Has(h):
			t.notifyFetched(h)
		default:
			t.addChunk(h)
		}
		seen[h] = true
	}
	t.finishIfEmpty()
	var wg sync.WaitGroup
	slots := make(chan struct{}, maxParallelHolders)
	for i, box := range from {
		wg.Go(func() { // ends when nothing is left, when the box fails, or with ctx
			s := &fetchWorker{syncer: x, task: t, holderIndex: i, box: box, service: fetchService}
			t.removeHolder(i, s.run(ctx, slots))
		})
	}
	select {
	case <-t.finished:
	case <-ctx.Done():
	}
	cancelled := ctx.Err()
	cancel()
	wg.Wait()
	if err := t.result(cancelled); err != nil {
		return fmt.Errorf("fetch chunks: %w", err)
	}
	return nil
}

// fetchWorker is one holder's part in a task.
type fetchWorker struct {
	syncer      *Syncer
	task        *fetchTask
	holderIndex int
	box         ident.BoxID
	service     string

	claimed          []chunk.Hash // claimed, in the order of the requests
	recentDeliveries []time.Time  // when, within deliveryRateWindow
	failures         int          // sessions that failed since its last answer
}

// run works on the task, sitting down only while there is something to ask for.
func (s *fetchWorker) run(ctx context.Context, slots chan struct{}) error {
	defer s.releaseClaims()
	for s.waitForClaim(ctx) {
		if err := acquireSlot(ctx, slots); err != nil {
			return err
		}
		err := s.syncer.retryWithBackoff(ctx, func() (bool, error) {
			n, err := s.runSession(ctx)
			if errors.Is(err, transport.ErrServiceNotOffered) && s.service != getService {
				s.service = getService
				n, err = s.runSession(ctx)
			}
			return n > 0, s.countFailure(n, err)
		})
		<-slots
		if err != nil {
			return fmt.Errorf("%s: %w", s.box.Short(), err)
		}
	}
	return nil
}

// countFailure makes an error final when the holder has failed too often without bringing anything.
// A retry that finds all chunks claimed by other holders ends without an error, so the count of
// patiently would begin anew, and three stalled holders would take turns for ever.
func (s *fetchWorker) countFailure(responses int, err error) error {
	if responses > 0 {
		s.failures = 0
	}
	if _, done := errors.AsType[permanentError](err); err == nil || done {
		return err
	}
	if s.failures++; s.failures >= maxHolderFailures {
		return permanentError{err}
	}
	return err
}

// waitForClaim waits until it has claimed a chunk; false when the task or ctx has ended.
func (s *fetchWorker) waitForClaim(ctx context.Context) bool {
	ticker := time.NewTicker(slowHolderTimeout / 8) // somebody may have become too slow
	defer ticker.Stop()
	for {
		released := s.syncer.claims.releaseSignal()
		if s.claimNext() {
			return true
		}
		select {
		case <-released:
		case <-ticker.C:
		case <-s.task.finished:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// claimNext adds one to asked, if there is any. What has come by another way meanwhile is done.
func (s *fetchWorker) claimNext() bool {
	for {
		h, ok := s.task.claimNextChunk(s.holderIndex)
		if !ok {
			return false
		}
		if !s.syncer.cfg.Chunks.Has(h) {
			s.claimed = append(s.claimed, h)
			return true
		}
		s.task.markFetched(h)
		s.syncer.claims.release(s.box, h)
	}
}

func (s *fetchWorker) releaseClaims() {
	s.syncer.claims.release(s.box, s.claimed...)
	s.claimed = nil
}

// runSession is one stream: it keeps some requests under way, and ends when there
// is nothing to ask for. It returns how many answers it got.
func (s *fetchWorker) runSession(ctx context.Context) (n int, err error) {
	defer s.releaseClaims()
	f, err := s.syncer.dial(ctx, s.box, s.service)
	if err != nil {
		return 0, err
	}
	defer func() { f.close(err) }()
	for _, h := range s.claimed {
		if err := f.requestChunk(h); err != nil {
			return 0, err
		}
	}
	for ; ; n++ {
		s.recentDeliveries = slices.DeleteFunc(s.recentDeliveries, func(at time.Time) bool { return time.Since(at) > deliveryRateWindow })
		for len(s.claimed) < min(2+len(s.recentDeliveries), maxPipelinedRequests) && s.claimNext() {
			if err := f.requestChunk(s.claimed[len(s.claimed)-1]); err != nil {
				return n, err
			}
		}
		if len(s.claimed) == 0 {
			return n, nil
		}
		if err := s.receiveChunk(ctx, f, s.claimed[0]); err != nil {
			return n, err
		}
		s.syncer.claims.release(s.box, s.claimed[0])
		s.claimed, s.recentDeliveries = s.claimed[1:], append(s.recentDeliveries, time.Now())
	}
}

// receiveChunk takes one answer, and stores its chunk unless another holder was quicker.
func (s *fetchWorker) receiveChunk(ctx context.Context, f *watchedStream, h chunk.Hash) error {
	b, err := s.syncer.readChunkResponse(f, s.box, h)
	if errors.Is(err, chunk.ErrMissing) {
		s.task.markMissingAtHolder(s.holderIndex, h)
		return nil
	}
	if err != nil {
		return err
	}
	if s.task.needsChunk(h) {
		if err := s.syncer.storeReceivedChunk(spaceFromContext(ctx), h, b); err != nil {
			s.task.fail(err)
			return permanentError{err}
		}
		s.task.markFetched(h)
	}
	return nil
}
