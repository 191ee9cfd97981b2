package raftnode

import (
	"context"
	"sync"
	"time"
)

// resumeBarrier runs one read barrier on every local replica after a pause of this box. The zero
// value is ready for use.
type resumeBarrier struct {
	mu         sync.Mutex // guards the fields below
	pauseEnded time.Time
	done       chan struct{} // closed when the barriers for that pause have ended; nil before the first
}

// wait implements [Node.WaitAfterPause].
func (b *resumeBarrier) wait(ctx context.Context, l *raftLoop) {
	_, ended, isRecent := l.core.peerTracker.RecentPause()
	b.mu.Lock()
	if isRecent && !ended.Equal(b.pauseEnded) {
		b.pauseEnded, b.done = ended, make(chan struct{})
		go l.catchUpReplicas(context.WithoutCancel(ctx), b.done) // ends after offlineTimeout at the latest
	}
	done := b.done
	b.mu.Unlock()
	if done != nil {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

// catchUpReplicas closes done once every replica that can reach a majority has passed a read
// barrier, or after offlineTimeout.
func (l *raftLoop) catchUpReplicas(ctx context.Context, done chan<- struct{}) {
	defer close(done)
	ctx, cancel := context.WithTimeout(ctx, offlineTimeout)
	defer cancel()
	var barriers sync.WaitGroup
	for shard, rep := range l.core.replicas.all() {
		if rep.failure() == nil && !rep.isPartitioned() {
			barriers.Go(func() { _ = l.readBarrier(ctx, shard) }) // on error, the box answers from what it has
		}
	}
	barriers.Wait()
}
