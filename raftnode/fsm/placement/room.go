package placement

import (
	"slices"

	"redhen/provision/ident"
)

// fill says how near a bound is. A copy moves on from a box that is nearlyFull, and only to one that stays
// roomy: the gap between the two keeps it from going to and fro.
type fill int

const (
	roomy      fill = iota // an eighth is left
	snug                   // a sixteenth
	nearlyFull             // less
	overfull
)

func fillOf(used, bound int64) fill {
	switch {
	case used > bound:
		return overfull
	case used > bound-bound/16:
		return nearlyFull
	case used > bound-bound/8:
		return snug
	}
	return roomy
}

// fillWith returns how full the box is with s on it: by its keeper's word, and by its disk.
func (b *load) fillWith(s Space) (word, disk fill) {
	placed, others, takes := b.placed, b.others, b.takes[s.Owner]
	if _, holds := s.on(b.ID); !holds {
		placed, others, takes = placed+s.Bytes, max(others, b.Used)+s.Bytes, takes+s.Bytes-s.Shared
	}
	if s.home(b) {
		if b.Disk > 0 {
			disk = fillOf(placed, b.Disk)
		}
		return roomy, disk
	}
	if b.Disk > 0 {
		disk = fillOf(placed, b.Disk-b.Reserved)
	}
	if b.Given > 0 {
		word = fillOf(others, b.Given)
	}
	if room, ok := b.Room[s.Owner]; ok {
		word = max(word, fillOf(takes, room))
	}
	if slices.Contains(b.Full, s.Owner) {
		word = max(word, nearlyFull)
	}
	return word, disk
}

// standing is what a box is to a space that it is willing to hold, the best first.
type standing int

const (
	keeps     standing = iota // it holds it, and has room
	invites                   // it has plenty of room for it
	crowds                    // it holds it, and is nearly full
	squeezes                  // it has just enough room for it
	overflows                 // it holds it, and more than it may
	waits                     // it has no room, but the space is empty: a new one has to begin somewhere
	noRoom
)

func (b *load) standing(s Space) standing {
	_, holds := s.on(b.ID)
	switch f := max(b.fillWith(s)); {
	case holds && f <= snug:
		return keeps
	case holds && f == nearlyFull:
		return crowds
	case holds:
		return overflows
	case f == roomy:
		return invites
	case f < overfull:
		return squeezes
	case s.Bytes == 0:
		return waits
	}
	return noRoom
}

// Lack is a box that has no room for a copy which a space lacks.
type Lack struct {
	Shard ident.ShardID
	Box   ident.BoxID
	// ByWord says that its keeper gives too little; else its disk is too small.
	ByWord bool
}

// Lacks returns the boxes that would get a copy of a space if they had room.
func Lacks(boxes []Box, spaces []Space) (list []Lack) {
	p := newPlanner(boxes, spaces)
	for _, s := range spaces {
		if s.ID != ident.CircleShard {
			list = append(list, p.lacks(s)...)
		}
	}
	return list
}

func (p *planner) lacks(s Space) (list []Lack) {
	houses := map[ident.HouseID]bool{} // that have a copy, or will get one
	for _, b := range p.sorted {
		if b.willing(s) && b.standing(s) != noRoom {
			houses[b.House] = true
		}
	}
	for _, b := range p.sorted {
		if len(houses) < s.copies() && b.willing(s) && !houses[b.House] {
			word, _ := b.fillWith(s)
			list = append(list, Lack{s.ID, b.ID, word == overfull})
		}
	}
	return list
}

// willing reports whether the keeper lets the box hold s.
func (b *load) willing(s Space) bool {
	return b.Active && !b.Leaving && !slices.Contains(b.Refuses, s.Owner)
}
