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
	"redhen/raftnode/catalog"
	"redhen/raftnode/chunk"
	"redhen/raftnode/directory"
	"redhen/raftnode/kv"
	"redhen/raftnode/peer"
)

// serviceRelied is the service, of level 2, by which a box says which chunks are on their way
// there: of all that it has leased, it relies on these alone.
const serviceRelied = "redhen/relied/1"

// surveyWait is how long a survey waits for the replicas here: an election fits into it.
const surveyWait = 10 * time.Second

// survey is a garbage.Survey. It follows the way of a content, which may begin at another box:
// what was on its way there and is no more was committed before that box answered, and so is in the
// catalog here after the barrier.
func (n *Node) survey(ctx context.Context, tell func(chunk.Hash)) (silent chunk.Holders, err error) {
	if err := n.underWay(ctx, tell); err != nil {
		return 0, err
	}
	// mutant: clear without asking the others
	silent = n.askRelied(ctx, tell)
	n.room.missed.Store(silent != 0 && n.Level() >= 2)
	reps := n.held()
	// mutant: clear without a barrier
	if err := n.upToDate(ctx, reps); err != nil {
		return 0, err
	}
	if err := n.needed(ctx, tell); err != nil {
		return 0, err
	}
	if err := n.forgetSettled(reps); err != nil { // a disk that takes nothing at all needs the room more
		n.log.Warn("settled writes may come back", "err", err)
	}
	return silent, n.holdsJust(ctx, reps)
}

// forgetSettled has journals and states note on disk what is settled: a write that a power cut brought
// back would wait for ever for bytes that were cleared away.
func (n *Node) forgetSettled(reps map[ident.ShardID]*replica) (err error) {
	for _, s := range n.allSpaces() {
		err = errors.Join(err, s.out.Sync())
	}
	for _, rep := range reps {
		err = errors.Join(err, rep.State.Flush())
	}
	return err
}

// held returns the replicas of this box.
func (n *Node) held() map[ident.ShardID]*replica {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.replicas)
}

// underWay tells the chunks that are on their way into a catalog.
func (n *Node) underWay(ctx context.Context, tell func(chunk.Hash)) error {
	n.care.uploads.each(true, tell)
	if err := n.neededByJournals(ctx, tell); err != nil {
		return err
	}
	for shard, rep := range n.held() {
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
func (n *Node) upToDate(ctx context.Context, reps map[ident.ShardID]*replica) error {
	var all errgroup.Group
	for shard, rep := range reps {
		all.Go(func() error {
			if rep.failure() != nil || !rep.Members().Majority(rep.heard()) {
				return fmt.Errorf("%w: shard %s is stopped or apart", errUnsettled, shard)
			}
			soon, end := context.WithTimeout(ctx, surveyWait)
			defer end()
			if err := n.barrier(soon, shard); err != nil || shard == ident.CircleShard {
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
func (n *Node) holdsJust(ctx context.Context, reps map[ident.ShardID]*replica) error {
	if aside := n.Damaged(); len(aside) > 0 {
		return fmt.Errorf("shard %s: %w", aside[0].Space, ErrJournalDamaged)
	}
	if !maps.Equal(reps, n.held()) {
		return fmt.Errorf("%w: replicas came or went", errUnsettled)
	}
	if err := n.nothingMoves(ctx); err != nil {
		return err
	}
	return n.Directory(func(v directory.View) error {
		for _, space := range v.Spaces() {
			p, _ := v.Placement(space.ID)
			for _, r := range p.Replicas {
				if r.Box == n.cfg.Box && reps[space.ID] == nil {
					return fmt.Errorf("%w: shard %s is yet to begin here", errUnsettled, space.ID)
				}
			}
		}
		return nil
	})
}

// canAsk reports whether a box has the services of level 2, and may be in reach.
func (n *Node) canAsk(box ident.BoxID) bool { return n.peers.MayBeThere(box) && n.levelOf(box) >= 2 }

// askRelied tells what is on its way at the other boxes, and returns those that did not say.
func (n *Node) askRelied(ctx context.Context, tell func(chunk.Hash)) (silent chunk.Holders) {
	ctx, end := context.WithTimeout(ctx, surveyWait)
	defer end()
	var mu sync.Mutex // guards tell and silent
	var all sync.WaitGroup
	for _, box := range n.peers.Others() {
		all.Go(func() {
			hs, err := askList[chunk.Hash](ctx, n, box, serviceRelied, struct{}{})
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

func (n *Node) serveRelied(ctx context.Context, _ ident.BoxID, _ struct{}) (hs []chunk.Hash, err error) {
	err = n.underWay(ctx, func(h chunk.Hash) { hs = append(hs, h) })
	return hs, err
}

// askList asks a box for a list, if it has the services of level 2 and may be in reach.
func askList[T any](ctx context.Context, n *Node, box ident.BoxID, service string, question any) ([]T, error) {
	if !n.canAsk(box) {
		return nil, fmt.Errorf("call %s at %s: %w", service, box.Short(), ErrApart)
	}
	return peer.CallList[T](ctx, n.line, box, service, question)
}
