package raftnode

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// ErrStateRotten is what a box of level 1 says of a state file that has rotted on the disk while no other house
// that has it is in reach: it is used as far as it goes, and fetched again when one is.
var ErrStateRotten = errors.New("the state file has rotted, and no other house has it now")

const (
	mendFor   = time.Minute     // a chunk that has rotted is fetched so long before it counts as missing
	mendAfter = 2 * time.Second // who found it by reading fetches it first
)

// lostCall asks for what was found damaged to be mended; left is told what could not be had.
type lostCall struct{ left chan<- int }

// keepMending mends what anybody finds damaged, until ctx ends.
func (u *upkeep) keepMending(ctx context.Context) error {
	left := map[chunk.Hash]bool{}
	for {
		var call lostCall
		select {
		case <-ctx.Done():
			return nil
		case <-u.cfg.Chunks.Lost():
			select {
			case <-time.After(mendAfter):
			case call = <-u.lost:
			case <-ctx.Done():
				return nil
			}
		case call = <-u.lost:
		}
		for _, h := range u.mendAll(ctx, u.cfg.Chunks.TakeLost()) {
			left[h] = true
		}
		maps.DeleteFunc(left, func(h chunk.Hash, _ bool) bool { return u.cfg.Chunks.Has(h) })
		if call.left != nil {
			call.left <- u.beyondMending(ctx, left)
		}
	}
}

// mendLost has everything mended that was found damaged so far, and returns how
// many chunks cannot be had.
func (u *upkeep) mendLost(ctx context.Context) int {
	left := make(chan int, 1)
	select {
	case u.lost <- lostCall{left}:
	case <-ctx.Done():
		return 0
	}
	select {
	case n := <-left:
		return n
	case <-ctx.Done():
		return 0
	}
}

// mendAll fetches chunks that have rotted from other houses. What nothing here
// needs is let go; what cannot be had is missing from now on, and returned.
func (u *upkeep) mendAll(ctx context.Context, lost []chunk.Hash) (left []chunk.Hash) {
	if len(lost) == 0 {
		return nil
	}
	reps := u.replicas.all()
	for shard, rep := range reps {
		if shard == ident.CircleShard || rep.failure() != nil {
			continue
		}
		mine := rep.neededOf(ctx, lost)
		if len(mine) == 0 {
			continue
		}
		missing := slices.DeleteFunc(slices.Clone(mine), u.cfg.Chunks.Has)
		try, end := context.WithTimeout(ctx, mendFor)
		err := u.contents.bring(try, shard, u.circle.sources(shard, nil), missing)
		end()
		still := slices.DeleteFunc(missing, u.cfg.Chunks.Has)
		u.health.mended(shard, mends{chunks: len(missing) - len(still)})
		if err != nil || len(still) > 0 {
			u.log.Warn("mend chunks", "shard", shard, "chunks", len(still), "err", err)
			rep.missing.doubt()
			left = append(left, still...)
		}
	}
	return left
}

// neededOf returns those of the chunks that the state here needs. A listing that is
// lost itself hides what it lists: that is found when it is back (see missing).
func (r *replica) neededOf(ctx context.Context, lost []chunk.Hash) (needed []chunk.Hash) {
	wanted := map[chunk.Hash]bool{}
	for _, h := range lost {
		wanted[h] = true
	}
	r.eachNeeded(ctx, func(h chunk.Hash) {
		if wanted[h] {
			needed = append(needed, h)
			delete(wanted, h)
		}
	})
	return needed
}

// eachNeeded calls take with the chunks that the state here needs, with some more than once.
func (r *replica) eachNeeded(ctx context.Context, take func(chunk.Hash)) {
	var listed []manifest.Content
	err := r.State.View(func(rd kv.Reader) error {
		for c := range (catalog.View{Reader: rd}).Contents() {
			for _, h := range c.Chunks {
				take(h)
			}
			if c.Depth > 0 {
				listed = append(listed, c)
			}
		}
		return nil
	})
	if err != nil {
		r.health.trouble(r.Shard, err)
	}
	for _, c := range listed {
		for h, err := range manifest.Walk(ctx, c, r.contents.getLocal) {
			if err == nil {
				take(h)
			}
		}
	}
}

// checkLists verifies the state files of this box, and looks for chunks that they
// name and that are not here, as at the beginning of a scrub.
func (u *upkeep) checkLists(ctx context.Context) (read, bad int) {
	reps := u.replicas.all()
	for _, shard := range slices.Sorted(maps.Keys(reps)) {
		rep := reps[shard]
		if rep.failure() != nil {
			continue
		}
		read++
		if err := rep.check(ctx); err != nil && ctx.Err() == nil {
			bad++
			continue
		}
		if shard != ident.CircleShard {
			rep.missing.audit(ctx)
		}
	}
	return read, bad
}

// check verifies the state file and its second copy. The replica of a bad one is opened anew (disk.Folder.Open).
// Where both are good, what was set aside is not needed any more.
func (r *replica) check(ctx context.Context) error {
	err := r.State.Check(ctx)
	// mutant: never check the second copy
	if err == nil {
		err = r.checkSecond(ctx)
	}
	if err == nil {
		err = r.DropDamaged(0)
	}
	if err != nil {
		r.log.Warn("check state", "shard", r.Shard, "err", err)
	}
	return err
}

// audit looks whether everything is here that the state names, and has fetched
// what is not. Unlike a rescan it leaves the replica complete until something is missing.
func (m *missing) audit(ctx context.Context) {
	var contents []manifest.Content
	err := m.rep.State.View(func(r kv.Reader) error {
		for c := range (catalog.View{Reader: r}).Contents() {
			if len(c.Chunks) > 0 {
				contents = append(contents, c)
			}
		}
		return nil
	})
	if err != nil {
		m.rep.health.trouble(m.rep.Shard, err)
		return
	}
	for _, c := range contents {
		if ctx.Err() != nil {
			return
		}
		if !m.rep.contents.isHere(ctx, c) {
			m.doubt()
			return
		}
	}
}

// doubt has everything looked at again, and the leader told that chunks may be missing.
func (m *missing) doubt() {
	m.rescan()
	m.rep.mail.put(func() { m.rep.loop.tellComplete(m.rep) })
}
