package raftnode

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
	"redhen/raftnode/chunk"
	"redhen/raftnode/directory"
	"redhen/raftnode/disk"
	"redhen/raftnode/kv"
	"redhen/raftnode/member"
	"redhen/raftnode/placement"
)

// What was put aside is compared with what the others have, and brought home as writes and commands, until they have
// all of it.

const branchEvery = 2 * time.Second

// branch is a state that was put aside and is not home yet.
type branch struct {
	shard ident.ShardID
	id    ident.ReplicaID
	path  string
	state *kv.Store
	next  time.Time // a state to compare with is fetched then, where this box holds none
}

// openBranches finds the branches on disk, and those that are kept aside.
func (n *Node) openBranches() error {
	shards := n.folder.Dir
	aside, err := statedir.Glob(filepath.Join(shards, "*"+statedir.DotBranch+statedir.DotDamaged+"*"))
	files, err2 := statedir.Glob(filepath.Join(shards, "*"+statedir.DotBranch))
	if err := errors.Join(err, err2); err != nil {
		return fmt.Errorf("open branches: %w", err)
	}
	for _, f := range aside {
		n.branchDamaged(f)
	}
	for _, f := range files {
		if err := n.openBranch(f); err != nil {
			return fmt.Errorf("open branches: %w", err)
		}
	}
	return nil
}

// openBranch has a branch brought home. One that is damaged is kept aside, as a journal is: what it had may be known to nobody.
func (n *Node) openBranch(path string) error {
	shard, id, ok := disk.ParseName(strings.TrimSuffix(filepath.Base(path), statedir.DotBranch) + statedir.DotDB)
	if !ok || slices.ContainsFunc(n.unmerged(), func(b *branch) bool { return b.path == path }) {
		return nil
	}
	state, err := kv.Open(path)
	if errors.Is(err, kv.ErrDamaged) {
		n.log.Error("branch damaged", "shard", shard, "err", err)
		aside := statedir.AsideName(path, n.now())
		err := onefile.Rename(path, aside)
		if err == nil {
			n.branchDamaged(aside)
		}
		return err
	}
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.branches = append(n.branches, &branch{shard: shard, id: id, path: path, state: state})
	return nil
}

// branchDamaged remembers a branch that is kept aside.
func (n *Node) branchDamaged(path string) {
	name, _, _ := strings.Cut(filepath.Base(path), statedir.DotBranch)
	if shard, _, ok := disk.ParseName(name + statedir.DotDB); ok {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.damaged = append(n.damaged, DamagedJournal{Space: shard, File: filepath.Base(path), branch: true})
	}
}

// unmerged returns the branches that are not home yet.
func (n *Node) unmerged() []*branch {
	n.mu.Lock()
	defer n.mu.Unlock()
	return append([]*branch(nil), n.branches...)
}

// bringBranches brings home what the branches have, and drops what has no home any more.
func (n *Node) bringBranches(ctx context.Context) {
	tick := time.NewTicker(branchEvery)
	defer tick.Stop()
	var dropped map[ident.ShardID]bool
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for _, b := range n.unmerged() {
			done, err := n.bringHome(ctx, b)
			switch {
			case ctx.Err() != nil:
				return
			case err != nil:
				n.log.Info("branch waits", "shard", b.shard, "err", err)
			case done:
				n.endBranch(b)
			}
		}
		dropped = n.dropRemoved(ctx, dropped)
	}
}

// bringHome takes one step; it is done when nothing is left to bring and nothing that was
// brought waits to be decided.
func (n *Node) bringHome(ctx context.Context, b *branch) (done bool, err error) {
	rep := n.replica(b.shard)
	if rep != nil && (rep.parted() || rep.in() == ending) { // its state may be the branch itself
		return false, errParted
	}
	if b.shard == ident.CircleShard {
		return n.bringRecords(ctx, b)
	}
	switch {
	case n.removed(b.shard):
		return true, nil
	case rep != nil && rep.failure() == nil && rep.Applied() > 0:
		return n.recovery.Compare(b.shard, b.id, b.state, rep.State)
	case rep != nil || n.placedHere(b.shard):
		return false, errNoReplica
	case n.now().Before(b.next) || len(n.Space(b.shard).out.IDs()) > 0:
		return false, nil
	}
	b.next = n.now().Add(snapshotHold) // the same copy would be given again
	if err := n.fetchCopy(ctx, b.shard, n.holders(b.shard), 0); err != nil {
		return false, err
	}
	err = n.recovery.WithPeerCopy(b.shard, func(theirs *kv.Store) (err error) {
		done, err = n.recovery.Compare(b.shard, b.id, b.state, theirs)
		return err
	})
	return done, err
}

// placedHere reports whether this box is to hold a shard.
func (n *Node) placedHere(shard ident.ShardID) bool {
	p, _ := n.placement(shard)
	return p.NumberAt(n.cfg.Box) != 0
}

// bringRecords brings home what the branch knows of people and spaces.
func (n *Node) bringRecords(ctx context.Context, b *branch) (bool, error) {
	if n.Apart() {
		return false, ErrApart
	}
	var cs []directory.Command
	err := b.state.View(func(r kv.Reader) error {
		return n.Directory(func(theirs directory.View) error {
			mine := n.machine.View(r)
			m, err := member.Read(r)
			cs = directory.Branch(mine, theirs, n.cfg.Box, m.Alone(b.id))
			return errors.Join(err, mine.Err())
		})
	})
	if err != nil {
		return false, err
	}
	for _, c := range cs {
		if err := n.bringRecord(ctx, c); err != nil {
			return false, err
		}
	}
	return len(cs) == 0, nil
}

// bringRecord has the circle take over one record. A refusal is for the next round,
// which sees what is there by then.
func (n *Node) bringRecord(ctx context.Context, c directory.Command) error {
	for _, s := range []*directory.NewSpace{c.CreateSpace, spaceOf(c.PutAccount)} {
		if s == nil {
			continue
		}
		first, err := n.First(s.Space.ID, s.Space.Owner, s.Space.Copies)
		if err != nil {
			first = []placement.Replica{{ID: 1, Box: n.cfg.Box, Role: placement.Voter}}
		}
		if n.replica(s.Space.ID) != nil && !slices.ContainsFunc(s.Space.First, func(r placement.Replica) bool { return !n.peers.Active(r.Box) }) {
			first = s.Space.First // its replicas go on under their numbers
		}
		s.Replicas = first
	}
	ctx, end := context.WithTimeout(ctx, offerFor)
	defer end()
	out, err := n.Command(ctx, c)
	if err == nil && out.Code != directory.Done {
		err = fmt.Errorf("record of a branch refused: %s", out.Code)
	}
	return err
}

func spaceOf(p *directory.PutAccount) *directory.NewSpace {
	if p == nil {
		return nil
	}
	return p.Space
}

// endBranch forgets a branch that is home.
func (n *Node) endBranch(b *branch) {
	n.mu.Lock()
	for i, o := range n.branches {
		if o == b {
			n.branches = append(n.branches[:i:i], n.branches[i+1:]...)
			break
		}
	}
	n.mu.Unlock()
	if err := errors.Join(b.state.Close(), onefile.Remove(b.path)); err != nil {
		n.log.Warn("end of a branch", "shard", b.shard, "err", err)
		return
	}
	n.log.Info("branch is home", "shard", b.shard)
}

// neededByBranches tells what the branches need.
func (n *Node) neededByBranches(ctx context.Context, tell func(chunk.Hash)) error {
	for _, b := range n.unmerged() {
		if b.shard == ident.CircleShard {
			continue
		}
		if err := n.neededByState(ctx, b.state, tell); err != nil && !errors.Is(err, kv.ErrClosed) { // it is home by now
			return err
		}
	}
	return nil
}
