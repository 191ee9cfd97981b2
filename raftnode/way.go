package raftnode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/catalog"
	"redhen/raftnode/chunk"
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

func (n *Node) wayPath() string { return filepath.Join(n.cfg.Dir, statedir.Shards, statedir.Way) }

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
	if err := onefile.Keep(n.wayPath(), wire.MustMarshal(way{Old: old.id, New: id})); err != nil {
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
		return inOrder([]func() error{n.turnBack, func() error { return onefile.Drop(n.wayPath()) }, n.dropTheirs})
	}
	steps, err := n.waySteps(w)
	if err == nil {
		err = inOrder(steps)
	}
	if err != nil {
		return fmt.Errorf("give way: %w", err)
	}
	return nil
}

// waySteps can be done again after any of them.
func (n *Node) waySteps(w way) (steps []func() error, err error) {
	states, err := n.stateFiles()
	if err != nil {
		return nil, err
	}
	for _, s := range states {
		if s.shard != ident.CircleShard {
			steps = append(steps, n.asideSteps(s)...)
		}
	}
	if old := (stateFile{ident.CircleShard, w.Old}); fileThere(n.statePath(old.shard, old.id)) {
		steps = append(steps, n.asideSteps(old)...)
	}
	return append(steps,
		func() error { return n.takeTheirs(w.New) },
		func() error { return onefile.Drop(n.wayPath()) },
		n.dropTheirs), nil
}

type stateFile struct {
	shard ident.ShardID
	id    ident.ReplicaID
}

func (n *Node) stateFiles() (list []stateFile, err error) {
	files, err := os.ReadDir(filepath.Join(n.cfg.Dir, statedir.Shards))
	for _, f := range files {
		if shard, id, ok := parseStateName(f.Name()); ok {
			list = append(list, stateFile{shard, id})
		}
	}
	return list, err
}

func fileThere(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// asideSteps make a state, with all that its log has, a branch. What only it has goes
// into the journal first, so that readers here see it from the start.
func (n *Node) asideSteps(f stateFile) []func() error {
	r := &replica{n: n, shard: f.shard, id: f.id, work: newMail(), change: make(chan struct{}), path: n.statePath(f.shard, f.id)}
	r.debt = newDebt(r)
	return []func() error{
		func() error { return n.finishState(r) },
		func() error { return n.forgetLog(f.shard) },
		func() error {
			for _, p := range []string{n.numberPath(f.shard), n.eraPath(f.shard), r.lostPath(), r.resetPath(), r.secondPath()} {
				if err := onefile.Drop(p); err != nil {
					return err
				}
			}
			return nil
		},
		func() error {
			n.log.Info("branch put aside", "shard", f.shard, "replica", f.id)
			if fileThere(branchPath(r)) && neverBegan(r.path) { // the box turned back, and the branch has all
				return onefile.Remove(r.path)
			}
			return onefile.Rename(r.path, branchPath(r))
		},
	}
}

// neverBegan reports whether a state is whole and has no entry.
func neverBegan(path string) bool {
	state, err := kv.Open(path)
	if err != nil {
		return false
	}
	empty := appliedIndex(state) == 0
	return state.Close() == nil && empty
}

// finishState brings a state to the end of its log. One that is damaged stays as it is, and openBranch tells of it:
// the box must start all the same.
func (n *Node) finishState(r *replica) error {
	r.log = n.cfg.Log.Shard(r.shard)
	err := r.openLast()
	if errors.Is(err, kv.ErrDamaged) {
		n.log.Error("state file damaged", "shard", r.shard, "err", err)
		return n.journalLog(r)
	}
	if err != nil {
		return err
	}
	err = r.loadMembers()
	if err == nil && r.logGoesOn() {
		err = r.applyTail()
	}
	err = errors.Join(err, r.state.Flush())
	if err == nil && r.shard != ident.CircleShard {
		err = n.journalBranch(r)
	}
	return errors.Join(err, r.state.Close())
}

// openLast opens the state file; that which was kept aside as damaged, while none has come from another house.
func (r *replica) openLast() (err error) {
	if r.state, err = kv.Open(r.path); err != nil || appliedIndex(r.state) > 0 {
		return err
	}
	aside, err := statedir.Glob(r.path + statedir.DotDamaged + "*")
	if err != nil || len(aside) == 0 {
		return err
	}
	if err := errors.Join(r.state.Close(), onefile.Rename(aside[len(aside)-1], r.path)); err != nil {
		return err
	}
	r.state, err = kv.Open(r.path)
	return err
}

// journalBranch keeps as writes what a state has and the one that was fetched has not.
func (n *Node) journalBranch(r *replica) error {
	path := n.theirsPath(r.shard)
	if !fileThere(path) {
		return nil
	}
	theirs, err := kv.Open(path)
	if err != nil {
		return err
	}
	defer theirs.Close()
	hand := n.hand(r.id, n.namesOnDisk())
	s, known := n.journalAtStart(r.shard)
	if s == nil {
		return nil
	}
	for {
		ws, err := n.differences(r.state, theirs, hand, known)
		if err != nil || len(ws) == 0 {
			return err
		}
		if err := s.journal.Append(ws...); err != nil {
			return err
		}
		for _, w := range ws {
			known[w.ID] = true
		}
	}
}

// journalLog keeps as writes what the log has of a state that is damaged: all since the sides parted, unless it was cut.
func (n *Node) journalLog(r *replica) error {
	if r.shard == ident.CircleShard {
		return nil
	}
	s, known := n.journalAtStart(r.shard)
	if s == nil {
		return nil
	}
	ws, err := n.logged(r)
	ws = slices.DeleteFunc(ws, func(w catalog.Write) bool { return known[w.ID] })
	for part := range slices.Chunk(ws, branchWrites) {
		err = errors.Join(err, s.journal.Append(part...))
	}
	return err
}

// logged returns the writes that the log has, each behind the one before it. What has no bytes here any more was removed since.
func (n *Node) logged(r *replica) (ws []catalog.Write, err error) {
	first, err := r.log.FirstIndex()
	if err != nil {
		return nil, err
	}
	known := map[catalog.WriteID]bool{}
	err = r.entriesFrom(first, func(e *pb.Entry) error {
		for _, w := range n.ownWrite(e) {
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

// journalAtStart opens the journal of a space and tells what is in it; nil when it cannot be used now.
func (n *Node) journalAtStart(shard ident.ShardID) (*Space, map[catalog.WriteID]bool) {
	s := n.Space(shard)
	if err := s.openJournal(); err != nil {
		n.log.Warn("to be compared later", "shard", shard, "err", err)
		return nil, nil
	}
	known := map[catalog.WriteID]bool{}
	for _, w := range s.journal.Pending() {
		known[w.ID] = true
	}
	return s, known
}

// takeTheirs puts the fetched records of the circle in place, as a replica that has
// promised nothing yet.
func (n *Node) takeTheirs(id ident.ReplicaID) error {
	from := n.theirsPath(ident.CircleShard)
	fresh := &replica{n: n, shard: ident.CircleShard, id: id, path: n.statePath(ident.CircleShard, id)}
	if fileThere(fresh.path) { // up to the note, all was done
		return nil
	}
	theirs, err := kv.Open(from)
	if err != nil {
		return err
	}
	index, _ := theirs.Applied()
	if err := theirs.Close(); err != nil {
		return err
	}
	if err := fresh.beginReset(index); err != nil {
		return err
	}
	return onefile.Rename(from, fresh.path)
}
