package raftnode

import (
	"context"
	"sync"
	"sync/atomic"

	"redhen/provision/sleep"
	"redhen/raftnode/storage/chunk"
)

// prePushBatchSize is the number of chunks that a [prePusher] sends in one batch. Up to that many
// may still be sent after an upload has ended, even if its content is never written to a file.
const prePushBatchSize = 32

// prePusher sends the chunks of an upload to a majority while the upload is still running, so that
// little is left to send after its last byte. It is best effort: Space.replicateChunks checks every
// chunk afterwards.
type prePusher struct {
	space        *Space
	expectedSize int64 // of the upload; zero or less if unknown
	maxSenders   int   // batches that are sent concurrently
	batchSize    int
	progress     chan struct{} // signaled when a batch has ended
	startedBytes atomic.Int64  // size of the batches that have begun
	roomCheck    sync.Once     // see requireRoomCheck

	mu             sync.Mutex   // guards the fields below
	queue          []chunk.Hash // chunks waiting to be sent; only hashes, never data
	senderCount    int
	sendCtx        context.Context    // shared by the senders; valid while there are any
	cancel         context.CancelFunc // cancels sendCtx
	sentBytes      int64
	stopped        bool
	confirmedBytes int64       // stored by other boxes and not yet passed to countSent
	countSent      func(int64) // see countInto
}

func newPrePusher(s *Space, expectedSize int64) *prePusher {
	return &prePusher{space: s, expectedSize: expectedSize, maxSenders: 1, batchSize: prePushBatchSize, progress: make(chan struct{}, 1)}
}

// add queues a chunk of the full size.
func (p *prePusher) add(h chunk.Hash) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		return
	}
	if p.queue = append(p.queue, h); p.senderCount == p.maxSenders {
		return
	}
	if p.senderCount++; p.senderCount == 1 {
		p.sendCtx, p.cancel = context.WithCancel(p.space.core.lifetimeCtx)
	}
	ctx := p.sendCtx
	p.space.core.spawn(func(context.Context) { p.run(ctx) })
}

func (p *prePusher) run(ctx context.Context) {
	for hs := p.nextBatch(0); len(hs) > 0; hs = p.nextBatch(len(hs)) {
		m := p.space.membership()
		size := int64(len(hs)) * chunk.MaxSize
		started := p.startedBytes.Add(size)
		p.requireRoomCheck()
		push := p.space.largeContentPushFunc(m, hs, p.space.core.contentStore.getLocalChunk)
		push = p.space.pushIfRoom(push, hs, size, max(0, p.expectedSize-started))
		if _, err := p.space.pushToMajority(withSentBytesCounter(ctx, func(n int64) { p.countInto(nil, n) }), m, m.ReplicasOnBox(p.space.core.cfg.Box), false, push); err != nil {
			p.stopAfterCurrentBatch() // stop sending early; replicateChunks sends the chunks later and reports the error if it persists
		}
	}
}

// requireRoomCheck makes sure that the voters are asked for their free space before they get the
// first chunks of a large upload. Only the first call has an effect.
func (p *prePusher) requireRoomCheck() {
	if p.expectedSize >= askBeforeUploadBytes {
		p.roomCheck.Do(func() { p.space.peerRooms.askFirst(p.space.otherVoterBoxes(p.space.membership())...) })
	}
}

// countInto passes n more confirmed bytes to the counter of the upload's write. They are held until
// that counter is set, by a call in which count is not nil.
func (p *prePusher) countInto(count func(int64), n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.confirmedBytes += n; count != nil {
		p.countSent = count
	}
	if p.countSent != nil {
		p.countSent(p.confirmedBytes)
		p.confirmedBytes = 0
	}
}

// nextBatch counts the chunks of a sender's previous batch as sent, and dequeues its next batch. An
// empty result tells the sender to exit.
func (p *prePusher) nextBatch(sent int) (hs []chunk.Hash) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sentBytes += int64(sent) * chunk.MaxSize
	sleep.Wake(p.progress)
	n := min(len(p.queue), p.batchSize)
	if hs, p.queue = p.queue[:n:n], p.queue[n:]; n == 0 {
		if p.senderCount--; p.senderCount == 0 {
			p.cancel()
		}
	}
	return hs
}

// waitUntilSent waits until size bytes have been sent or nothing is being sent. If ctx has ended,
// it returns the cause. Only one goroutine may call it at a time.
func (p *prePusher) waitUntilSent(ctx context.Context, size int64) error {
	for {
		p.mu.Lock()
		done := p.sentBytes >= size || p.senderCount == 0
		p.mu.Unlock()
		if done || ctx.Err() != nil {
			return context.Cause(ctx)
		}
		select {
		case <-p.progress:
		case <-ctx.Done():
		}
	}
}

// stopAfterCurrentBatch stops further batches of the upload's chunks from being sent to other boxes. The batch
// that is being sent continues.
func (p *prePusher) stopAfterCurrentBatch() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue, p.stopped = nil, true
}

// abort stops sending the upload's chunks to other boxes. Unlike finish, it also cancels the batch
// that is being sent.
func (p *prePusher) abort() {
	p.stopAfterCurrentBatch()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cancel != nil {
		p.cancel()
	}
}
