package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/catalog"
	"redhen/raftnode/chunk"
	"redhen/raftnode/disk"
	"redhen/raftnode/entry"
	"redhen/raftnode/kv"
	"redhen/raftnode/manifest"
)

// Two sides of a circle may each go on without the other. When one of them is to go on
// for both, the boxes of the other give way: they take the winner's records of the
// circle, put their own states aside as a branch, and bring what only the branch has
// as writes that wait in the journals. A branch is kept until the winner has all of it.

// ErrAnew ends Run when the box must be started again: what it has to do next, it does
// before anything else moves.
var ErrAnew = errors.New("the box begins anew")

// way is the note that this box gives way. It stands from before anything was moved
// until everything is.
type way struct {
	Old ident.ReplicaID `cbor:"1,keyasint"` // of the circle's shard, on the branch
	New ident.ReplicaID `cbor:"2,keyasint"` // at those who go on
}

const maxWay = 1 << 10 // bytes

// GiveWay has this box leave its branch of the circle for the one of others, who have
// admitted it under a number in the circle's shard. When it returns, Run ends with
// ErrAnew, and the next start goes on from there. Before that, nothing is changed.
func (n *Node) GiveWay(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	old := n.replica(ident.CircleShard)
	if old == nil {
		return ErrNoCircle
	}
	if old.failure() != nil {
		return fmt.Errorf("give way: %w", old.failure())
	}
	if err := n.fetchTheirs(ctx, id, boxes); err != nil {
		return fmt.Errorf("give way: %w", err)
	}
	if err := onefile.Keep(n.folder.Path(statedir.Way), wire.MustMarshal(way{Old: old.ID, New: id})); err != nil {
		return fmt.Errorf("give way: %w", err)
	}
	n.log.Info("gives way", "replica", id)
	n.mail.put(func() { n.stopWith(ErrAnew) })
	return nil
}

// resumeWay gives way, or goes on with it, before anything is opened.
func (n *Node) resumeWay() error {
	w, ok := n.wayToGo()
	if !ok {
		return disk.InOrder([]func() error{n.turnBack, func() error { return onefile.Drop(n.folder.Path(statedir.Way)) }, n.dropTheirs})
	}
	steps, err := n.waySteps(w)
	if err == nil {
		err = disk.InOrder(steps)
	}
	if err != nil {
		return fmt.Errorf("give way: %w", err)
	}
	return nil
}

// waySteps can be done again after any of them.
func (n *Node) waySteps(w way) (steps []func() error, err error) {
	states, err := n.folder.Find(statedir.DotDB)
	if err != nil {
		return nil, err
	}
	for _, s := range states {
		if s.Shard != ident.CircleShard {
			steps = append(steps, n.asideSteps(s)...)
		}
	}
	if old := n.folder.Replica(ident.CircleShard, w.Old); disk.Exists(old.Path) {
		steps = append(steps, n.asideSteps(old)...)
	}
	return append(steps,
		func() error { return n.takeTheirs(w.New) },
		func() error { return onefile.Drop(n.folder.Path(statedir.Way)) },
		n.dropTheirs), nil
}

// asideSteps make a state, with all that its log has, a branch. What only it has goes
// into the journal first, so that readers here see it from the start.
func (n *Node) asideSteps(r *disk.Replica) []func() error {
	return []func() error{
		func() error { return n.finishState(r) },
		func() error { return n.folder.ForgetLog(r.Shard) },
		func() error {
			for _, p := range []string{n.folder.ShardPath(r.Shard, statedir.DotUsed), n.folder.ShardPath(r.Shard, statedir.DotEra), r.Path + statedir.DotLost, r.Path + statedir.DotReset, r.Path + statedir.DotSecond} {
				if err := onefile.Drop(p); err != nil {
					return err
				}
			}
			return nil
		},
		func() error {
			n.log.Info("branch put aside", "shard", r.Shard, "replica", r.ID)
			if disk.Exists(r.BranchPath()) && neverBegan(r.Path) { // the box turned back, and the branch has all
				return onefile.Remove(r.Path)
			}
			return onefile.Rename(r.Path, r.BranchPath())
		},
	}
}

// neverBegan reports whether a state is whole and has no entry.
func neverBegan(path string) bool {
	state, err := kv.Open(path)
	if err != nil {
		return false
	}
	index, _ := state.Applied()
	return state.Close() == nil && index == 0
}

// finishState brings a state to the end of its log. One that is damaged stays as it is, and openBranch tells of it:
// the box must start all the same.
func (n *Node) finishState(r *disk.Replica) error {
	err := loadLast(r)
	if errors.Is(err, kv.ErrDamaged) {
		n.log.Error("state file damaged", "shard", r.Shard, "err", err)
		return n.journalLog(r)
	}
	if err != nil {
		return err
	}
	if r.LogGoesOn() {
		err = r.ApplyTail()
	}
	err = errors.Join(err, r.State.Flush())
	if err == nil && r.Shard != ident.CircleShard {
		err = n.journalBranch(r)
	}
	return errors.Join(err, r.State.Close())
}

// loadLast opens the state file; that which was kept aside as damaged, while none has come from another house.
func loadLast(r *disk.Replica) error {
	aside := r.Damaged()
	if err := r.Load(); err != nil || r.Applied() > 0 || len(aside) == 0 {
		return err
	}
	if err := errors.Join(r.State.Close(), onefile.Rename(aside[0], r.Path)); err != nil {
		return err
	}
	return r.Load()
}

// journalBranch keeps as writes what a state has and the one that was fetched has not.
func (n *Node) journalBranch(r *disk.Replica) error {
	path := n.folder.ShardPath(r.Shard, statedir.DotTheirs)
	if !disk.Exists(path) {
		return nil
	}
	theirs, err := kv.Open(path)
	if err != nil {
		return err
	}
	defer theirs.Close()
	hand := n.hand(r.ID, n.namesOnDisk())
	out := n.Space(r.Shard).out
	known := out.IDs()
	for {
		ws, err := n.differences(r.State, theirs, hand, known)
		if err != nil || len(ws) == 0 {
			return err
		}
		if _, err := out.Import(ws); err != nil {
			n.log.Warn("to be compared later", "shard", r.Shard, "err", err)
			return nil
		}
		for _, w := range ws {
			known[w.ID] = true
		}
	}
}

// journalLog keeps as writes what the log has of a state that is damaged: all since the sides parted, unless it was cut.
func (n *Node) journalLog(r *disk.Replica) error {
	if r.Shard == ident.CircleShard {
		return nil
	}
	out := n.Space(r.Shard).out
	known := out.IDs()
	ws, err := n.logged(r)
	ws = slices.DeleteFunc(ws, func(w catalog.Write) bool { return known[w.ID] })
	for part := range slices.Chunk(ws, branchWrites) {
		_, failed := out.Import(part)
		err = errors.Join(err, failed)
	}
	return err
}

// logged returns the writes that the log has, each behind the one before it. What has no bytes here any more was removed since.
func (n *Node) logged(r *disk.Replica) (ws []catalog.Write, err error) {
	first, err := r.Log.FirstIndex()
	if err != nil {
		return nil, err
	}
	known := map[catalog.WriteID]bool{}
	err = r.Entries(first, func(e *pb.Entry) error {
		for _, w := range entry.Detached(e) {
			if known[w.ID] || !n.hasBytes(w.Op.Content) {
				continue
			}
			if known[w.ID] = true; len(ws) > 0 {
				w.After = []catalog.WriteID{ws[len(ws)-1].ID}
			}
			ws = append(ws, w)
		}
		return nil
	})
	return ws, err
}

// hasBytes reports whether a content is here.
func (n *Node) hasBytes(c *manifest.Content) bool {
	var hs []chunk.Hash
	err := n.walk(n.life, c, func(h chunk.Hash) { hs = append(hs, h) })
	return err == nil && n.hasAll(hs)
}

// takeTheirs puts the fetched records of the circle in place, as a replica that has
// promised nothing yet.
func (n *Node) takeTheirs(id ident.ReplicaID) error {
	fresh := n.folder.Replica(ident.CircleShard, id)
	if disk.Exists(fresh.Path) { // up to the note, all was done
		return nil
	}
	return fresh.Adopt(n.folder.ShardPath(ident.CircleShard, statedir.DotTheirs))
}
