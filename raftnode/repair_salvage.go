package raftnode

import (
	"fmt"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// A corrupt Raft log is quarantined, and part of it may still be readable. If this box was the only
// voter, the readable entries were committed, so they are applied up to the first gap. The
// remaining writes, which no other box may know about, are added to the journal of pending writes
// and proposed again.

// salvageRaftLog recovers the readable entries of the corrupt log. It does so once in the lifetime of a
// replica.
func (h *replicaRepairer) salvageRaftLog(rep *replica) error {
	if rep.logSalvaged || h.core.cfg.SalvageRaftLog == nil {
		return nil
	}
	rest, err := h.applySalvagedEntries(rep)
	if err == nil {
		err = h.core.recoverer.JournalWrites(rep.Shard, rest)
	}
	if err != nil {
		return fmt.Errorf("salvage: %w", err)
	}
	rep.logSalvaged = true
	return nil
}

// applySalvagedEntries applies the readable entries of a corrupt Raft log that follow the replica's
// applied index, up to the first gap and for as long as this replica was the only voter. It returns
// the writes of the entries that it did not apply.
func (h *replicaRepairer) applySalvagedEntries(rep *replica) (rest []catalog.Write, err error) {
	all, err := h.core.cfg.SalvageRaftLog()
	if err != nil {
		return nil, err
	}
	for _, e := range all[rep.Shard] {
		switch applied := rep.AppliedIndex(); {
		case e.GetIndex() <= applied:
		case e.GetIndex() == applied+1 && rep.IsSoleVoter():
			if _, err := rep.applyEntry(e); err != nil {
				return nil, err
			}
		default:
			for _, w := range entry.ExtractStandaloneWrites(e) {
				if w, ok := w.ForRecovery(catalog.RecoverIfFree); ok {
					rest = append(rest, w)
				}
			}
		}
	}
	return rest, rep.StateStore.Flush()
}
