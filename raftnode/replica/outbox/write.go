package outbox

import (
	"context"
	"slices"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// PendingWrite is one that waits in an outbox. Its sender calls Await, offers it until Decide takes an outcome, and then calls Settle.
type PendingWrite struct {
	catalog.Write // as it was accepted; never changed

	outbox     *Outbox
	footprint  catalog.Footprint
	noEarlyAck bool          // nobody is answered with yes before it is decided
	done       chan struct{} // closed when result is set
	result     entry.Result

	// Guarded by Outbox.mu.
	journaled        bool
	forceVisible     bool // to readers, journaled or not: the raft log has it, or it is decided and the state here lags
	dropped          bool // it has left the outbox
	acked            bool
	status           catalog.Status // as it was decided; zero before
	predictedRefusal catalog.Status // that was foreseen when it went to the journal, which then promises nothing
}

// WaitForDependencies waits until everything that the write builds on is settled; false when ctx ends first.
func (p *PendingWrite) WaitForDependencies(ctx context.Context) bool {
	for _, id := range slices.Concat(p.DependsOn, p.precedingMoves()) {
		p.outbox.mu.Lock()
		dependency := p.outbox.findByID(id)
		p.outbox.mu.Unlock()
		if dependency == nil {
			continue
		}
		select {
		case <-dependency.done:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// precedingMoves returns the moves before a write that may take a directory away. Any of them may bring
// something out of it, from any depth, and After has no room for all.
func (p *PendingWrite) precedingMoves() (ids []catalog.WriteID) {
	if p.Op.SeenArrivals == 0 && (p.Level != 0 || p.Op.Kind != catalog.Remove) { // level 1 does not say what it removes
		return nil
	}
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	for _, q := range p.outbox.writes[:max(slices.Index(p.outbox.writes, p), 0)] {
		earlier := q.Time <= p.Time // after a start the list may be out of order, and no two must wait for each other
		if q.ID.Incarnation == p.ID.Incarnation {
			earlier = q.ID.Seq < p.ID.Seq
		}
		if q.Op.Kind == catalog.Move && earlier {
			ids = append(ids, q.ID)
		}
	}
	return ids
}

// Resolve gives the write its result. It leaves the outbox, unless the state here lags: then readers see it until Drop or Again.
func (p *PendingWrite) Resolve(res entry.Result, stateLags bool) {
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	p.result, p.status, p.forceVisible, p.outbox.visibleCache = res, res.Write.Status, stateLags, nil
	if !stateLags {
		p.dropLocked()
	}
	close(p.done)
}

// Resolved returns a channel that is closed by Settle.
func (p *PendingWrite) Resolved() <-chan struct{} { return p.done }

// WaitForResult waits for it.
func (p *PendingWrite) WaitForResult() entry.Result {
	<-p.done
	return p.result
}

func (p *PendingWrite) isResolved() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Drop forgets a write that the state here has, or that no state here will ever have.
func (p *PendingWrite) Drop() {
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	p.dropLocked()
}

func (p *PendingWrite) dropLocked() {
	p.outbox.writes = slices.DeleteFunc(p.outbox.writes, func(q *PendingWrite) bool { return q == p })
	p.outbox.visibleCache, p.dropped = nil, true
	if p.journaled {
		p.outbox.resolveInJournal(p)
	}
}

// Requeue puts an undecided write in the place of one that was settled, and returns it; nil when that has left the outbox.
func (p *PendingWrite) Requeue() *PendingWrite {
	o := p.outbox
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.Index(o.writes, p)
	if i < 0 {
		return nil
	}
	o.writes[i] = &PendingWrite{Write: p.Write, outbox: o, footprint: p.footprint, journaled: p.journaled, acked: !p.status.IsRejected(), done: make(chan struct{})}
	o.visibleCache = nil
	return o.writes[i]
}
