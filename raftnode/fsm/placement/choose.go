package placement

import (
	"cmp"
	"slices"

	"redhen/provision/ident"
)

// boxSelection accumulates the boxes that are selected for one space.
type boxSelection struct {
	wantedBoxCount int
	boxes          []*boxLoad
	usedHouseIDs   map[ident.HouseID]bool
}

func (s *boxSelection) isComplete() bool { return len(s.boxes) >= s.wantedBoxCount }

func (s *boxSelection) contains(b *boxLoad) bool { return slices.Contains(s.boxes, b) }

func (s *boxSelection) add(b *boxLoad) {
	if !s.isComplete() && !s.contains(b) {
		s.boxes = append(s.boxes, b)
		s.usedHouseIDs[b.HouseID] = true
	}
}

// addOnePerNewHouse adds the first box of each house that is not in the selection yet.
func (s *boxSelection) addOnePerNewHouse(bs []*boxLoad) {
	for _, b := range bs {
		if !s.usedHouseIDs[b.HouseID] {
			s.add(b)
		}
	}
}

func (s *boxSelection) addAll(bs []*boxLoad) {
	for _, b := range bs {
		s.add(b)
	}
}

// selectBoxes returns the boxes that should hold s. If no box is suitable, it returns the active
// boxes that already hold s, so the result is empty only if there are none.
func (p *planner) selectBoxes(s Space) []*boxLoad {
	holders, tight, available := p.rankCandidates(s)
	c := &boxSelection{wantedBoxCount: s.desiredCopies(), usedHouseIDs: map[ident.HouseID]bool{}}
	if home := p.homeBox(s, holders, tight, available); home != nil {
		c.add(home)
	}
	c.addOnePerNewHouse(holders)
	c.addOnePerNewHouse(available)
	c.addOnePerNewHouse(tight)
	c.addAll(holders)
	c.addAll(available)
	if len(c.usedHouseIDs) < minHousesForEviction { // otherwise a second copy in one house is not worth a full disk
		c.addAll(tight)
	}
	if c.boxes = append(c.boxes, p.refusingBoxesToRetain(s, c.boxes)...); len(c.boxes) == 0 {
		c.addAll(p.currentHolders(s))
	}
	return c.boxes
}

// rankCandidates returns the boxes that may hold s in three groups, each sorted best first. The
// boxes in holders already hold s and have enough free space. Those in tight are short of space,
// whether or not they hold s. Those in available do not hold s and have plenty of space.
func (p *planner) rankCandidates(s Space) (holders, tight, available []*boxLoad) {
	for _, b := range p.sortedBoxes {
		switch fit := b.capacityFitFor(s); {
		case !b.isWillingToHost(s) || fit == doesNotFit || s.isOfflineWithoutReplica(b):
		case fit == holdsWithFreeSpace:
			holders = append(holders, b)
		case fit == fitsEasily:
			available = append(available, b)
		default:
			tight = append(tight, b)
		}
	}
	for _, bs := range [][]*boxLoad{holders, tight} {
		slices.SortStableFunc(bs, func(a, b *boxLoad) int {
			ra, _ := s.replicaOnBox(a.ID)
			rb, _ := s.replicaOnBox(b.ID)
			return cmp.Or(cmp.Compare(a.capacityFitFor(s), b.capacityFitFor(s)),
				cmp.Compare(p.cancelRank(s, a), p.cancelRank(s, b)), cmp.Compare(ra.Role, rb.Role), cmp.Compare(ra.ID, rb.ID))
		})
	}
	slices.SortStableFunc(available, func(a, b *boxLoad) int {
		return cmp.Or(
			cmp.Compare(p.replacementScore(s, b), p.replacementScore(s, a)),
			cmp.Compare(p.houseWeight(a.HouseID, (*boxLoad).loadWeight), p.houseWeight(b.HouseID, (*boxLoad).loadWeight)),
			cmp.Compare(a.loadWeight(), b.loadWeight()))
	})
	return holders, tight, available
}

// isOwnersBox reports whether the owner of s is the keeper of the box.
func (s Space) isOwnersBox(b *boxLoad) bool {
	return s.OwnerAccountID != "" && b.KeeperAccountID == s.OwnerAccountID
}

// replacementScore returns 1 if b is the designated replacement of a box that holds s, and 0
// otherwise.
func (p *planner) replacementScore(s Space, b *boxLoad) int {
	if old, ok := p.replacedBoxByReplacement[b.ID]; ok {
		if _, held := s.replicaOnBox(old); held {
			return 1
		}
	}
	return 0
}

// currentHolders returns the active boxes that hold s, even if their keepers refuse to host it.
func (p *planner) currentHolders(s Space) []*boxLoad {
	return slices.DeleteFunc(p.activeBoxes(), func(b *boxLoad) bool {
		_, holds := s.replicaOnBox(b.ID)
		return !holds
	})
}

// assignRoles makes each of the replicas rs of a space a Raft voter or a learner. It picks one
// voter per house, or several if all replicas are in one house, and prefers replicas that already
// vote. The number of voters is odd and at most [MaxVoters], except that two houses have two
// voters. A box that is leaving the circle gets no vote if another box can have it, because the
// leaving box may be switched off, and a shard with two voters would then lose its quorum.
func (p *planner) assignRoles(s Space, rs []Replica) {
	byHouse := map[ident.HouseID]int{} // index of the best replica in each house
	order := p.voterCandidates(s, rs)
	slices.SortStableFunc(order, func(a, b int) int {
		boxA, boxB := p.boxes[rs[a].Box], p.boxes[rs[b].Box]
		return cmp.Or(
			cmp.Compare(rank(s.isAbsent(boxA)), rank(s.isAbsent(boxB))),
			cmp.Compare(rank(boxA.isSuperseded), rank(boxB.isSuperseded)),
			cmp.Compare(voterPreference(s, rs[a]), voterPreference(s, rs[b])),
			cmp.Compare(rs[a].ID, rs[b].ID))
	})
	var voters []int
	for _, i := range order {
		house := p.boxes[rs[i].Box].HouseID
		// mutant: place two voters in one house
		if _, ok := byHouse[house]; !ok {
			byHouse[house] = i
			voters = append(voters, i)
		}
	}
	limit := p.maxVoterCandidates(s, rs)
	if len(byHouse) == 1 {
		voters = order[:oddVoterCount(min(len(order), limit))]
	} else if voters = voters[:min(len(voters), limit)]; len(voters) > 2 {
		voters = voters[:oddVoterCount(len(voters))]
	}
	for i := range rs {
		rs[i].Role = Learner
		if slices.Contains(voters, i) {
			rs[i].Role = Voter
		}
	}
}

// nonLeavingIndexes returns the indexes of the replicas whose boxes are not leaving. If all boxes
// are leaving, it returns all indexes.
func (p *planner) nonLeavingIndexes(rs []Replica) []int {
	var all, stay []int
	for i, r := range rs {
		if all = append(all, i); !p.boxes[r.Box].IsRetiring {
			stay = append(stay, i)
		}
	}
	if len(stay) == 0 {
		return all
	}
	return stay
}

// voterPreference returns the sort key for choosing voters. Current voters come first, then
// learners, then new replicas.
func voterPreference(s Space, r Replica) int {
	if old, had := s.replicaOnBox(r.Box); had {
		return int(old.Role)
	}
	return int(Learner) + 1
}

// oddVoterCount returns the largest odd number that exceeds neither n nor [MaxVoters].
func oddVoterCount(n int) int { return min(n-1+n%2, MaxVoters) }

// changeReason returns a short description of why c changes the replicas of s. If several reasons
// apply, it returns the first that it finds.
func (p *planner) changeReason(s Space, c Change) string {
	old := len(s.Replicas)
	for _, r := range s.Replicas {
		b := p.boxes[r.Box]
		stays := slices.ContainsFunc(c.Replicas, func(n Replica) bool { return n.ID == r.ID })
		switch {
		case stays:
		case b == nil || !b.IsActive || b.IsRetiring:
			return "its box left"
		case slices.Contains(b.RefusedAccounts, s.OwnerAccountID):
			return "its keeper does not host it"
		case len(c.Replicas) < old:
			return "fewer copies wanted"
		default:
			return "a better place for a copy"
		}
	}
	switch {
	case old == 0:
		return "new"
	case len(c.Replicas) > old:
		return "another copy"
	}
	return "other voters"
}
