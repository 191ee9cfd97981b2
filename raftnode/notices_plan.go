package raftnode

import (
	"context"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// askEvery is the least time between two questions of the planner to all boxes.
const askEvery = 4 * time.Second

// doubt is a space of which no box may have anything.
type doubt struct {
	circlestate.LoseSpace
	holders []ident.BoxID         // placed, and in the circle
	circle  circlestate.Placement // of the circle's shard, which every member holds
	roster  int                   // the length of the roster
}

// heed returns the spaces as the plan must know them: with the notices that are over, and the boxes that have all of what is
// refused. Lost ones are left out, since there is nothing to copy from; the circle is told of them. asks: the boxes
// are to be asked again.
func (ns *notices) heed(ctx context.Context, boxes []placement.Box, spaces []placement.Space) (_ []placement.Space, asks bool) {
	var doubts []doubt
	_ = ns.circle.Directory(func(v circlestate.View) error { // the planner has just read it
		doubts = ns.doubts(v, boxes)
		spaces = slices.DeleteFunc(spaces, func(s placement.Space) bool { return v.Lost(s.ID) })
		release(v, boxes, spaces)
		return nil
	})
	waits := slices.ContainsFunc(spaces, func(s placement.Space) bool { return s.Waits(boxes) })
	if asks = waits || len(doubts) > 0; !asks || time.Since(ns.asked) < askEvery {
		return spaces, asks
	}
	ns.asked = time.Now()
	answers, err := ns.reporter.CircleStatus(ctx)
	if err != nil {
		return spaces, true
	}
	for i, s := range spaces {
		spaces[i].Whole = wholeAt(answers, s)
	}
	for _, d := range doubts {
		ns.judge(ctx, d, answers)
	}
	return spaces, true
}

// release tells each space at which boxes its notice is over. None is while a holder has yet to note its own as it holds:
// by the copy that goes it may know that it need not begin again.
func release(v circlestate.View, boxes []placement.Box, spaces []placement.Space) {
	unnoted := map[int]bool{}
	for _, b := range boxes {
		all, noted := v.Notices(b.ID), v.BoxSettings(b.ID).Refusals
		for i, s := range spaces {
			switch n := all[s.Owner]; {
			case !b.Active || n.Covers[s.ID].Replica == 0:
			case n.Over():
				spaces[i].Released = append(spaces[i].Released, b.ID)
			case n.Covers[s.ID].Last && n.Version != 0 && !n.Noted(noted[s.Owner]):
				unnoted[i] = true
			}
		}
	}
	for i := range unnoted {
		spaces[i].Released = nil
	}
}

// wholeAt returns the boxes whose placed replicas have every entry and every chunk, by the word of the leader.
func wholeAt(answers []Status, s placement.Space) (whole []ident.BoxID) {
	for _, st := range answers {
		lead := st.shard(s.ID)
		for _, m := range lead.Members {
			placed := slices.ContainsFunc(s.Replicas, func(r placement.Replica) bool {
				// With fewer than three voters, an old voter permanently stands in for a new one that
				// is placed at its box (see makeWay).
				return r.Box == m.Box && (r.ID == m.Replica || m.Voter && r.Role == placement.Voter)
			})
			if lead.Leads && !lead.Apart && placed && m.Alive && m.Complete() {
				whole = append(whole, m.Box)
			}
		}
	}
	return whole
}

// shard is what a box says of one; zero where it says nothing.
func (st Status) shard(id ident.ShardID) (sh ShardStatus) {
	if i := slices.IndexFunc(st.Shards, func(sh ShardStatus) bool { return sh.Shard == id }); i >= 0 {
		sh = st.Shards[i]
	}
	return sh
}

// doubts returns the spaces whose only state may have left with a box. That box may be back by now:
// if it merged after a takeover, its replicas have become branches. A space is not in doubt while its
// first replica is placed, because that replica has a state or creates one.
func (ns *notices) doubts(v circlestate.View, boxes []placement.Box) (list []doubt) {
	r := v.Roster()
	if v.Level() < 2 || r.Era() == 0 && !slices.ContainsFunc(boxes, func(b placement.Box) bool { return !b.Active }) {
		return nil
	}
	circle, _ := v.Placement(ident.CircleShard)
	for _, s := range v.Spaces() {
		p, _ := v.Placement(s.ID)
		d, begun := doubt{LoseSpace: circlestate.LoseSpace{Space: s.ID, If: p.Version}, circle: circle, roster: r.Len()}, false
		for _, one := range p.Replicas {
			if r.Active(one.Box) {
				d.holders, begun = append(d.holders, one.Box), begun || one.ID == p.Begins || int(one.ID) <= len(s.First)
			}
		}
		if p.Loss == nil && !begun && (ns.held[s.ID] != d.roster || len(d.holders) == 0) {
			list = append(list, d)
		}
	}
	return list
}

// judge declares a space lost when all its holders have answered and no box has a state of it.
func (ns *notices) judge(ctx context.Context, d doubt, answers []Status) {
	silent := func(box ident.BoxID) bool {
		return !slices.ContainsFunc(answers, func(st Status) bool { return st.Box == box })
	}
	mayExist := slices.ContainsFunc(d.holders, silent)
	for _, st := range answers {
		sh := st.shard(d.Space)
		// An empty replica never forgets its last leader. That leader counts only if its box is
		// in the circle and has not answered for itself.
		mayExist = mayExist || d.circle.NumberAt(sh.Leader) != 0 && silent(sh.Leader)
		if sh.Applied == 0 && sh.Failed == "" {
			continue
		}
		mayExist = true
		// A box that has not taken its place in the circle yet is about to retire its replicas, so
		// the space must be checked again.
		if slices.Contains(d.holders, st.Box) && st.shard(ident.CircleShard).Replica == d.circle.NumberAt(st.Box) {
			ns.held[d.Space] = d.roster
		}
	}
	if !mayExist && ns.decide(ctx, circlestate.Command{LoseSpace: &d.LoseSpace}) {
		ns.log.Warn("space is lost", "shard", d.Space)
	}
}

// end has the last copies of a space go, whose notices are over and which none of the boxes takes.
func (ns *notices) end(ctx context.Context, boxes []placement.Box, spaces []placement.Space, id ident.ShardID, version uint64) {
	s := spaces[slices.IndexFunc(spaces, func(s placement.Space) bool { return s.ID == id })]
	lose := circlestate.LoseSpace{Space: s.ID, If: version, Refused: true}
	for _, b := range boxes {
		if b.Active && !slices.Contains(b.Refuses, s.Owner) {
			lose.Full = append(lose.Full, b.ID)
		}
	}
	if ns.decide(ctx, circlestate.Command{LoseSpace: &lose}) {
		ns.log.Warn("last copy goes", "shard", s.ID)
	}
}
