package outbox

import (
	"cmp"

	"redhen/raftnode/fsm/catalog"
)

// A write may be acknowledged to its caller before raft has committed it. Whatever such a write
// creates must stay visible, no matter which other writes precede it in the raft log, so the write
// is proposed with the EarlyAck flag. A running box knows which writes it has acknowledged, but
// after a restart it has only its on-disk journal. Because a write is journaled before it is
// acknowledged, the journal sets the flag on every write that is expected to succeed.

// ForProposal returns the write as it should be proposed to raft: converted to the given format
// level (version of the data formats), and with EarlyAck set if its caller has already been told
// that it succeeded.
//
// While the space is partitioned, a move or a removal gets EarlyAck even before its caller is told.
// The caller is about to be told, and proposing the write again with the flag could not undo the
// effect of a proposal without it.
func (p *PendingWrite) ForProposal(level uint64, partitioned bool) catalog.Write {
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	w := p.atFormatLevel(level)
	if k := w.Op.Kind; partitioned && !p.noEarlyAck && (k == catalog.Move || k == catalog.Remove) {
		w.EarlyAck = true
	}
	return w.ForLevel(level)
}

// atFormatLevel returns the write converted to the given format level (version of the data
// formats), with EarlyAck set if the write has been acknowledged to its caller. The caller of this
// method must hold Outbox.mu.
func (p *PendingWrite) atFormatLevel(level uint64) catalog.Write {
	w := p.Write
	// mutant: propose an acknowledged write without its EarlyAck flag
	w.EarlyAck = p.acked
	return w.ForLevel(level)
}

// PredictedRefusal returns the rejection status that the write was predicted to get when it was
// saved to the journal. Such a write is journaled as unacknowledged, so the client must receive the
// rejection: if it were told that the write succeeded, the box would forget that promise at a
// restart. The method returns zero if no rejection was predicted, or if raft has already decided
// the write.
func (p *PendingWrite) PredictedRefusal() catalog.Status {
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	if p.status != 0 {
		return 0
	}
	return p.predictedRefusal
}

// MarkAcked records that the write is being acknowledged to its caller. It returns false if raft
// has refused the write in the meantime.
func (p *PendingWrite) MarkAcked() bool {
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	p.acked, p.outbox.visibleWritesCache = !p.status.IsRejected(), nil
	return p.acked
}

// AcceptOutcome reports whether status is the final outcome of the write, and records it if so. A
// rejection is not final if the caller was told that the write succeeded after it had been proposed
// without the EarlyAck flag. Such a write is proposed again with the flag, and is then stored as a
// conflict copy.
func (p *PendingWrite) AcceptOutcome(status catalog.Status) bool {
	level := p.outbox.space.FormatLevel()
	p.outbox.mu.Lock()
	defer p.outbox.mu.Unlock()
	if w := p.atFormatLevel(level); status.IsRejected() && w.MustSucceed() {
		return false
	}
	p.status = status
	return true
}

// prepareForJournal returns the writes in the form in which the journal stores them. It also
// records which of them are predicted to be refused.
func (o *Outbox) prepareForJournal(unjournaled []*PendingWrite) []catalog.Write {
	ws := make([]catalog.Write, len(unjournaled))
	for i, p := range unjournaled {
		ws[i] = p.Write
	}
	level, predicted := o.space.FormatLevel(), o.space.PredictStatuses(ws)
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
