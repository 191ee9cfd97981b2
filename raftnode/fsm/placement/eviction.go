package placement

import (
	"slices"

	"redhen/provision/ident"
)

// minHousesForEviction is the number of houses that must have a complete copy of a space, and be
// willing to keep it, before a box whose keeper refuses the space may delete its replica without a
// notice period.
const minHousesForEviction = 2

// refusesSpace reports whether the keeper of the box refuses to host the space.
func (b Box) refusesSpace(s Space) bool {
	return s.ID != ident.CircleShard && slices.Contains(b.RefusedAccounts, s.OwnerAccountID)
}

// refusingBoxesToRetain returns the boxes that must keep holding s for now although their keepers
// refuse to host it. The argument willing lists the boxes that accept s and have been selected to
// hold it. The refusing boxes are retained only while too few of those have a complete copy.
func (p *planner) refusingBoxesToRetain(s Space, willing []*boxLoad) []*boxLoad {
	// mutant: evict a refused replica immediately
	refusing := slices.DeleteFunc(p.currentHolders(s), func(b *boxLoad) bool { return b.IsRetiring || !b.refusesSpace(s) })
	if s.countHousesWithCompleteCopy(willing) >= min(minHousesForEviction, s.desiredCopies()) {
		return nil
	}
	underNotice := slices.DeleteFunc(slices.Clone(refusing), s.isEvictionNoticeExpired)
	if s.countHousesWithCompleteCopy(slices.Concat(willing, underNotice)) == 0 {
		return refusing // no other box has a complete copy yet, so keep even the replicas whose notice period before deletion has ended
	}
	return underNotice
}

// shouldRemoveLastReplicas reports whether the last replicas of s should be removed. That is the
// case if no box accepts the space, and each box that holds it has given the owner an eviction
// notice whose period has expired.
func (p *planner) shouldRemoveLastReplicas(s Space) bool {
	holders := p.currentHolders(s)
	retained := slices.ContainsFunc(holders, func(b *boxLoad) bool { return !b.refusesSpace(s) || !s.isEvictionNoticeExpired(b) })
	return len(holders) > 0 && !retained && !p.awaitsOfflineBox(s) && !slices.ContainsFunc(p.selectBoxes(s), func(b *boxLoad) bool { return !b.refusesSpace(s) })
}

func (s Space) isEvictionNoticeExpired(b *boxLoad) bool {
	return slices.Contains(s.NoticeExpiredBoxes, b.ID)
}

// countHousesWithCompleteCopy returns the number of houses in which one of the given boxes has a complete
// copy of s.
func (s Space) countHousesWithCompleteCopy(bs []*boxLoad) int {
	houses := map[ident.HouseID]bool{}
	for _, b := range bs {
		// mutant: count a partial copy as complete during eviction
		if slices.Contains(s.BoxesWithCompleteCopy, b.ID) {
			houses[b.HouseID] = true
		}
	}
	return len(houses)
}

// NeedsCompletenessCheck reports whether the caller must find out which boxes have a complete copy
// of s, because the answer might allow a box whose keeper refuses s to delete its replica.
func (s Space) NeedsCompletenessCheck(boxes []Box) bool {
	var refusing, willing int
	for _, b := range boxes {
		switch _, holds := s.replicaOnBox(b.ID); {
		case !holds || !b.IsActive || b.IsRetiring:
		case b.refusesSpace(s):
			refusing++
		default:
			willing++
		}
	}
	return refusing > 0 && (willing >= min(minHousesForEviction, s.desiredCopies()) || len(s.NoticeExpiredBoxes) > 0)
}
