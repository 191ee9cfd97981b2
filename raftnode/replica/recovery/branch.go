package recovery

import (
	"cmp"
	"errors"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/kv"
)

// These constants limit how much of a branch is merged back in one batch.
const (
	maxBranchBatchWrites = 1024
	maxBranchBatchBytes  = 8 << 20 // total size of the inline file contents
)

// PrepareBranch prepares a replica's state to become a branch. It applies the rest of the raft log,
// and saves to the journal all changes that are missing from the peer's state.
func (b Recoverer) PrepareBranch(rep *replicadir.Replica, branch ident.ReplicaID) error {
	err := b.JournalOwnWrites(rep.Shard)
	if err == nil && rep.LogContinuesState() {
		err = rep.ApplyLogTail()
	}
	if err = errors.Join(err, rep.State.Flush()); err != nil || rep.Shard == ident.CircleShard {
		return err
	}
	return b.journalChangesMissingAtPeer(rep, b.newBranchMergeConfig(branch, b.Circle.ViewCircleState))
}

// journalChangesMissingAtPeer saves to the journal all changes that the replica's state has and the peer's
// state lacks.
func (b Recoverer) journalChangesMissingAtPeer(r *replicadir.Replica, importer catalog.BranchMergeConfig) error {
	known := b.Outbox(r.Shard).PendingIDs() // also collects new writes, which may commit before the comparison ends
	return b.WithPeerState(r.Shard, func(theirs *kv.Store) error {
		for {
			ws, err := diffStates(r.State, theirs, importer, known)
			if err != nil || len(ws) == 0 {
				return err
			}
			if err := b.JournalWrites(r.Shard, ws); err != nil {
				return err
			}
			for _, w := range ws {
				known[w.ID] = true
			}
		}
	})
}

// MergeBranchBatch saves to the journal the next batch of changes that a branch has and that the
// state in the argument theirs lacks. It reports done once that state has committed all of the
// branch's changes.
func (b Recoverer) MergeBranchBatch(shard ident.ShardID, id ident.ReplicaID, branch, theirs *kv.Store) (done bool, _ error) {
	importer := b.newBranchMergeConfig(id, b.Circle.ViewCircleState)
	ws, err := diffStates(branch, theirs, importer, b.Outbox(shard).PendingIDs())
	if err != nil {
		return false, err
	}
	if len(ws) > 0 {
		return false, b.JournalWrites(shard, ws)
	}
	ws, err = diffStates(branch, theirs, importer, nil) // queued but uncommitted writes still count as differences
	return err == nil && len(ws) == 0, err
}

// diffStates returns the first batch of writes that are in the first state (mine) and missing from
// the second (theirs). It skips the writes in known.
func diffStates(mine, theirs *kv.Store, importer catalog.BranchMergeConfig, known map[catalog.WriteID]bool) (ws []catalog.Write, err error) {
	size := 0
	collect := func(w catalog.Write) bool {
		if !known[w.ID] {
			ws = append(ws, w)
			if c := w.Op.Content; c != nil {
				size += len(c.Inline)
			}
		}
		return len(ws) < maxBranchBatchWrites && size < maxBranchBatchBytes
	}
	err = mine.View(func(m kv.Reader) error {
		return theirs.View(func(t kv.Reader) error {
			catalog.BranchMergeWrites(catalog.View{Reader: m}, catalog.View{Reader: t}, importer, collect)
			return nil
		})
	})
	return ws, err
}

// newBranchMergeConfig returns the configuration with which this box merges a branch back. The
// names of houses come from the circle state that view provides. The branch's replica ID serves as
// the incarnation in new write IDs. A running box never picks such a small incarnation.
func (b Recoverer) newBranchMergeConfig(branch ident.ReplicaID, view func(func(circlestate.View) error) error) catalog.BranchMergeConfig {
	names := map[ident.BoxID]string{}
	_ = view(func(v circlestate.View) error { // the names are only for display, so continue without them
		r := v.Roster()
		for _, box := range r.Boxes() {
			h, _ := r.House(box.House)
			names[box.ID] = h.Name
		}
		return nil
	})
	return catalog.BranchMergeConfig{Box: b.Box, Incarnation: uint64(branch), Now: b.Now().UnixMilli(), HouseName: func(box ident.BoxID) string {
		return cmp.Or(names[box], names[b.Box])
	}}
}
