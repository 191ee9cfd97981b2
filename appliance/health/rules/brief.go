package rules

import (
	"reflect"
	"slices"

	"redhen/appliance/health/facts"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// A space is routine if it has all its copies and no box has anything to report about it. No fault
// names such a space. Its summary is no worse than that of a space with as many copies, so it cannot
// change what a user is told.

// WithoutRoutineSpaces returns f without most of the routine spaces, of which a circle with many albums
// has hundreds. It keeps the named spaces. The report of the result has the same faults and safety as
// that of f, and the same summary for a user whose space is named. Its counts of spaces are too low.
func (f Facts) WithoutRoutineSpaces(names ...string) Facts {
	if !f.isCircleSettled() {
		return f
	}
	c := routineCheck{index: newFactIndex(f)}
	for _, sf := range f.Circle.Spaces {
		if sf.ID != ident.CircleShard && slices.Contains(names, sf.Name) {
			leader, _ := c.index.leaderStatus(sf.ID)
			c.minHouses = max(c.minHouses, len(leader.Members))
		}
	}
	var kept []facts.Space
	var keptCopies []int // one routine space for each number of wanted copies stands for the others
	for i := range f.Circle.Spaces {
		switch sf := &f.Circle.Spaces[i]; {
		case sf.ID == ident.CircleShard || slices.Contains(names, sf.Name) || !c.isRoutine(sf):
			kept = append(kept, *sf)
		case !slices.Contains(keptCopies, sf.WantedCopies):
			keptCopies = append(keptCopies, sf.WantedCopies)
			kept = append(kept, *sf)
		}
	}
	f.Circle.Spaces = kept
	return f
}

// isCircleSettled reports whether nothing is going on that can concern a space with all its copies.
func (f *Facts) isCircleSettled() bool {
	// A box that has not answered may know of trouble.
	if len(f.BoxStatuses) != len(f.Circle.Boxes) {
		return false
	}
	// Several faults list the spaces that depend on a box which is going away.
	mayGoAway := func(b facts.Box) bool { return b.IsLeaving || b.IsSilent || len(b.RefusedUsers) > 0 }
	if slices.ContainsFunc(f.Circle.Boxes, mayGoAway) || len(f.Circle.RemovalPetitions) > 0 {
		return false
	}
	// This box may not speak for the circle.
	if f.Departure != nil || f.Expulsion != nil || f.SplitBrain != nil {
		return false
	}
	return len(f.CapacityShortages)+len(f.Bursts) == 0
}

// routineCheck finds the routine spaces of a settled circle.
type routineCheck struct {
	index *factIndex
	// minHouses is the number of copies of the named spaces. A space with fewer lowers their summary.
	minHouses int

	houses []ident.HouseID      // reused by hasAllCopies
	rest   raftnode.ShardStatus // reused by hasNews
}

func (c *routineCheck) isRoutine(sf *facts.Space) bool {
	f := &c.index.facts
	// Something is lost, or can be recovered.
	if sf.LossRecord != nil || len(f.LostFiles[sf.ID]) > 0 || f.Recovery.Offered[sf.ID] || f.Restore.BytesBySpace[sf.ID] > 0 {
		return false
	}
	// The faults of a service name its space, even if that has all its copies.
	if sf.IsBucket || sf.IsSite {
		return false
	}
	// The fault of a full disk finds the owners of deleted files by their personal spaces.
	if sf.OwnerName != "" && f.RetainedBytes[sf.OwnerID] > 0 {
		return false
	}
	// Writes wait at some box, which may have left the circle.
	for range c.index.backlogEntries(sf.ID) {
		return false
	}
	return !slices.ContainsFunc(c.index.shards[sf.ID], c.hasNews) && c.hasAllCopies(sf)
}

// hasNews reports whether a status says more than where its replica stands. Any field that is added
// later counts as news.
func (c *routineCheck) hasNews(sh boxShard) bool {
	c.rest = *sh.ShardStatus
	c.rest.Shard = 0
	c.rest.LocalReplicaID = 0
	c.rest.LeaderBox = ""
	c.rest.IsLeader = false
	c.rest.IsRaftGroupAsleep = false
	c.rest.Term = 0
	c.rest.AppliedIndex = 0
	c.rest.Members = nil
	return !reflect.ValueOf(&c.rest).Elem().IsZero()
}

// hasAllCopies reports whether the leader sees a complete voter in each of enough houses, exactly where
// the placement wants them, and whether no other house once had a copy.
func (c *routineCheck) hasAllCopies(sf *facts.Space) bool {
	f := &c.index.facts
	leader, _ := c.index.leaderStatus(sf.ID)
	c.houses = c.houses[:0]
	for _, m := range leader.Members {
		house, isMember := c.index.houseIDByBox[m.Box]
		isInPlace := isMember && slices.Contains(sf.PlacementBoxes, m.Box) && !slices.Contains(c.houses, house)
		if !isInPlace || !m.Online || !m.IsVoter || !m.IsComplete() {
			return false
		}
		c.houses = append(c.houses, house)
	}
	for _, key := range f.ReplicationHistory.keysByShard[sf.ID] {
		if !slices.ContainsFunc(leader.Members, func(m raftnode.MemberStatus) bool { return m.ReplicaID == key.ReplicaID }) {
			return false
		}
	}
	wanted := max(1, c.minHouses, min(sf.WantedCopies, len(f.Circle.Houses)))
	return len(c.houses) >= wanted && len(c.houses) == len(sf.PlacementBoxes)
}
