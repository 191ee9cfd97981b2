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

// These constants limit the size of one batch of writes when the changes in a diverged replica
// state (a branch) are merged back into the space.
const (
	maxBranchBatchWrites = 1024
	maxBranchBatchBytes  = 8 << 20 // total size of the inline file contents
)

// maxPendingObjectWrites limits the memory that the merge of a bucket needs while nothing commits.
const maxPendingObjectWrites = 8 * maxBranchBatchWrites

// PrepareBranch prepares a replica's diverged state to be set aside as a branch, a file whose
// changes are merged back later. It applies the rest of the raft log. It then compares the state
// with a copy of the space that was fetched from a peer, and saves the changes that the copy lacks
// to the journal of pending writes, to be proposed again. The branch argument is the replica ID
// that identifies the branch.
func (b Recoverer) PrepareBranch(rep *replicadir.Replica, branch ident.ReplicaID) error {
	err := b.JournalOwnWrites(rep.Shard)
	if err == nil && rep.LogContinuesState() {
		err = rep.ApplyLogTail()
	}
	if err = errors.Join(err, rep.StateStore.Flush()); err != nil || rep.Shard == ident.CircleShard {
		return err
	}
	return b.journalChangesMissingAtPeer(rep, b.newBranchMergeConfig(rep.Shard, branch, b.CircleInfo.ViewCircleState))
}

// journalChangesMissingAtPeer compares replica r with the copy of the space's state that was
// fetched from a peer. It saves all changes that r has and that copy lacks to the journal of
// pending writes, to be proposed again. importer configures how the changes are turned into writes.
// Of the objects of a bucket, which may not fit into memory, it saves only the first batch.
func (b Recoverer) journalChangesMissingAtPeer(r *replicadir.Replica, importer catalog.BranchMergeConfig) error {
	known := b.OutboxForSpace(r.Shard).PendingIDs() // the IDs of queued writes, which are skipped; copied because a write may commit and leave the outbox during the comparison
	return b.WithPeerState(r.Shard, func(theirs *kv.Store) error {
		for {
			ws, err := nextMissingWritesBatch(r.StateStore, theirs, importer, known)
			if err != nil || len(ws) == 0 {
				return err
			}
			if err := b.JournalWrites(r.Shard, ws); err != nil || ws[len(ws)-1].Op.Kind == catalog.Objects { // the objects come last
				return err
			}
			for _, w := range ws {
				known[w.ID] = true
			}
		}
	})
}

// MergeBranchBatch performs one step of merging a diverged replica state (branch) back into the
// current state of the space (theirs). It takes the next batch of changes that branch has and
// theirs lacks, and saves them to the journal of pending writes, to be proposed to raft. id is the
// branch's replica ID. The result is true once all of the branch's changes are committed in theirs.
func (b Recoverer) MergeBranchBatch(shard ident.ShardID, id ident.ReplicaID, branch, theirs *kv.Store) (done bool, _ error) {
	importer := b.newBranchMergeConfig(shard, id, b.CircleInfo.ViewCircleState)
	pending := b.OutboxForSpace(shard).PendingIDs()
	ws, err := nextMissingWritesBatch(branch, theirs, importer, pending)
	if err != nil || len(ws) > 0 && ws[0].Op.Kind == catalog.Objects && len(pending) >= maxPendingObjectWrites {
		return false, err
	}
	if len(ws) > 0 {
		return false, b.JournalWrites(shard, ws)
	}
	ws, err = nextMissingWritesBatch(branch, theirs, importer, nil) // compare again without skipping queued writes, because the merge ends only once they are committed
	return err == nil && len(ws) == 0, err
}

// nextMissingWritesBatch compares two states of a space, and returns the first batch of writes that would add
// to theirs the changes that only mine has. It skips the writes in known. importer configures how
// the changes are turned into writes.
func nextMissingWritesBatch(mine, theirs *kv.Store, importer catalog.BranchMergeConfig, known map[catalog.WriteID]bool) (ws []catalog.Write, err error) {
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

// newBranchMergeConfig returns the configuration with which this box merges a diverged replica
// state (a branch) back. The names of houses come from the circle state that view provides. The IDs
// of the generated writes use the branch's replica ID as their Incarnation field. They cannot
// collide with the IDs of ordinary writes, whose Incarnation is never that small.
func (b Recoverer) newBranchMergeConfig(shard ident.ShardID, branch ident.ReplicaID, view func(func(circlestate.View) error) error) catalog.BranchMergeConfig {
	names := map[ident.BoxID]string{}
	isProtected := true
	_ = view(func(v circlestate.View) error { // the names are only for display, so continue without them
		s, known := v.Space(shard)
		isProtected = !known || s.IsProtectedBucket()
		r := v.Roster()
		for _, box := range r.AllBoxes() {
			h, _ := r.House(box.House)
			names[box.ID] = h.Name
		}
		return nil
	})
	return catalog.BranchMergeConfig{Box: b.Box, Incarnation: uint64(branch), Now: b.Now().UnixMilli(), IsProtectedBucket: isProtected, HouseNameOf: func(box ident.BoxID) string {
		return cmp.Or(names[box], names[b.Box])
	}}
}
