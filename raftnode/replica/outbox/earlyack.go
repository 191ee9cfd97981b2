package outbox

import (
	"cmp"

	"redhen/raftnode/fsm/catalog"
)

// A write that is answered before it is decided is promised: what it makes stays in sight, whatever
// the log puts in front of it. While the box runs it knows whom it answered. The journal is written before
// the answer, and so says it of every write that would get a yes.

// ForProposal returns the write in the format of a level, with its promise. While the space is apart, a move or a removal
// counts as promised at once: its yes is about to be given, and no second offer mends what the first has done.
func (p *PendingWrite) ForProposal(level uint64, partitioned bool) catalog.Write {
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	w := p.atLevel(level)
	if k := w.Op.Kind; partitioned && !p.noEarlyAck && (k == catalog.Move || k == catalog.Remove) {
		w.EarlyAck = true
	}
	return w.ForLevel(level)
}

// atLevel is called with Outbox.mu held.
func (p *PendingWrite) atLevel(level uint64) catalog.Write {
	w := p.Write
	// mutant: forget what was promised
	w.EarlyAck = p.acked
	return w.ForLevel(level)
}

// PredictedRefusal returns what the write must be answered with because the journal has not promised it; else zero.
func (p *PendingWrite) PredictedRefusal() catalog.Status {
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	if p.status != 0 {
		return 0
	}
	return p.predictedRefusal
}

// MarkAcked notes that the write is answered with yes. It is false when raft has refused it meanwhile.
func (p *PendingWrite) MarkAcked() bool {
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	p.acked, p.outbox.visibleCache = !p.status.IsRejected(), nil
	return p.acked
}

// AcceptOutcome reports whether an outcome is the last word on the write, and then notes it. A refusal is not, for one that
// was promised while it stood in a log already: offered again with its promise, it is put beside its rival.
func (p *PendingWrite) AcceptOutcome(status catalog.Status) bool {
	level := p.outbox.space.Level()
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	if w := p.atLevel(level); status.IsRejected() && w.MustSucceed() {
		return false
	}
	p.status = status
	return true
}

// prepareForJournal returns writes as the journal keeps them.
func (o *Outbox) prepareForJournal(unjournaled []*PendingWrite) []catalog.Write {
	ws := make([]catalog.Write, len(unjournaled))
	for i, p := range unjournaled {
		ws[i] = p.Write
	}
	level, predicted := o.space.Level(), o.space.PredictStatuses(ws)
	o.mu.Lock()
	defer o.mu.Unlock()
	for i, p := range unjournaled {
		p.predictedRefusal = cmp.Or(p.status, predicted[i])
		if p.acked || !p.predictedRefusal.IsRejected() {
			p.predictedRefusal = 0
		}
		ws[i].EarlyAck = p.acked || p.predictedRefusal == 0 && !p.noEarlyAck
		ws[i] = ws[i].ForLevel(level)
	}
	return ws
}
