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
	branchWrites = 1024
	branchBytes  = 8 << 20 // of small files in them
)

// Finish brings a state that is to be a branch to the end of its log, and puts into the journal what its peer copy lacks.
func (b Box) Finish(rep *replicadir.Replica, branch ident.ReplicaID) error {
	err := b.KeepOwn(rep.Shard)
	if err == nil && rep.LogGoesOn() {
		err = rep.ApplyTail()
	}
	if err = errors.Join(err, rep.State.Flush()); err != nil || rep.Shard == ident.CircleShard {
		return err
	}
	return b.keepDifferences(rep, b.importer(branch, b.Circle.Directory))
}

// keepDifferences puts into the journal all that the state of a replica has and its peer copy has not.
func (b Box) keepDifferences(r *replicadir.Replica, by catalog.Importer) error {
	known := b.Outbox(r.Shard).IDs() // and what is brought now: it may be decided before all is compared
	return b.WithPeerCopy(r.Shard, func(theirs *kv.Store) error {
		for {
			ws, err := differences(r.State, theirs, by, known)
			if err != nil || len(ws) == 0 {
				return err
			}
			if err := b.Keep(r.Shard, ws); err != nil {
				return err
			}
			for _, w := range ws {
				known[w.ID] = true
			}
		}
	})
}

// Compare keeps the next part of what a branch has and another state has not. It is done when that has decided all.
func (b Box) Compare(shard ident.ShardID, id ident.ReplicaID, branch, theirs *kv.Store) (done bool, _ error) {
	by := b.importer(id, b.Circle.Directory)
	ws, err := differences(branch, theirs, by, b.Outbox(shard).IDs())
	if err != nil {
		return false, err
	}
	if len(ws) > 0 {
		return false, b.Keep(shard, ws)
	}
	ws, err = differences(branch, theirs, by, nil) // what was brought and is not decided still differs
	return err == nil && len(ws) == 0, err
}

// differences returns the first writes that one state has and the other has not, but for those that are known.
func differences(mine, theirs *kv.Store, by catalog.Importer, known map[catalog.WriteID]bool) (ws []catalog.Write, err error) {
	size := 0
	take := func(w catalog.Write) bool {
		if !known[w.ID] {
			ws = append(ws, w)
			if c := w.Op.Content; c != nil {
				size += len(c.Inline)
			}
		}
		return len(ws) < branchWrites && size < branchBytes
	}
	err = mine.View(func(m kv.Reader) error {
		return theirs.View(func(t kv.Reader) error {
			catalog.Branch(catalog.View{Reader: m}, catalog.View{Reader: t}, by, take)
			return nil
		})
	})
	return ws, err
}

// importer is this box as it brings a branch home, with the names of houses from a directory. The
// branch's number serves as an incarnation: no running box draws so small a one.
func (b Box) importer(branch ident.ReplicaID, view func(func(circlestate.View) error) error) catalog.Importer {
	names := map[ident.BoxID]string{}
	_ = view(func(v circlestate.View) error { // names are for people: without any it goes on
		r := v.Roster()
		for _, box := range r.Boxes() {
			h, _ := r.House(box.House)
			names[box.ID] = h.Name
		}
		return nil
	})
	return catalog.Importer{Box: b.Box, Inc: uint64(branch), Now: b.Now().UnixMilli(), House: func(box ident.BoxID) string {
		return cmp.Or(names[box], names[b.Box])
	}}
}
