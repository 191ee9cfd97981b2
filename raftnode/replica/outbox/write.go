package outbox

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// PendingWrite is a write that is queued in an outbox. The goroutine that sends it calls
// [PendingWrite.WaitForDependencies], proposes the write until [PendingWrite.RecordOutcomeIfFinal] returns
// true, and then calls [PendingWrite.Resolve].
type PendingWrite struct {
	catalog.Write // the write as it was accepted; never modified

	// IsForDeletedFile marks a write whose file was deleted before any other box saw it. Such a write
	// is not counted as pending.
	IsForDeletedFile atomic.Bool

	// IsSending is set by the sender, so that it sends the write only once.
	IsSending atomic.Bool

	outbox     *Outbox
	footprint  catalog.Footprint
	noEarlyAck bool          // the write must not be acknowledged before commit
	done       chan struct{} // closed when result is set
	result     entry.Result
	parked     chan struct{} // closed by MarkParked
	parkOnce   sync.Once

	backlogged     context.Context // see Backlogged
	markBacklogged context.CancelFunc

	// The fields below are guarded by Outbox.mu.
	journaled        bool
	forceVisible     bool // readers see the write even if it is not journaled: it is in the raft log, or committed but not applied here
	dropped          bool // the write has been removed from the queue of pending writes
	acked            bool
	hadItsTurn       bool            // SendDeferred has activated the write
	waiters          []*PendingWrite // see Waiters
	sentBytes        int64           // see AddSentBytes
	committedStatus  catalog.Status  // the committed outcome; zero until it is known
	predictedRefusal catalog.Status  // rejection expected when the write was journaled; if set, it was journaled as unacknowledged
}

// WaitForDependencies waits until raft has decided all writes that this write depends on, and
// returns the DependsOn list to propose. It returns false if ctx is done first. A write that waits
// for a parked write is parked too. A small write that waits for a backlogged one is backlogged.
//
// If required is not nil, the write also waits for the earlier writes that it maps to true. It then
// overtakes any other dependency as soon as that is parked.
func (p *PendingWrite) WaitForDependencies(ctx context.Context, required map[catalog.WriteID]bool) (dependsOn []catalog.WriteID, ok bool) {
	dependsOn = p.DependsOn
	dependencies := p.findDependencies(required)
	if !p.noEarlyAck && !p.hasChunks() && slices.ContainsFunc(dependencies, func(q *PendingWrite) bool { return q.backlogged.Err() != nil && !q.isResolved() }) {
		p.markBacklogged()
	}
	for _, q := range dependencies {
		select {
		case <-q.done:
		case <-q.parked:
		case <-ctx.Done():
			return nil, false
		}
		switch {
		case q.isResolved():
			continue
		case required != nil && !required[q.ID]:
			dependsOn = slices.DeleteFunc(slices.Clone(dependsOn), func(id catalog.WriteID) bool { return id == q.ID })
			continue
		}
		p.MarkParked()
		select {
		case <-q.done:
		case <-ctx.Done():
			return nil, false
		}
	}
	return dependsOn, true
}

// findDependencies returns the queued writes that this write follows, and registers it as a waiter
// of those that it cannot overtake. The deferred files in its DependsOn list are sent out of turn.
//
// The removal of a directory follows all earlier moves, because any of them may take something out
// of that directory, at any depth. The write's DependsOn list is too small to hold them all.
func (p *PendingWrite) findDependencies(required map[catalog.WriteID]bool) (list []*PendingWrite) {
	mayRemoveDir := p.Op.SeenSubtreeWriteCount != 0 || p.FormatLevel == 0 && p.Op.Kind == catalog.Remove // in the oldest format (level 0), any removal may be one
	if !mayRemoveDir && len(p.DependsOn)+len(required) == 0 {
		return nil
	}
	defer p.outbox.SendDeferred()
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	for _, id := range p.DependsOn {
		if f := p.outbox.deferred.fileOf(id); f != nil {
			p.outbox.activate(f)
		}
	}
	queued := p.outbox.writes
	if required != nil {
		queued = p.outbox.allWrites()
	}
	position := slices.Index(queued, p)
	for i, q := range queued {
		if required[q.ID] || slices.Contains(p.DependsOn, q.ID) || mayRemoveDir && q.Op.Kind == catalog.Move && i < position && q.isOlderThan(p) {
			if list = append(list, q); required == nil || required[q.ID] {
				q.waiters = append(q.waiters, p)
			}
		}
	}
	return list
}

// EarlierWrites returns the queued writes that were accepted before this write.
func (p *PendingWrite) EarlierWrites() []*PendingWrite {
	all := p.outbox.PendingWrites()
	return slices.DeleteFunc(all[:max(slices.Index(all, p), 0)], func(q *PendingWrite) bool { return !q.isOlderThan(p) })
}

// isOlderThan compares the times of two writes. A restart may reorder the queue, and writes must
// not wait for each other in a cycle.
func (p *PendingWrite) isOlderThan(q *PendingWrite) bool {
	if p.ID.Incarnation == q.ID.Incarnation {
		return p.ID.Seq < q.ID.Seq
	}
	return p.Time <= q.Time
}

// Resolve sets the result that raft returned for the write, and removes the write from the queue.
// stateLags tells that the local replica has not applied the write yet. In that case the write
// stays queued, so that readers at this box still see it, until [PendingWrite.Drop] or
// [PendingWrite.Requeue] is called.
func (p *PendingWrite) Resolve(res entry.Result, stateLags bool) {
	defer p.outbox.SendDeferred()
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	p.result, p.committedStatus, p.forceVisible, p.outbox.visibleWritesCache = res, res.WriteOutcome.Status, stateLags, nil
	if !stateLags {
		p.dropLocked()
	}
	close(p.done)
}

// ResolvedChan returns a channel that is closed when [PendingWrite.Resolve] sets the write's
// result.
func (p *PendingWrite) ResolvedChan() <-chan struct{} { return p.done }

// WaitForResult waits until the write is resolved and returns its result.
func (p *PendingWrite) WaitForResult() entry.Result {
	<-p.done
	return p.result
}

func (p *PendingWrite) isResolved() bool { return isClosed(p.done) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Drop removes the write from the outbox. It is called once the local replica has applied the
// write, or when no replica at this box will ever apply it.
func (p *PendingWrite) Drop() {
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	p.dropLocked()
}

func (p *PendingWrite) dropLocked() {
	p.outbox.writes = slices.DeleteFunc(p.outbox.writes, func(q *PendingWrite) bool { return q == p })
	p.outbox.visibleWritesCache, p.dropped = nil, true
	if p.journaled {
		p.outbox.resolveInJournal(p)
	}
}

// Requeue replaces a queued write that already has a result with a copy that has none, so that it
// can be proposed to raft again. It returns the copy, or nil if the write has already been removed
// from the queue.
func (p *PendingWrite) Requeue() *PendingWrite {
	o := p.outbox
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.Index(o.writes, p)
	if i < 0 {
		return nil
	}
	o.writes[i] = o.newPendingWrite(p.Write, p.journaled, !p.committedStatus.IsRejected())
	o.visibleWritesCache = nil
	return o.writes[i]
}
