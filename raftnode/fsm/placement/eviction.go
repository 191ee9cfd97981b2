package placement

import (
	"slices"

	"redhen/provision/ident"
)

// minHousesForEviction is how many willing houses must have all of a space before a refused copy goes without notice.
const minHousesForEviction = 2

// refusesSpace reports whether the keeper of a box does not host a space.
func (b Box) refusesSpace(s Space) bool {
	return s.ID != ident.CircleShard && slices.Contains(b.RefusedAccounts, s.Owner)
}

// retainedRefusers returns the boxes that go on holding s against their keeper's word, beside the willing ones that were chosen.
func (p *planner) retainedRefusers(s Space, willing []*boxLoad) []*boxLoad {
	// mutant: a refusal takes the copy at once
	refusing := slices.DeleteFunc(p.currentHolders(s), func(b *boxLoad) bool { return b.Leaving || !b.refusesSpace(s) })
	if s.countCompleteHouses(willing) >= min(minHousesForEviction, s.desiredCopies()) {
		return nil
	}
	underNotice := slices.DeleteFunc(slices.Clone(refusing), s.isNoticeExpired)
	if s.countCompleteHouses(slices.Concat(willing, underNotice)) == 0 {
		return refusing // nothing is destroyed that another box is about to take
	}
	return underNotice
}

// shouldRemoveLastReplicas reports whether the last copies of s go: no box takes it, and every notice is over.
func (p *planner) shouldRemoveLastReplicas(s Space) bool {
	holders := p.currentHolders(s)
	retained := slices.ContainsFunc(holders, func(b *boxLoad) bool { return !b.refusesSpace(s) || !s.isNoticeExpired(b) })
	return len(holders) > 0 && !retained && !slices.ContainsFunc(p.selectBoxes(s), func(b *boxLoad) bool { return !b.refusesSpace(s) })
}

func (s Space) isNoticeExpired(b *boxLoad) bool { return slices.Contains(s.NoticeExpiredBoxes, b.ID) }

// countCompleteHouses counts the houses in which one of the boxes has all of s.
func (s Space) countCompleteHouses(bs []*boxLoad) int {
	houses := map[ident.HouseID]bool{}
	for _, b := range bs {
		// mutant: a copy that has begun counts as whole
		if slices.Contains(s.CompleteBoxes, b.ID) {
			houses[b.House] = true
		}
	}
	return len(houses)
}

// NeedsCompletenessCheck reports whether a refused copy of s could go if it were known which boxes have all of it.
func (s Space) NeedsCompletenessCheck(boxes []Box) bool {
	var refusing, willing int
	for _, b := range boxes {
		switch _, holds := s.replicaOnBox(b.ID); {
		case !holds || !b.Active || b.Leaving:
		case b.refusesSpace(s):
			refusing++
		default:
			willing++
		}
	}
	return refusing > 0 && (willing >= min(minHousesForEviction, s.desiredCopies()) || len(s.NoticeExpiredBoxes) > 0)
}
