package outbox

import (
	"errors"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/replica/journal"
)

// appendToJournal is called with keeping held.
func (o *Outbox) appendToJournal(ws []catalog.Write) error {
	if err := o.openJournal(); err != nil {
		return err
	}
	return o.journal.Append(ws...)
}

// openJournal opens the journal, creating it; what it has waits again. It is called with keeping held.
func (o *Outbox) openJournal() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return ErrClosed
	}
	if o.journal != nil {
		return nil
	}
	j, err := journal.Open(o.cfg.FS, o.cfg.JournalPaths(o.space.ID), o.cfg.Logger)
	if err != nil {
		return err
	}
	o.journal, o.visibleCache = j, nil
	for _, w := range j.Pending() {
		w.DedupFloor = 0 // it was true where the write was accepted: perhaps on a branch
		o.enqueue(w, true)
	}
	return nil
}

// resolveInJournal has the journal forget a write. Where it cannot, that is offered again at the next start, which its ID makes
// harmless. It is called with mu held.
func (o *Outbox) resolveInJournal(p *PendingWrite) {
	if o.journal == nil {
		return
	}
	if err := o.journal.Resolve(p.ID); err != nil {
		o.cfg.Logger.Warn("journal", "shard", o.space.ID, "err", err)
	}
}

// Sync makes sure that no power cut brings a write back that has left the outbox.
func (o *Outbox) Sync() error {
	o.mu.Lock()
	j := o.journal
	o.mu.Unlock()
	if j == nil {
		return nil
	}
	return j.Sync()
}

// Close puts what waits into the journal, so that a planned stop loses nothing that was on its way, and accepts no more.
func (o *Outbox) Close() error {
	err := o.persistUpTo(nil, false)
	return errors.Join(err, o.closeJournal(func() error {
		o.closed = true
		return nil
	}))
}

// RemoveJournal removes a journal in which nothing waits.
func (o *Outbox) RemoveJournal() error {
	return o.closeJournal(func() error { return o.cfg.JournalPaths(o.space.ID).Remove(o.cfg.FS) })
}

// closeJournal closes the journal, and calls then with both locks held.
func (o *Outbox) closeJournal(then func() error) (err error) {
	o.journalMu.Lock()
	defer o.journalMu.Unlock()
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.journal != nil {
		err = o.journal.Close()
	}
	o.journal = nil
	return errors.Join(err, then())
}
