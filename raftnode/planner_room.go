package raftnode

import (
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// addRoom gives a plan the sizes of spaces and the room of boxes, as far as they were told. Below level 2 none is,
// and nothing moves for room.
func (pl *planner) addRoom(v circlestate.View, boxes []placement.Box, spaces []placement.Space) {
	rooms := pl.tallies.Rooms(pl.cfg.Box)
	for i := range boxes {
		b, set, told := &boxes[i], v.BoxSettings(boxes[i].ID), rooms[boxes[i].ID]
		b.Disk, b.Reserved, b.Room, b.Full, b.Given = told.Disk, told.Reserved, set.Room, told.Full, 0
		// mutant: the plan goes by a figure from before
		if set.GivenHolds || told.Holds == set.Given {
			b.Given = set.Given
		}
		if b.Given > 0 && told.Holds == b.Given {
			b.Given = max(1, b.Given-told.Loose)
		}
	}
	// mutant: the plan hears no sizes
	pl.addSizes(spaces)
}

func (pl *planner) addSizes(spaces []placement.Space) {
	sizes := pl.tallies.Sizes(pl.peers.Others())
	for i, s := range spaces {
		spaces[i].Bytes, spaces[i].Shared = sizes[s.ID].Bytes, sizes[s.ID].Shared
	}
}

// Lacks is Node.Lacks.
func (pl *planner) Lacks() (list []placement.Lack) {
	_ = pl.circle.Directory(func(v circlestate.View) error { // without a circle nothing lacks
		if v.Roster() != nil && v.Formats() >= 2 {
			boxes, spaces := planInput(v, map[ident.ShardID]uint64{})
			pl.addRoom(v, boxes, spaces)
			list = placement.Lacks(boxes, spaces)
		}
		return nil
	})
	return list
}
