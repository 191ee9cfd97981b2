package chunksync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/slots"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
)

// backgroundFetchService is the variant of getService for background transfers, for which no user
// is waiting. It has its own stream limit, and its data has low priority. Boxes with older software
// (format levels 1 and 2) may not offer this service.
const backgroundFetchService = "redhen/chunk-fetch/1"

const (
	maxParallelHolders = 4 // maximum number of boxes from which one fetch downloads at a time
	// deliveryRateWindow determines how many chunk requests to one box may be outstanding: two more
	// than the number of chunks that the box delivered within this period. That keeps the uplink of
	// a fast box busy, while a slow box has few outstanding requests.
	deliveryRateWindow   = 500 * time.Millisecond
	maxPipelinedRequests = 64

	maxHolderFailures = 4 // consecutive failures after which a fetch stops using a box
)

// Fetch downloads the chunks hs in parallel from the boxes in from, and stores them. If done is not
// nil, it is called once for every chunk that is stored locally, and never concurrently.
//
// A box that sends corrupt data is not asked again. Chunks that a slow box has not delivered are
// requested from other boxes. If another Fetch has already requested a chunk, this one waits for
// it.
//
// After an error, the chunks that could be fetched remain stored. The error matches
// [chunk.ErrMissing] only if every box was reached and some chunks are on none of them.
func (x *Syncer) Fetch(ctx context.Context, from []ident.BoxID, hs []chunk.Hash, done func(chunk.Hash)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if done == nil {
		done = func(chunk.Hash) {}
	}
	t := newFetchTask(from, x.fetchClaims, done)
	seen := make(map[chunk.Hash]bool, len(hs))
	for _, h := range hs {
		switch {
		case seen[h]:
		case x.cfg.ChunkStore.Has(h):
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
		wg.Go(func() { // exits when no work is left, the source box fails, or ctx is canceled
			s := &fetchWorker{syncer: x, task: t, holderIndex: i, sourceBox: box, serviceName: backgroundFetchService}
			t.removeHolder(i, s.run(ctx, slots))
		})
	}
	select {
	case <-t.doneChan:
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

// fetchWorker fetches the chunks of a fetchTask from one box.
type fetchWorker struct {
	syncer      *Syncer
	task        *fetchTask
	holderIndex int
	sourceBox   ident.BoxID
	serviceName string

	claimedChunks       []chunk.Hash // chunks that this worker has reserved for download, in request order
	recentDeliveryTimes []time.Time  // times of the deliveries within deliveryRateWindow
	consecutiveFailures int          // streams to the box that have failed since its last response
}

// run fetches chunks until the task ends. The semaphore sem limits how many workers download at
// once, and the worker holds a slot only while it has chunks to request.
func (w *fetchWorker) run(ctx context.Context, sem chan struct{}) error {
	defer w.releaseClaims()
	for w.waitForClaim(ctx) {
		if err := slots.Acquire(ctx, sem); err != nil {
			return err
		}
		err := w.syncer.retryWithBackoff(ctx, func() (bool, error) {
			n, err := w.fetchOverOneStream(ctx)
			if errors.Is(err, transport.ErrServiceNotOffered) && w.serviceName != getService {
				w.serviceName = getService
				n, err = w.fetchOverOneStream(ctx)
			}
			return n > 0, w.recordStreamOutcome(n, err)
		})
		<-sem
		if err != nil {
			return fmt.Errorf("%s: %w", w.sourceBox.Short(), err)
		}
	}
	return nil
}

// recordStreamOutcome records the outcome of one stream to the worker's box, on which the given number of
// responses arrived. It returns err, wrapped in a permanentError once the box has failed too often
// without sending any response. The attempt counter in retryWithBackoff is not enough for this: a
// retry that finds all chunks already requested from other boxes returns no error, which resets
// that counter. Three stalled boxes would then take turns forever.
func (w *fetchWorker) recordStreamOutcome(responses int, err error) error {
	if responses > 0 {
		w.consecutiveFailures = 0
	}
	if _, done := errors.AsType[permanentError](err); err == nil || done {
		return err
	}
	if w.consecutiveFailures++; w.consecutiveFailures >= maxHolderFailures {
		return permanentError{err}
	}
	return err
}

// waitForClaim waits until the worker has reserved a chunk to request from its box. It returns
// false if the task has ended or ctx is canceled.
func (w *fetchWorker) waitForClaim(ctx context.Context) bool {
	ticker := time.NewTicker(slowHolderTimeout / 8) // poll, because a chunk becomes available when another box is too slow with it
	defer ticker.Stop()
	for {
		released := w.syncer.fetchClaims.releaseSignal()
		if w.claimNext() {
			return true
		}
		select {
		case <-released:
		case <-ticker.C:
		case <-w.task.doneChan:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// claimNext reserves one more chunk for this worker to request and appends it to w.claimedChunks.
// It returns false if none is available. Chunks that have arrived by other means in the meantime
// are marked as done.
func (w *fetchWorker) claimNext() bool {
	for {
		h, ok := w.task.claimNextChunk(w.holderIndex)
		if !ok {
			return false
		}
		if !w.syncer.cfg.ChunkStore.Has(h) {
			w.claimedChunks = append(w.claimedChunks, h)
			return true
		}
		w.task.markFetched(h)
		w.syncer.fetchClaims.release(w.sourceBox, h)
	}
}

func (w *fetchWorker) releaseClaims() {
	w.syncer.fetchClaims.release(w.sourceBox, w.claimedChunks...)
	w.claimedChunks = nil
}

// fetchOverOneStream fetches chunks over one stream and keeps several requests in flight. It ends when
// there is nothing left to request, and returns the number of responses received.
func (w *fetchWorker) fetchOverOneStream(ctx context.Context) (n int, err error) {
	defer w.releaseClaims()
	f, err := w.syncer.dial(ctx, w.sourceBox, w.serviceName)
	if err != nil {
		return 0, err
	}
	defer func() { f.close(err) }()
	for _, h := range w.claimedChunks {
		if err := f.requestChunk(h); err != nil {
			return 0, err
		}
	}
	for ; ; n++ {
		w.recentDeliveryTimes = slices.DeleteFunc(w.recentDeliveryTimes, func(at time.Time) bool { return time.Since(at) > deliveryRateWindow })
		for len(w.claimedChunks) < min(2+len(w.recentDeliveryTimes), maxPipelinedRequests) && w.claimNext() {
			if err := f.requestChunk(w.claimedChunks[len(w.claimedChunks)-1]); err != nil {
				return n, err
			}
		}
		if len(w.claimedChunks) == 0 {
			return n, nil
		}
		if err := w.receiveChunk(ctx, f, w.claimedChunks[0]); err != nil {
			return n, err
		}
		w.syncer.fetchClaims.release(w.sourceBox, w.claimedChunks[0])
		w.claimedChunks, w.recentDeliveryTimes = w.claimedChunks[1:], append(w.recentDeliveryTimes, time.Now())
	}
}

// receiveChunk reads one response and stores its chunk, unless another box delivered the chunk
// first.
func (w *fetchWorker) receiveChunk(ctx context.Context, f *watchedStream, h chunk.Hash) error {
	b, err := w.syncer.readChunkResponse(f, w.sourceBox, h)
	if errors.Is(err, chunk.ErrMissing) {
		w.task.markMissingAtHolder(w.holderIndex, h)
		return nil
	}
	if err != nil {
		return err
	}
	if w.task.needsChunk(h) {
		if err := w.syncer.storeReceivedChunk(spaceFromContext(ctx), h, b); err != nil {
			w.task.fail(err)
			return permanentError{err}
		}
		w.task.markFetched(h)
	}
	return nil
}
