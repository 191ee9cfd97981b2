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

// So much of a branch is brought at once.
const (
	maxBranchBatchWrites = 1024
	maxBranchBatchBytes  = 8 << 20 // of small files in them
)

// PrepareBranch brings a state that is to be a branch to the end of its log, and puts into the journal what its peer copy lacks.
func (b Recoverer) PrepareBranch(rep *replicadir.Replica, branch ident.ReplicaID) error {
	err := b.JournalOwnWrites(rep.Shard)
	if err == nil && rep.LogContinuesState() {
		err = rep.ApplyLogTail()
	}
	if err = errors.Join(err, rep.State.Flush()); err != nil || rep.Shard == ident.CircleShard {
		return err
	}
	return b.journalDifferences(rep, b.newImporter(branch, b.Circle.ViewCircleState))
}

// journalDifferences puts into the journal all that the state of a replica has and its peer copy has not.
func (b Recoverer) journalDifferences(r *replicadir.Replica, importer catalog.BranchMergeConfig) error {
	known := b.Outbox(r.Shard).PendingIDs() // and what is brought now: it may be decided before all is compared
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

// MergeBranchBatch keeps the next part of what a branch has and another state has not. It is done when that has decided all.
func (b Recoverer) MergeBranchBatch(shard ident.ShardID, id ident.ReplicaID, branch, theirs *kv.Store) (done bool, _ error) {
	importer := b.newImporter(id, b.Circle.ViewCircleState)
	ws, err := diffStates(branch, theirs, importer, b.Outbox(shard).PendingIDs())
	if err != nil {
		return false, err
	}
	if len(ws) > 0 {
		return false, b.JournalWrites(shard, ws)
	}
	ws, err = diffStates(branch, theirs, importer, nil) // what was brought and is not decided still differs
	return err == nil && len(ws) == 0, err
}

// diffStates returns the first writes that one state has and the other has not, but for those that are known.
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
			catalog.BranchWrites(catalog.View{Reader: m}, catalog.View{Reader: t}, importer, collect)
			return nil
		})
	})
	return ws, err
}

// newImporter is this box as it brings a branch home, with the names of houses from a directory. The
// branch's number serves as an incarnation: no running box draws so small a one.
func (b Recoverer) newImporter(branch ident.ReplicaID, view func(func(circlestate.View) error) error) catalog.BranchMergeConfig {
	names := map[ident.BoxID]string{}
	_ = view(func(v circlestate.View) error { // names are for people: without any it goes on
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
