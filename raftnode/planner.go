package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/placement"
)

// planner decides where replicas should be, while this box leads the circle's shard. The rules are package placement's.
type planner struct {
	*base
	settler *settler
	notices *notices // above it: it asks all boxes
	balance balancing
}

// run plans while this box leads the circle shard: at the circle's news, but not at the news that its own plan was
// refused; and every few seconds while anything stirs or is open.
func (pl *planner) run(ctx context.Context) {
	var stirred <-chan struct{}
	for news := pl.circle.News(); pl.stir.wait(ctx, planEvery, stirred, news); {
		stirred = pl.stir.next()
		open, err := pl.step(ctx)
		if news = pl.circle.News(); err != nil {
			news = nil
		}
		if open || err != nil {
			stirred = nil
		}
	}
}

// step plans once, if this box leads. open: it waits for something of which nobody tells, such as what other boxes hold.
func (pl *planner) step(ctx context.Context) (open bool, err error) {
	if rep := pl.replicas.get(ident.CircleShard); rep == nil || !rep.leads() {
		return false, nil // a new leader applies an entry
	}
	try, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	open, err = pl.plan(try)
	parts, unparted := pl.finishPartings(try)
	if err = errors.Join(err, unparted); err != nil && ctx.Err() == nil {
		pl.log.Debug("plan", "err", err)
	}
	return open || parts, err
}

// plan has the leader of the circle shard decide where replicas should be.
func (pl *planner) plan(ctx context.Context) (open bool, _ error) {
	var boxes []placement.Box
	var spaces []placement.Space
	versions := map[ident.ShardID]uint64{}
	err := pl.circle.Directory(func(v circlestate.View) error {
		boxes, spaces = planInput(v, versions)
		pl.addRoom(v, boxes, spaces)
		return nil
	})
	if err != nil {
		return true, err
	}
	spaces, open = pl.notices.heed(ctx, boxes, spaces)
	changes := placement.Plan(boxes, spaces)
	refused := pl.circle.Directory(func(v circlestate.View) error {
		changes = withoutVotes(v, boxes, spaces, changes)
		return nil
	})
	if len(changes) == 0 && !open && refused == nil {
		changes = pl.rebalance(ctx, boxes, spaces)
	}
	for _, c := range changes {
		if len(c.Replicas) == 0 {
			pl.notices.end(ctx, boxes, spaces, c.Shard, versions[c.Shard])
			continue
		}
		out, err := pl.settler.Command(ctx, circlestate.Command{SetPlacement: &circlestate.SetPlacement{
			Shard: c.Shard, If: versions[c.Shard], Replicas: c.Replicas, Next: c.Next,
		}})
		if err != nil {
			return true, err
		}
		pl.log.Info("placement", "shard", c.Shard, "why", c.Why, "outcome", string(out.Code))
		if out.Code != circlestate.Done {
			refused = fmt.Errorf("placement of shard %s: %s", c.Shard, out.Code)
		}
	}
	return open || len(changes) > 0, refused
}

// renumber has the circle give new numbers to those replicas of a placement whose numbers the membership has at other
// boxes: two sides of the circle that had parted gave them out, and the shard went on with the one that gave way. Only the
// shard's leader can tell, which asks again with each beat.
func (pl *planner) renumber(shard ident.ShardID, p circlestate.Placement, m confstate.Set) {
	set := circlestate.SetPlacement{Shard: shard, If: p.Version, Replicas: slices.Clone(p.Replicas), Next: p.Next}
	for id := range m.Boxes {
		set.Next = max(set.Next, id+1)
	}
	for i, r := range set.Replicas {
		if m.Clashes(r) {
			set.Replicas[i].ID = set.Next
			set.Next++
		}
	}
	pl.spawn(func(life context.Context) {
		ctx, end := context.WithTimeout(life, attemptFor)
		defer end()
		if out, err := pl.settler.Command(ctx, circlestate.Command{SetPlacement: &set}); err == nil {
			pl.log.Info("placement", "shard", shard, "why", "a number at two boxes", "outcome", string(out.Code))
		}
	})
}

// First is Node.First.
func (pl *planner) First(space ident.ShardID, owner ident.AccountID, copies int) ([]placement.Replica, error) {
	var first []placement.Replica
	err := pl.circle.Directory(func(v circlestate.View) error {
		boxes, spaces := planInput(v, map[ident.ShardID]uint64{})
		pl.addSizes(spaces)
		pl.leaveOutSilent(boxes)
		first = placement.First(boxes, spaces, placement.Space{ID: space, Owner: owner, Copies: copies, Next: 1})
		return nil
	})
	if err == nil && len(first) == 0 {
		err = ErrNobodyWilling
	}
	return first, err
}

// leaveOutSilent keeps a new space from beginning at a box that is away, while
// another one is there. The plan brings it there later.
func (pl *planner) leaveOutSilent(boxes []placement.Box) {
	for i := range boxes {
		if !pl.peers.There(boxes[i].ID) {
			boxes[i].Active = false
		}
	}
}

func planInput(v circlestate.View, versions map[ident.ShardID]uint64) ([]placement.Box, []placement.Space) {
	var boxes []placement.Box
	r := v.Roster()
	for _, b := range r.Boxes() {
		s := v.BoxSettings(b.ID)
		boxes = append(boxes, placement.Box{
			ID: b.ID, House: b.House, Keeper: b.Keeper, Active: r.Active(b.ID), Given: s.Given, Refuses: s.Refuses,
			Replacement: b.Replacement, Leaving: s.Leaving,
		})
	}
	var spaces []placement.Space
	for shard, p := range v.Placements() {
		s, _ := v.Space(shard)
		versions[shard] = p.Version
		spaces = append(spaces, placement.Space{
			ID: shard, Owner: s.Owner, Copies: s.Copies, Replicas: p.Replicas, Next: p.Next,
		})
	}
	return boxes, spaces
}
