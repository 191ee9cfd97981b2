package rules

import (
	"slices"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// isSilent reports whether the circle has marked a box as silent and the box is still offline.
func (fi *factIndex) isSilent(box ident.BoxID) bool {
	return fi.boxes[box].IsSilent && fi.connections[box].Kind == status.ConnOffline
}

// repairState says how far the copies of a space that silent boxes hold have been restored. Like
// the rest of the status it counts houses, so a second copy in one house replaces nothing.
func (fi *factIndex) repairState(sf facts.Space) status.RepairState {
	if !slices.ContainsFunc(sf.PlacementBoxes, fi.isSilent) {
		return status.RepairNotNeeded
	}
	leader, known := fi.leaderStatus(sf.ID)
	isPlaced := func(b facts.Box) bool { return slices.Contains(sf.PlacementBoxes, b.ID) }
	wanted := min(sf.WantedCopies, len(fi.housesWith(isPlaced)))
	able := fi.housesWith(func(b facts.Box) bool {
		return isPlaced(b) && fi.connections[b.ID].Kind != status.ConnOffline && !fi.isOutOfSpace(b.ID, sf.ID)
	})
	caughtUp := fi.housesWith(func(b facts.Box) bool {
		return isPlaced(b) && slices.ContainsFunc(leader.Members, func(m raftnode.MemberStatus) bool { return m.Box == b.ID && m.IsCaughtUp() })
	})
	counted := slices.DeleteFunc(slices.Clone(sf.PlacementBoxes), fi.isSilent)
	switch {
	case !known || len(able) < wanted || len(counted) < min(sf.WantedCopies, len(sf.PlacementBoxes)):
		return status.RepairBlocked
	case len(caughtUp) < wanted:
		return status.RepairRunning
	}
	return status.RepairDone
}

// repairVariant returns the message variant that says how far the copies on the given boxes have
// been restored. It returns "" unless all those boxes are silent.
func (c *ruleContext) repairVariant(boxes ...status.Box) string {
	if slices.ContainsFunc(boxes, func(b status.Box) bool { return !b.IsSilent }) {
		return ""
	}
	var states []status.RepairState
	for i, sf := range c.Circle.Spaces {
		if sf.ID == ident.CircleShard && !c.report.Spaces[i].ReplicationKnown {
			return string(status.RepairBlocked) // nothing is planned without a leader
		}
		if slices.ContainsFunc(boxes, func(b status.Box) bool { return slices.Contains(sf.PlacementBoxes, b.ID) }) {
			states = append(states, c.report.Spaces[i].Repair)
		}
	}
	for _, worst := range []status.RepairState{status.RepairBlocked, status.RepairRunning} {
		if slices.Contains(states, worst) {
			return string(worst)
		}
	}
	return string(status.RepairDone)
}

// withoutReplacedMembers returns the members of a shard without those on a silent box whose house
// has another, reachable member. The history of such a box says nothing about its house.
func (fi *factIndex) withoutReplacedMembers(members []raftnode.MemberStatus) []raftnode.MemberStatus {
	return slices.DeleteFunc(slices.Clone(members), func(m raftnode.MemberStatus) bool {
		return fi.isSilent(m.Box) && slices.ContainsFunc(members, func(o raftnode.MemberStatus) bool {
			return fi.houseIDByBox[o.Box] == fi.houseIDByBox[m.Box] && fi.connections[o.Box].Kind != status.ConnOffline
		})
	})
}
