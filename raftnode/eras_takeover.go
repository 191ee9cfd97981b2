package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/replica/recovery"
)

// Why a takeover is not begun. Nothing was changed.
var (
	// ErrNotLost says that a box to be given up can be heard.
	ErrNotLost = errors.New("that box can be heard")
	// ErrEnoughLeft says that the boxes that are left can decide together.
	ErrEnoughLeft = errors.New("enough boxes are left")
)

// SurvivorError says that another box that is left must be looked at first: it is
// not in reach, or (Ahead) it has more than this one, and must begin the takeover.
type SurvivorError struct {
	Box   ident.BoxID
	Ahead bool
}

// Error names the box.
func (e *SurvivorError) Error() string {
	if e.Ahead {
		return "box " + e.Box.Short() + " has more than this one"
	}
	return "box " + e.Box.Short() + " is not in reach"
}

// TakeOver is Node.TakeOver.
func (e *eras) TakeOver(ctx context.Context, lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error)) error {
	return e.beginAlone(ctx, func() (*group, error) { return e.mayTakeOver(ctx, lost) }, sign)
}

// beginAlone begins an era of the circle's shard with the change that sign returns, if may gives its group.
func (e *eras) beginAlone(ctx context.Context, may func() (*group, error), sign func(circlestate.View) (roster.Change, error)) error {
	for {
		g, err := may()
		if err != nil {
			return err
		}
		note, at, err := e.recovery.Rehearse(g.rep.Replica, sign)
		if err != nil {
			return err
		}
		err = await(ctx, e.mail, func(done func(error)) {
			if last, err := g.rep.Log.LastIndex(); err != nil || last != at || e.loop.groups[g.shard] != g || g.leads() {
				done(cmp.Or(err, errChanging))
				return
			}
			e.begin(g, note, done)
		})
		if !errors.Is(err, errChanging) {
			return err
		}
		if !pause(ctx, retryMin) {
			return ctx.Err()
		}
	}
}

// mayTakeOver judges whether the circle's shard has lost most of its voters, and
// whether of what is left this box has most.
func (e *eras) mayTakeOver(ctx context.Context, lost []ident.BoxID) (*group, error) {
	type survivors struct {
		g      *group
		others []ident.BoxID
	}
	v, err := ask(ctx, e.mail, func() (survivors, error) {
		g := e.loop.groups[ident.CircleShard]
		if g == nil {
			return survivors{}, e.whyNoGroup(lost)
		}
		return survivors{g, g.left(lost)}, e.judgeLoss(g, lost)
	})
	if err != nil && (!errors.Is(err, ErrEnoughLeft) || e.enoughVote(ctx, v.g.rep, v.others)) {
		return nil, err
	}
	return v.g, e.hasMost(ctx, v.g.rep, v.others, false)
}

// whyNoGroup sends the keeper of a box whose records wait to be healed to another one that is heard.
func (e *eras) whyNoGroup(lost []ident.BoxID) error {
	for _, box := range e.peers.Others() {
		if e.loop.beats.alive(box) && !slices.Contains(lost, box) {
			return &SurvivorError{box, true}
		}
	}
	return ErrNoCircle
}

func (e *eras) judgeLoss(g *group, lost []ident.BoxID) error {
	for _, b := range lost {
		if e.loop.beats.alive(b) {
			return fmt.Errorf("%w: %s", ErrNotLost, b.Short())
		}
	}
	if g.mem.Majority(g.mem.At(func(b ident.BoxID) bool { return !slices.Contains(lost, b) })) {
		return ErrEnoughLeft
	}
	return nil
}

// left returns the other boxes with a replica of the shard that are not lost.
func (g *group) left(lost []ident.BoxID) []ident.BoxID {
	boxes := slices.Compact(slices.Sorted(maps.Values(g.mem.Boxes)))
	return slices.DeleteFunc(boxes, func(b ident.BoxID) bool { return b == g.cfg.Box || slices.Contains(lost, b) })
}

// hasMost returns an error unless every other box answers that its log of the shard
// has no more than the one here; with first, of those that have as much this box must
// be the first by ID.
func (e *eras) hasMost(ctx context.Context, rep *replica, others []ident.BoxID, first bool) error {
	mine := rep.LogEnd()
	for _, box := range others {
		r, err := e.copies.askLog(ctx, box, rep.Shard)
		switch {
		case err != nil:
			return &SurvivorError{Box: box}
		case !r.Have:
		case r.End.Compare(mine) > 0, first && r.End == mine && box < e.cfg.Box:
			return &SurvivorError{box, true}
		}
	}
	return nil
}

// enoughVote reports whether this box and the others that are left are a majority without those that cannot vote.
func (e *eras) enoughVote(ctx context.Context, rep *replica, others []ident.BoxID) bool {
	able := map[ident.BoxID]bool{e.cfg.Box: !rep.behind()}
	for _, box := range others {
		r, err := e.copies.askLog(ctx, box, rep.Shard)
		able[box] = err != nil || r.Have
	}
	m := rep.Members()
	return !rep.apart() || m.Majority(m.At(func(b ident.BoxID) bool { return able[b] }))
}

// offerAll has this box go on with the spaces here that lost most of their voters
// to boxes that left the circle, or are taken for lost, where it has most of what is left; on the loop.
func (e *eras) offerAll() {
	for shard, g := range e.loop.groups {
		if shard != ident.CircleShard && g.leaderless() {
			e.findReplaced(g)
		}
		g.doubtLeader()
		if shard == ident.CircleShard || g.standing != placed && g.standing != unplaced || g.rep.failure() != nil || !g.found && !(g.leaderless() && g.lostMost()) {
			continue
		}
		move(&g.standing, offering)
		voters := g.voterBoxes()
		others := slices.DeleteFunc(g.left(nil), func(b ident.BoxID) bool { return !g.stillThere(b) })
		e.spawn(func(ctx context.Context) {
			if err := e.offer(ctx, g.rep, voters, others); err != nil && ctx.Err() == nil {
				e.log.Info("space cannot go on yet", "shard", shard, "err", err)
			}
			e.mail.put(func() {
				if g.standing == offering {
					move(&g.standing, placed)
					e.on.circleNews() // which says whether it is
				}
			})
		})
	}
}

// leaderless reports whether nobody has led the group for long. A replica without a vote is not told that its
// leader is gone, but does not hear its box either.
func (g *group) leaderless() bool {
	return g.rep.withoutLeader() >= apartAfter || g.lead != 0 && !g.loop.beats.alive(g.leaderBox())
}

// doubtLeader has a replica without a vote forget its leader once most voters are out of the circle. Nobody tells it when
// that one steps down, and it may have the longest log, for which all others wait. A leader that goes on is heard again at once.
func (g *group) doubtLeader() {
	if g.shard == ident.CircleShard || g.lead == 0 || g.mem.Votes(g.id) || !g.lostMost() {
		return
	}
	g.touch()
	if err := g.rn.ForgetLeader(); err != nil {
		g.log.Debug("leader not forgotten", "shard", g.shard, "err", err)
	}
}

// lostMost reports whether those voters that are in the circle are no majority.
func (g *group) lostMost() bool {
	return len(g.mem.Voters()) > 0 && !g.mem.Majority(g.mem.At(g.stillThere))
}

// voterBoxes returns the boxes of the voters: of the half that is lost, while the
// membership is joint.
func (g *group) voterBoxes() []ident.BoxID {
	ids := g.mem.Voters()
	left := slices.DeleteFunc(slices.Clone(ids), func(id ident.ReplicaID) bool { return !g.stillThere(g.boxOf(id)) })
	if g.mem.Joint() && confstate.Most(ids, left) {
		ids = g.mem.Outgoing()
	}
	var boxes []ident.BoxID
	for _, id := range ids {
		box := g.boxOf(id)
		if g.replaced[id] {
			box = "" // see directory.BeginEra
		}
		boxes = append(boxes, box)
	}
	return boxes
}

func (e *eras) offer(ctx context.Context, rep *replica, voters, others []ident.BoxID) error {
	ctx, end := context.WithTimeout(ctx, offerFor)
	defer end()
	if err := e.hasMost(ctx, rep, others, true); err != nil {
		return err
	}
	var p circlestate.Placement
	err := e.circle.Directory(func(v circlestate.View) error {
		p, _ = v.Placement(rep.Shard)
		return nil
	})
	if err != nil {
		return err
	}
	out, err := e.settler.Command(ctx, circlestate.Command{BeginEra: &circlestate.BeginEra{
		Shard: rep.Shard, If: p.Version, Box: e.cfg.Box, Replica: recovery.NewNumber(p.Next), Voters: voters,
	}})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("era refused: %s", out.Code)
	}
	return err
}
