package placement

import (
	"cmp"
	"slices"

	"redhen/provision/ident"
)

// A box is silent once no other box has heard from it for days, or once it is offline and a keeper
// has reported or replaced it. Its copies are then restored on other boxes without a signature.
//
// Invariants: silence removes no replica from a placement, and never lowers the number of voters.

// isAbsent reports whether the replica of s on b does not count towards the desired copies.
func (s Space) isAbsent(b *boxLoad) bool {
	return b.IsSilent || slices.Contains(s.UnfinishedBoxes, b.ID)
}

// isOfflineWithoutReplica reports whether b cannot be chosen for s because it is offline.
func (s Space) isOfflineWithoutReplica(b *boxLoad) bool {
	_, holds := s.replicaOnBox(b.ID)
	return b.IsOffline && !holds
}

// isBlockedBySilence reports whether silent boxes keep the Raft group of s from having a majority.
// Such a group cannot add a member, so a new replica would stay empty.
func (p *planner) isBlockedBySilence(s Space) bool {
	var voters, present, silent int
	for _, r := range s.Replicas {
		if r.Role != Voter {
			continue
		}
		voters++
		if b := p.boxes[r.Box]; b != nil && b.IsActive && b.IsSilent {
			silent++
		} else if b != nil && b.IsActive {
			present++
		}
	}
	return !s.HasLeader && silent > 0 && present <= voters/2
}

// absentAndSurplusBoxes returns the holders of s that stay in its placement in addition to the
// chosen boxes. An absent holder always stays. After it has returned, the surplus holders stay
// until every chosen box has caught up. The rules for refusals and retirement take precedence.
func (p *planner) absentAndSurplusBoxes(s Space, chosen []*boxLoad) []*boxLoad {
	// mutant: drop the replica of a silent box
	holders := p.currentHolders(s)
	hasSurplus := len(holders) > s.desiredCopies()
	awaitsCatchUp := slices.ContainsFunc(holders, func(b *boxLoad) bool {
		// A circle merge does not carry over which boxes are silent. Until they are marked again,
		// their replicas are recognized as surplus learners that are offline.
		r, _ := s.replicaOnBox(b.ID)
		return b.HasReturned || hasSurplus && b.IsOffline && r.Role == Learner && !s.isAbsent(b)
	}) && slices.ContainsFunc(chosen, func(b *boxLoad) bool { return !slices.Contains(s.CaughtUpBoxes, b.ID) })
	return slices.DeleteFunc(holders, func(b *boxLoad) bool {
		stays := s.isAbsent(b) || awaitsCatchUp || b.HasReturned && b.IsOffline
		return !stays || slices.Contains(chosen, b) || b.IsRetiring || b.refusesSpace(s)
	})
}

// cancelRank is 1 if the replica of s on b was added while a box that has now returned was silent,
// and has not caught up. Such a replica is the first to go, which cancels the needless copying.
func (p *planner) cancelRank(s Space, b *boxLoad) int {
	r, _ := s.replicaOnBox(b.ID)
	return rank(!slices.Contains(s.CaughtUpBoxes, b.ID) && slices.ContainsFunc(s.Replicas, func(older Replica) bool {
		return older.ID < r.ID && p.boxes[older.Box] != nil && p.boxes[older.Box].HasReturned
	}))
}

// rank returns a sort key that puts the elements last for which isLast is true.
func rank(isLast bool) int {
	if isLast {
		return 1
	}
	return 0
}

// compareUrgency orders the spaces for planning. Spaces with an absent holder come first, and among
// them those with the fewest copies left, so that they get the free disk space.
func (p *planner) compareUrgency(a, b Space) int {
	copiesLeft := func(s Space) int {
		holders := p.currentHolders(s)
		if !slices.ContainsFunc(holders, s.isAbsent) {
			return MaxReplicas
		}
		return len(slices.DeleteFunc(holders, s.isAbsent))
	}
	return cmp.Or(cmp.Compare(copiesLeft(a), copiesLeft(b)), cmp.Compare(a.ID, b.ID))
}

// voterCandidates returns the indexes of the replicas in rs that may vote. An absent replica may
// keep its vote, but does not get one.
func (p *planner) voterCandidates(s Space, rs []Replica) []int {
	all := p.nonLeavingIndexes(rs)
	eligible := slices.DeleteFunc(slices.Clone(all), func(i int) bool {
		old, _ := s.replicaOnBox(rs[i].Box)
		return old.Role != Voter && s.isAbsent(p.boxes[rs[i].Box])
	})
	if len(eligible) == 0 {
		return all
	}
	return eligible
}

// maxVoterCandidates returns how many of the replicas rs determine the number of voters. Absent and
// surplus replicas do not raise that number.
func (p *planner) maxVoterCandidates(s Space, rs []Replica) int {
	if s.ID == ident.CircleShard {
		return len(rs)
	}
	n := s.desiredCopies()
	for _, r := range rs {
		if p.boxes[r.Box].refusesSpace(s) {
			n++
		}
	}
	return n
}

// awaitsOfflineBox reports whether a box that is offline would take a replica of s if it were back.
func (p *planner) awaitsOfflineBox(s Space) bool {
	return slices.ContainsFunc(p.activeBoxes(), func(b *boxLoad) bool {
		return (b.IsOffline || b.IsSilent) && !b.IsRetiring && !b.refusesSpace(s) && b.capacityFitFor(s) != doesNotFit
	})
}
