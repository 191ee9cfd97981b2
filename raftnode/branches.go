package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// branches brings home what only a retired state has: it is compared with the state of the others, and the difference
// is offered as writes and commands, until they have all of it.
type branches struct {
	*base
	settler *settler
	planner *planner
	copies  *copies
	spaces  *spaces

	mu   sync.Mutex
	list []*branch
}

const branchEvery = 2 * time.Second

// branch is a state that was retired and is not home yet.
type branch struct {
	shard ident.ShardID
	id    ident.ReplicaID
	path  string
	state *kv.Store
	next  time.Time // a state to compare with is fetched then, where this box holds none
}

// openAll finds the branches on disk, and those that are kept aside.
func (bs *branches) openAll() error {
	shards := bs.folder.Dir
	aside, err := statedir.Glob(filepath.Join(shards, "*"+statedir.DotBranch+statedir.DotDamaged+"*"))
	files, err2 := statedir.Glob(filepath.Join(shards, "*"+statedir.DotBranch))
	if err := errors.Join(err, err2); err != nil {
		return fmt.Errorf("open branches: %w", err)
	}
	for _, f := range aside {
		bs.damaged(f)
	}
	for _, f := range files {
		if err := bs.open(f); err != nil {
			return fmt.Errorf("open branches: %w", err)
		}
	}
	return nil
}

// open has a branch brought home. One that is damaged is kept aside, as a journal is: what it had may be known to nobody.
func (bs *branches) open(path string) error {
	shard, id, ok := replicadir.ParseName(strings.TrimSuffix(filepath.Base(path), statedir.DotBranch) + statedir.DotDB)
	if !ok || slices.ContainsFunc(bs.all(), func(b *branch) bool { return b.path == path }) {
		return nil
	}
	state, err := kv.Open(path)
	if errors.Is(err, kv.ErrDamaged) {
		bs.log.Error("branch damaged", "shard", shard, "err", err)
		aside := statedir.AsideName(path, bs.now())
		err := atomicfile.Rename(path, aside)
		if err == nil {
			bs.damaged(aside)
		}
		return err
	}
	if err != nil {
		return err
	}
	index, term := state.Applied()
	bs.health.branched(shard, entry.Position{Term: term, Index: index})
	bs.mu.Lock()
	defer bs.mu.Unlock()
	bs.list = append(bs.list, &branch{shard: shard, id: id, path: path, state: state})
	bs.stir.raise()
	return nil
}

// damaged remembers a branch that is kept aside.
func (bs *branches) damaged(path string) {
	name, _, _ := strings.Cut(filepath.Base(path), statedir.DotBranch)
	if shard, _, ok := replicadir.ParseName(name + statedir.DotDB); ok {
		bs.health.keptAside(DamagedJournal{Space: shard, File: filepath.Base(path), branch: true})
	}
}

// all returns the branches that are not home yet.
func (bs *branches) all() []*branch {
	bs.mu.Lock()
	defer bs.mu.Unlock()
	return append([]*branch(nil), bs.list...)
}

// run brings home what the branches have. After each round it calls then, while no branch fills a journal; that
// says whether it has work left.
func (bs *branches) run(ctx context.Context, then func(context.Context) bool) {
	bs.stir.keepLooking(ctx, branchEvery, func() bool {
		for _, b := range bs.all() {
			done, err := bs.bringHome(ctx, b)
			switch {
			case ctx.Err() != nil:
				return false
			case err != nil:
				bs.log.Info("branch waits", "shard", b.shard, "err", err)
			case done:
				bs.end(b)
			}
		}
		return then(ctx) || len(bs.all()) > 0
	})
}

// bringHome takes one step; it is done when nothing is left to bring and nothing that was
// brought waits to be decided.
func (bs *branches) bringHome(ctx context.Context, b *branch) (done bool, err error) {
	rep := bs.replicas.get(b.shard)
	if rep != nil && (rep.parted() || rep.in() == ending) { // its state may be the branch itself
		return false, errParted
	}
	if b.shard == ident.CircleShard {
		return bs.bringRecords(ctx, b)
	}
	switch {
	case bs.circle.removed(b.shard):
		return true, nil
	case rep != nil && rep.failure() == nil && rep.Applied() > 0:
		return bs.recovery.Compare(b.shard, b.id, b.state, rep.State)
	case rep == nil && bs.circle.lost(b.shard):
		return bs.revive(ctx, b)
	case rep != nil || bs.circle.placedHere(b.shard):
		return false, errNoReplica
	case bs.now().Before(b.next) || len(bs.spaces.Space(b.shard).out.IDs()) > 0:
		return false, nil
	}
	b.next = bs.now().Add(snapshotHold) // the same copy would be given again
	if err := bs.copies.fetch(ctx, b.shard, bs.circle.holders(b.shard), 0); err != nil {
		return false, err
	}
	err = bs.recovery.WithPeerCopy(b.shard, func(theirs *kv.Store) (err error) {
		done, err = bs.recovery.Compare(b.shard, b.id, b.state, theirs)
		return err
	})
	return done, err
}

// revive restarts a lost space of which this box has a branch. The space starts empty, and the
// next steps fill it from the branch. An empty branch is done: the space stays lost.
func (bs *branches) revive(ctx context.Context, b *branch) (done bool, err error) {
	if index, _ := b.state.Applied(); index == 0 {
		return true, nil
	}
	var loss *circlestate.Vacancy
	err = bs.circle.Directory(func(v circlestate.View) error {
		p, _ := v.Placement(b.shard)
		loss = p.Loss
		return nil
	})
	if err != nil || loss == nil || slices.Contains(loss.Refused, bs.cfg.Box) {
		return false, cmp.Or(err, ErrLost) // the loss is not committed yet, or this box's keeper chose it
	}
	ctx, end := context.WithTimeout(ctx, offerFor)
	defer end()
	// mutant: leave a lost space with a branch lost
	err = bs.planner.BeginAnew(ctx, b.shard)
	return false, err
}

// bringRecords brings home what the branch knows of people and spaces.
func (bs *branches) bringRecords(ctx context.Context, b *branch) (bool, error) {
	if bs.circle.Apart() {
		return false, ErrApart
	}
	var cs []circlestate.Command
	err := b.state.View(func(r kv.Reader) error {
		return bs.circle.Directory(func(theirs circlestate.View) error {
			mine := bs.machine.View(r)
			m, err := confstate.Read(r)
			cs = circlestate.Branch(mine, theirs, bs.cfg.Box, m.Alone(b.id))
			return errors.Join(err, mine.Err())
		})
	})
	if err != nil {
		return false, err
	}
	for _, c := range cs {
		if err := bs.bringRecord(ctx, c); err != nil {
			return false, err
		}
	}
	return len(cs) == 0, nil
}

// bringRecord has the circle take over one record. A refusal is for the next round,
// which sees what is there by then.
func (bs *branches) bringRecord(ctx context.Context, c circlestate.Command) error {
	for _, s := range []*circlestate.NewSpace{c.CreateSpace, spaceOf(c.PutAccount)} {
		if s == nil {
			continue
		}
		first, err := bs.planner.First(s.Space.ID, s.Space.Owner, s.Space.Copies)
		if err != nil {
			first = []placement.Replica{{ID: 1, Box: bs.cfg.Box, Role: placement.Voter}}
		}
		if bs.replicas.get(s.Space.ID) != nil && !slices.ContainsFunc(s.Space.First, func(r placement.Replica) bool { return !bs.peers.Active(r.Box) }) {
			first = s.Space.First // its replicas go on under their numbers
		}
		s.Replicas = first
	}
	ctx, end := context.WithTimeout(ctx, offerFor)
	defer end()
	out, err := bs.settler.Command(ctx, c)
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("record of a branch refused: %s", out.Code)
	}
	return err
}

func spaceOf(p *circlestate.PutAccount) *circlestate.NewSpace {
	if p == nil {
		return nil
	}
	return p.Space
}

// end forgets a branch that is home.
func (bs *branches) end(b *branch) {
	bs.mu.Lock()
	for i, o := range bs.list {
		if o == b {
			bs.list = append(bs.list[:i:i], bs.list[i+1:]...)
			break
		}
	}
	bs.mu.Unlock()
	if err := errors.Join(b.state.Close(), atomicfile.Remove(b.path)); err != nil {
		bs.log.Warn("end of a branch", "shard", b.shard, "err", err)
		return
	}
	bs.log.Info("branch is home", "shard", b.shard)
}

// needed tells what the branches need.
func (bs *branches) needed(ctx context.Context, tell func(chunk.Hash)) error {
	for _, b := range bs.all() {
		if b.shard == ident.CircleShard {
			continue
		}
		err := bs.contents.walkState(ctx, b.state, tell)
		home := errors.Is(err, kv.ErrClosed) && !slices.Contains(bs.all(), b) // a stop ends a walk, too
		if err != nil && !home {
			return err
		}
	}
	return nil
}
