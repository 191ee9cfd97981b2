package placement

import (
	"slices"

	"redhen/provision/ident"
)

// safeHouses is how many willing houses must have all of a space before a refused copy goes without notice.
const safeHouses = 2

// refuses reports whether the keeper of a box does not host a space.
func (b Box) refuses(s Space) bool {
	return s.ID != ident.CircleShard && slices.Contains(b.Refuses, s.Owner)
}

// bound returns the boxes that go on holding s against their keeper's word, beside the willing ones that were chosen.
func (p *planner) bound(s Space, willing []*load) []*load {
	// mutant: a refusal takes the copy at once
	refusing := slices.DeleteFunc(p.lastResort(s), func(b *load) bool { return b.Leaving || !b.refuses(s) })
	if s.wholeHouses(willing) >= min(safeHouses, s.copies()) {
		return nil
	}
	underNotice := slices.DeleteFunc(slices.Clone(refusing), s.released)
	if s.wholeHouses(slices.Concat(willing, underNotice)) == 0 {
		return refusing // nothing is destroyed that another box is about to take
	}
	return underNotice
}

// ends reports whether the last copies of s go: no box takes it, and every notice is over.
func (p *planner) ends(s Space) bool {
	holders := p.lastResort(s)
	kept := slices.ContainsFunc(holders, func(b *load) bool { return !b.refuses(s) || !s.released(b) })
	return len(holders) > 0 && !kept && !slices.ContainsFunc(p.choose(s), func(b *load) bool { return !b.refuses(s) })
}

func (s Space) released(b *load) bool { return slices.Contains(s.Released, b.ID) }

// wholeHouses counts the houses in which one of the boxes has all of s.
func (s Space) wholeHouses(bs []*load) int {
	houses := map[ident.HouseID]bool{}
	for _, b := range bs {
		// mutant: a copy that has begun counts as whole
		if slices.Contains(s.Whole, b.ID) {
			houses[b.House] = true
		}
	}
	return len(houses)
}

// Waits reports whether a refused copy of s could go if it were known which boxes have all of it.
func (s Space) Waits(boxes []Box) bool {
	var refusing, willing int
	for _, b := range boxes {
		switch _, holds := s.on(b.ID); {
		case !holds || !b.Active || b.Leaving:
		case b.refuses(s):
			refusing++
		default:
			willing++
		}
	}
	return refusing > 0 && (willing >= min(safeHouses, s.copies()) || len(s.Released) > 0)
}
