package raftnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
)

// serviceRelied is the service, of level 2, by which a box says which chunks are on their way
// there: of all that it has leased, it relies on these alone.
const serviceRelied = "redhen/relied/1"

// surveyWait is how long a survey waits for the replicas here: an election fits into it.
const surveyWait = 10 * time.Second

// survey is a garbage.Survey. It follows the way of a content, which may begin at another box:
// what was on its way there and is no more was committed before that box answered, and so is in the
// catalog here after the barrier.
func (rs *roots) survey(ctx context.Context, tell func(chunk.Hash)) (silent chunk.Holders, err error) {
	if err := rs.underWay(ctx, tell); err != nil {
		return 0, err
	}
	// mutant: clear without asking the others
	silent = rs.askRelied(ctx, tell)
	rs.missed.Store(silent != 0 && rs.circle.Level() >= 2)
	reps := rs.replicas.all()
	// mutant: clear without a barrier
	if err := rs.upToDate(ctx, reps); err != nil {
		return 0, err
	}
	if err := rs.needed(ctx, tell); err != nil {
		return 0, err
	}
	if err := rs.forgetSettled(reps); err != nil { // a disk that takes nothing at all needs the room more
		rs.log.Warn("settled writes may come back", "err", err)
	}
	return silent, rs.holdsJust(ctx, reps)
}

// forgetSettled has journals and states note on disk what is settled: a write that a power cut brought
// back would wait for ever for bytes that were cleared away.
func (rs *roots) forgetSettled(reps map[ident.ShardID]*replica) (err error) {
	for _, s := range rs.spaces.all() {
		err = errors.Join(err, s.out.Sync())
	}
	for _, rep := range reps {
		err = errors.Join(err, rep.State.Flush())
	}
	return err
}

// underWay tells the chunks that are on their way into a catalog.
func (rs *roots) underWay(ctx context.Context, tell func(chunk.Hash)) error {
	rs.spaces.uploads.each(true, tell)
	if err := rs.neededByJournals(ctx, tell); err != nil {
		return err
	}
	for shard, rep := range rs.replicas.all() {
		if shard == ident.CircleShard {
			continue
		}
		if err := errors.Join(rep.failure(), rep.neededByLog(ctx, tell)); err != nil {
			return err
		}
	}
	return nil
}

// upToDate waits until the replicas have all that was committed, and have let go of what was removed for good.
func (rs *roots) upToDate(ctx context.Context, reps map[ident.ShardID]*replica) error {
	var all errgroup.Group
	for shard, rep := range reps {
		all.Go(func() error {
			if rep.failure() != nil || !rep.Members().Majority(rep.heard()) {
				return fmt.Errorf("%w: shard %s is stopped or apart", errUnsettled, shard)
			}
			soon, end := context.WithTimeout(ctx, surveyWait)
			defer end()
			if err := rs.loop.barrier(soon, shard); err != nil || shard == ident.CircleShard {
				return err
			}
			return rep.emptied(ctx)
		})
	}
	return all.Wait()
}

// emptied waits for the steps in which folders and older versions end, as long as they come.
func (r *replica) emptied(ctx context.Context) error {
	for {
		applied, left := r.Applied(), false
		err := r.State.View(func(rd kv.Reader) error {
			left = catalog.View{Reader: rd}.Emptying()
			return nil
		})
		if err != nil || !left {
			return err
		}
		soon, end := context.WithTimeout(ctx, surveyWait)
		err = r.reach(soon, applied+1)
		end()
		if err != nil {
			return err
		}
	}
}

// holdsJust says why these replicas may not be all that this box answers for.
func (rs *roots) holdsJust(ctx context.Context, reps map[ident.ShardID]*replica) error {
	if aside := rs.health.Damaged(); len(aside) > 0 {
		return fmt.Errorf("shard %s: %w", aside[0].Space, ErrJournalDamaged)
	}
	if !maps.Equal(reps, rs.replicas.all()) {
		return fmt.Errorf("%w: replicas came or went", errUnsettled)
	}
	if err := rs.loop.nothingMoves(ctx); err != nil {
		return err
	}
	return rs.circle.Directory(func(v circlestate.View) error {
		for _, space := range v.Spaces() {
			p, _ := v.Placement(space.ID)
			for _, r := range p.Replicas {
				if r.Box == rs.cfg.Box && reps[space.ID] == nil {
					return fmt.Errorf("%w: shard %s is yet to begin here", errUnsettled, space.ID)
				}
			}
		}
		return nil
	})
}

// askRelied tells what is on its way at the other boxes, and returns those that did not say.
func (rs *roots) askRelied(ctx context.Context, tell func(chunk.Hash)) (silent chunk.Holders) {
	ctx, end := context.WithTimeout(ctx, surveyWait)
	defer end()
	var mu sync.Mutex // guards tell and silent
	var all sync.WaitGroup
	for _, box := range rs.peers.Others() {
		all.Go(func() {
			hs, err := askList[chunk.Hash](ctx, rs.circle, box, serviceRelied, struct{}{})
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				silent |= chunk.Holder(string(box))
			}
			for _, h := range hs {
				tell(h)
			}
		})
	}
	all.Wait()
	return silent
}

func (rs *roots) serveRelied(ctx context.Context, _ ident.BoxID, _ struct{}) (hs []chunk.Hash, err error) {
	err = rs.underWay(ctx, func(h chunk.Hash) { hs = append(hs, h) })
	return hs, err
}
