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
	"redhen/raftnode/directory"
	"redhen/raftnode/member"
	"redhen/raftnode/recovery"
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

// TakeOver has the circle go on from this box without boxes that are lost, so many
// that nothing can be decided with them. sign is given the directory as it will be
// just before, and returns the roster's takeover. When it returns, this box decides
// alone, until others are let in; the spaces go on by themselves.
func (n *Node) TakeOver(ctx context.Context, lost []ident.BoxID, sign func(directory.View) (roster.Change, error)) error {
	for {
		g, err := n.mayTakeOver(ctx, lost)
		if err != nil {
			return err
		}
		note, at, err := n.recovery.Rehearse(g.rep.Replica, sign)
		if err != nil {
			return err
		}
		err = await(ctx, n.mail, func(done func(error)) {
			if last, err := g.rep.Log.LastIndex(); err != nil || last != at || n.groups[g.shard] != g || g.leads() {
				done(cmp.Or(err, errChanging))
				return
			}
			n.beginEra(g, note, done)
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
func (n *Node) mayTakeOver(ctx context.Context, lost []ident.BoxID) (*group, error) {
	type survivors struct {
		g      *group
		others []ident.BoxID
	}
	v, err := ask(ctx, n.mail, func() (survivors, error) {
		g := n.groups[ident.CircleShard]
		if g == nil {
			return survivors{}, n.whyNoGroup(lost)
		}
		return survivors{g, n.left(g, lost)}, n.judgeLoss(g, lost)
	})
	if err != nil && (!errors.Is(err, ErrEnoughLeft) || n.enoughVote(ctx, v.g.rep, v.others)) {
		return nil, err
	}
	return v.g, n.hasMost(ctx, v.g.rep, v.others, false)
}

// whyNoGroup sends the keeper of a box whose records wait to be healed to another one that is heard.
func (n *Node) whyNoGroup(lost []ident.BoxID) error {
	for _, box := range n.peers.Others() {
		if n.beats.alive(box) && !slices.Contains(lost, box) {
			return &SurvivorError{box, true}
		}
	}
	return ErrNoCircle
}

func (n *Node) judgeLoss(g *group, lost []ident.BoxID) error {
	for _, b := range lost {
		if n.beats.alive(b) {
			return fmt.Errorf("%w: %s", ErrNotLost, b.Short())
		}
	}
	if g.mem.Majority(g.mem.At(func(b ident.BoxID) bool { return !slices.Contains(lost, b) })) {
		return ErrEnoughLeft
	}
	return nil
}

// left returns the other boxes with a replica of the shard that are not lost.
func (n *Node) left(g *group, lost []ident.BoxID) []ident.BoxID {
	boxes := slices.Compact(slices.Sorted(maps.Values(g.mem.Boxes)))
	return slices.DeleteFunc(boxes, func(b ident.BoxID) bool { return b == n.cfg.Box || slices.Contains(lost, b) })
}

// hasMost returns an error unless every other box answers that its log of the shard
// has no more than the one here; with first, of those that have as much this box must
// be the first by ID.
func (n *Node) hasMost(ctx context.Context, rep *replica, others []ident.BoxID, first bool) error {
	mine := rep.LogEnd()
	for _, box := range others {
		r, err := n.askLog(ctx, box, rep.Shard)
		switch {
		case err != nil:
			return &SurvivorError{Box: box}
		case !r.Have:
		case r.End.Compare(mine) > 0, first && r.End == mine && box < n.cfg.Box:
			return &SurvivorError{box, true}
		}
	}
	return nil
}

// askLog asks a box where its log ends. It has none while it is lost, or behind its count.
func (n *Node) askLog(ctx context.Context, box ident.BoxID, shard ident.ShardID) (r stateReply, err error) {
	ctx, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	err = n.line.Call(ctx, box, serviceState, stateCall{Shard: shard, Log: true}, &r)
	return r, err
}

// enoughVote reports whether this box and the others that are left are a majority without those that cannot vote.
func (n *Node) enoughVote(ctx context.Context, rep *replica, others []ident.BoxID) bool {
	able := map[ident.BoxID]bool{n.cfg.Box: !rep.behind()}
	for _, box := range others {
		r, err := n.askLog(ctx, box, rep.Shard)
		able[box] = err != nil || r.Have
	}
	m := rep.Members()
	return !rep.apart() || m.Majority(m.At(func(b ident.BoxID) bool { return able[b] }))
}

// offerEras has this box go on with the spaces here that lost most of their voters
// to boxes that left the circle, where it has most of what is left; on the loop.
func (n *Node) offerEras() {
	for shard, g := range n.groups {
		if shard == ident.CircleShard || g.standing != placed && g.standing != unplaced || g.rep.failure() != nil || !g.leaderless() || !n.lostMost(g) {
			continue
		}
		move(&g.standing, offering)
		voters := g.voterBoxes()
		others := slices.DeleteFunc(n.left(g, nil), func(b ident.BoxID) bool { return !n.peers.Active(b) })
		n.spawn(func(ctx context.Context) {
			if err := n.offerEra(ctx, g.rep, voters, others); err != nil && ctx.Err() == nil {
				n.log.Info("space cannot go on yet", "shard", shard, "err", err)
			}
			n.mail.put(func() {
				if g.standing == offering {
					move(&g.standing, placed)
					n.circleNews() // which says whether it is
				}
			})
		})
	}
}

// leaderless reports whether nobody has led the group for long. A replica without a vote is not told that its
// leader is gone, but does not hear its box either.
func (g *group) leaderless() bool {
	return g.rep.leadless() >= apartAfter || g.lead != 0 && !g.n.beats.alive(g.leaderBox())
}

// lostMost reports whether those voters that are in the circle are no majority.
func (n *Node) lostMost(g *group) bool {
	return len(g.mem.Voters()) > 0 && !g.mem.Majority(g.mem.At(n.peers.Active))
}

// voterBoxes returns the boxes of the voters: of the half that is lost, while the
// membership is joint.
func (g *group) voterBoxes() []ident.BoxID {
	ids := g.mem.Voters()
	left := slices.DeleteFunc(slices.Clone(ids), func(id ident.ReplicaID) bool { return !g.n.peers.Active(g.boxOf(id)) })
	if g.mem.Joint() && member.Most(ids, left) {
		ids = g.mem.Outgoing()
	}
	var boxes []ident.BoxID
	for _, id := range ids {
		boxes = append(boxes, g.boxOf(id))
	}
	return boxes
}

func (n *Node) offerEra(ctx context.Context, rep *replica, voters, others []ident.BoxID) error {
	ctx, end := context.WithTimeout(ctx, offerFor)
	defer end()
	if err := n.hasMost(ctx, rep, others, true); err != nil {
		return err
	}
	var p directory.Placement
	err := n.Directory(func(v directory.View) error {
		p, _ = v.Placement(rep.Shard)
		return nil
	})
	if err != nil {
		return err
	}
	out, err := n.Command(ctx, directory.Command{BeginEra: &directory.BeginEra{
		Shard: rep.Shard, If: p.Version, Box: n.cfg.Box, Replica: recovery.NewNumber(p.Next), Voters: voters,
	}})
	if err == nil && out.Code != directory.Done {
		err = fmt.Errorf("era refused: %s", out.Code)
	}
	return err
}
