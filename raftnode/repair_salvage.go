package raftnode

import (
	"fmt"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// A log that was damaged is set aside, and a part of it can be read. Where one box voted alone, what can be
// read was decided: it is applied up to the first entry that is missing. Writes of which nobody else may know
// are offered again, as if they came from the journal.

// salvageLog makes use of what can be read of the log, once in the life of a replica.
func (h *replicaRepairer) salvageLog(rep *replica) error {
	if rep.logSalvaged || h.cfg.SalvageLog == nil {
		return nil
	}
	rest, err := h.applySalvagedEntries(rep)
	if err == nil {
		err = h.recovery.JournalWrites(rep.Shard, rest)
	}
	if err != nil {
		return fmt.Errorf("salvage: %w", err)
	}
	rep.logSalvaged = true
	return nil
}

// applySalvagedEntries applies the entries that can be read and follow the state, as long as this replica
// decided alone, and returns the writes behind the first gap.
func (h *replicaRepairer) applySalvagedEntries(rep *replica) (rest []catalog.Write, err error) {
	all, err := h.cfg.SalvageLog()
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
			rest = append(rest, entry.ExtractStandaloneWrites(e)...)
		}
	}
	return rest, rep.State.Flush()
}
