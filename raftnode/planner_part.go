package raftnode

import (
	"context"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// Boxes that part are shut out at once, so those that stay must be able to decide without them before. A parting that
// has its signatures waits for that: the plan takes their votes in the circle's shard, and the leader makes the change
// when the membership has followed. They keep their copies of spaces, which go on at both sides.

// withoutVotes returns a plan in which boxes that are about to part have no vote in the circle's shard.
func withoutVotes(v circlestate.View, boxes []placement.Box, spaces []placement.Space, plan []placement.Change) []placement.Change {
	parts := v.Parts()
	if len(parts) == 0 {
		return plan
	}
	boxes = slices.Clone(boxes)
	for i, b := range boxes {
		boxes[i].Leaving = b.Leaving || goes(parts[0], b.ID)
	}
	circle := slices.DeleteFunc(slices.Clone(spaces), func(s placement.Space) bool { return s.ID != ident.CircleShard })
	rest := slices.DeleteFunc(plan, func(c placement.Change) bool { return c.Shard == ident.CircleShard })
	return append(placement.Plan(boxes, circle), rest...)
}

func goes(part roster.Change, box ident.BoxID) bool {
	if theft, err := part.GoneBody(); err == nil {
		return theft.Box == box
	}
	body, _ := part.PartBody() // the directory has gathered it
	return slices.ContainsFunc(body.Boxes, func(l roster.Lost) bool { return l.Box == box })
}

// finishPartings makes the first parting that waits, if the boxes that stay, and are heard, decide without those that go.
func (pl *planner) finishPartings(ctx context.Context) (waits bool, _ error) {
	var parts []roster.Change
	err := pl.circle.Directory(func(v circlestate.View) error {
		parts = v.Parts()
		return nil
	})
	rep := pl.replicas.get(ident.CircleShard)
	if err != nil || len(parts) == 0 || rep == nil {
		return false, err
	}
	stays := func(b ident.BoxID) bool { return !goes(parts[0], b) && pl.peers.Active(b) && pl.peers.There(b) }
	// mutant: part before the votes have moved
	if m := rep.Members(); !m.Majority(m.At(stays)) {
		return true, nil
	}
	out, err := pl.settler.Command(ctx, circlestate.Command{Roster: &circlestate.RosterChange{Change: parts[0]}})
	if err == nil {
		pl.log.Info("boxes part", "outcome", string(out.Code))
	}
	return true, err
}
