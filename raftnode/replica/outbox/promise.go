package outbox

import (
	"cmp"

	"redhen/raftnode/fsm/catalog"
)

// A write that is answered before it is decided is promised: what it makes stays in sight, whatever
// the log puts in front of it. While the box runs it knows whom it answered. The journal is written before
// the answer, and so says it of every write that would get a yes.

// At returns the write in the format of a level, with its promise. While the space is apart, a move or a removal
// counts as promised at once: its yes is about to be given, and no second offer mends what the first has done.
func (p *Write) At(level uint64, apart bool) catalog.Write {
	p.o.mu.Lock()
	defer p.o.mu.Unlock()
	w := p.at(level)
	if k := w.Op.Kind; apart && !p.insists && (k == catalog.Move || k == catalog.Remove) {
		w.Promised = true
	}
	return w.For(level)
}

// at is called with Outbox.mu held.
func (p *Write) at(level uint64) catalog.Write {
	w := p.Write
	// mutant: forget what was promised
	w.Promised = p.promised
	return w.For(level)
}

// Refusal returns what the write must be answered with because the journal has not promised it; else zero.
func (p *Write) Refusal() catalog.Status {
	p.o.mu.Lock()
	defer p.o.mu.Unlock()
	if p.status != 0 {
		return 0
	}
	return p.refusal
}

// Promise notes that the write is answered with yes. It is false when raft has refused it meanwhile.
func (p *Write) Promise() bool {
	p.o.mu.Lock()
	defer p.o.mu.Unlock()
	p.promised, p.o.visible = !p.status.Refused(), nil
	return p.promised
}

// Decide reports whether an outcome is the last word on the write, and then notes it. A refusal is not, for one that
// was promised while it stood in a log already: offered again with its promise, it is put beside its rival.
func (p *Write) Decide(status catalog.Status) bool {
	level := p.o.space.Level()
	p.o.mu.Lock()
	defer p.o.mu.Unlock()
	if w := p.at(level); status.Refused() && w.Binding() {
		return false
	}
	p.status = status
	return true
}

// forJournal returns writes as the journal keeps them.
func (o *Outbox) forJournal(fresh []*Write) []catalog.Write {
	ws := make([]catalog.Write, len(fresh))
	for i, p := range fresh {
		ws[i] = p.Write
	}
	level, foreseen := o.space.Level(), o.space.Foresee(ws)
	o.mu.Lock()
	defer o.mu.Unlock()
	for i, p := range fresh {
		p.refusal = cmp.Or(p.status, foreseen[i])
		if p.promised || !p.refusal.Refused() {
			p.refusal = 0
		}
		ws[i].Promised = p.promised || p.refusal == 0 && !p.insists
		ws[i] = ws[i].For(level)
	}
	return ws
}
