package outbox

import (
	"errors"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/replica/journal"
)

// appendToJournal appends writes to the journal, opening the journal if necessary. The caller must
// hold journalMu.
func (o *Outbox) appendToJournal(ws []catalog.Write) error {
	if err := o.openJournal(); err != nil {
		return err
	}
	return o.journal.Append(ws...)
}

// openJournal opens or creates the journal, unless it is already open, and queues the writes that
// it contains. The caller must hold journalMu.
func (o *Outbox) openJournal() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return ErrClosed
	}
	if o.journal != nil {
		return nil
	}
	j, err := journal.Open(o.cfg.FS, o.cfg.JournalPaths(o.spaceInfo.ID), o.cfg.Logger)
	if err != nil {
		return err
	}
	o.journal, o.visibleWritesCache = j, nil
	for _, w := range j.UnresolvedWrites() {
		w.DedupFloor = 0 // DedupFloor claims that earlier writes are committed, which may be true only in a state that has since diverged
		// The journal does not record which writes were backlogged. Small files are quick to send.
		if p := o.enqueue(w, true); p.hasChunks() || p.Op.Content == nil || len(o.writes) > maxActiveWrites/4 {
			o.tryDefer(p)
		}
	}
	return nil
}

// resolveInJournal removes a write that raft has decided from the on-disk journal. If that fails,
// the write is proposed again at the next start, which is harmless because writes are deduplicated
// by ID. The caller must hold mu.
func (o *Outbox) resolveInJournal(p *PendingWrite) {
	if o.journal == nil {
		return
	}
	if err := o.journal.Resolve(p.ID); err != nil {
		o.cfg.Logger.Warn("cannot resolve write in journal", "shard", o.spaceInfo.ID, "err", err)
	}
}

// Sync makes the removal of finished writes from the on-disk journal durable, so that they are not
// queued again after a power cut.
func (o *Outbox) Sync() error {
	o.mu.Lock()
	j := o.journal
	o.mu.Unlock()
	if j == nil {
		return nil
	}
	return j.Sync()
}

// Close saves the pending writes to the journal, so that a graceful shutdown loses no write that
// was in flight. The outbox accepts no more writes afterwards.
func (o *Outbox) Close() error {
	err := o.persistUpTo(nil, false, false)
	return errors.Join(err, o.closeJournal(func() error {
		o.closed = true
		return nil
	}))
}

// RemoveJournal deletes the journal files. The journal must contain no pending writes.
func (o *Outbox) RemoveJournal() error {
	return o.closeJournal(func() error { return o.cfg.JournalPaths(o.spaceInfo.ID).Remove(o.cfg.FS) })
}

// closeJournal closes the journal. It then calls the callback then, with journalMu and mu still
// held.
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
