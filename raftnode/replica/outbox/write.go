package outbox

import (
	"context"
	"slices"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// Write is one that waits in an outbox. Its sender calls Await, offers it until Decide takes an outcome, and then calls Settle.
type Write struct {
	catalog.Write // as it was accepted; never changed

	o       *Outbox
	trace   catalog.Trace
	insists bool          // nobody is answered with yes before it is decided
	done    chan struct{} // closed when result is set
	result  entry.Result

	// Guarded by Outbox.mu.
	journaled bool
	shown     bool // to readers, journaled or not: the raft log has it, or it is decided and the state here lags
	dropped   bool // it has left the outbox
	promised  bool
	status    catalog.Status // as it was decided; zero before
	refusal   catalog.Status // that was foreseen when it went to the journal, which then promises nothing
}

// Await waits until everything that the write builds on is settled; false when ctx ends first.
func (p *Write) Await(ctx context.Context) bool {
	for _, id := range slices.Concat(p.After, p.movesBefore()) {
		p.o.mu.Lock()
		before := p.o.find(id)
		p.o.mu.Unlock()
		if before == nil {
			continue
		}
		select {
		case <-before.done:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// movesBefore returns the moves before a write that may take a directory away. Any of them may bring
// something out of it, from any depth, and After has no room for all.
func (p *Write) movesBefore() (ids []catalog.WriteID) {
	if p.Op.Saw == 0 && (p.Level != 0 || p.Op.Kind != catalog.Remove) { // level 1 does not say what it removes
		return nil
	}
	p.o.mu.Lock()
	defer p.o.mu.Unlock()
	for _, q := range p.o.writes[:max(slices.Index(p.o.writes, p), 0)] {
		earlier := q.Time <= p.Time // after a start the list may be out of order, and no two must wait for each other
		if q.ID.Inc == p.ID.Inc {
			earlier = q.ID.Seq < p.ID.Seq
		}
		if q.Op.Kind == catalog.Move && earlier {
			ids = append(ids, q.ID)
		}
	}
	return ids
}

// Settle gives the write its result. It leaves the outbox, unless the state here lags: then readers see it until Drop or Again.
func (p *Write) Settle(res entry.Result, lags bool) {
	p.o.mu.Lock()
	defer p.o.mu.Unlock()
	p.result, p.status, p.shown, p.o.visible = res, res.Write.Status, lags, nil
	if !lags {
		p.drop()
	}
	close(p.done)
}

// Settled returns a channel that is closed by Settle.
func (p *Write) Settled() <-chan struct{} { return p.done }

// Result waits for it.
func (p *Write) Result() entry.Result {
	<-p.done
	return p.result
}

func (p *Write) settled() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Drop forgets a write that the state here has, or that no state here will ever have.
func (p *Write) Drop() {
	p.o.mu.Lock()
	defer p.o.mu.Unlock()
	p.drop()
}

func (p *Write) drop() {
	p.o.writes = slices.DeleteFunc(p.o.writes, func(q *Write) bool { return q == p })
	p.o.visible, p.dropped = nil, true
	if p.journaled {
		p.o.resolve(p)
	}
}

// Again puts an undecided write in the place of one that was settled, and returns it; nil when that has left the outbox.
func (p *Write) Again() *Write {
	o := p.o
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.Index(o.writes, p)
	if i < 0 {
		return nil
	}
	o.writes[i] = &Write{Write: p.Write, o: o, trace: p.trace, journaled: p.journaled, promised: !p.status.Refused(), done: make(chan struct{})}
	o.visible = nil
	return o.writes[i]
}
