package status

import (
	"slices"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/raftnode"
)

type rollbackStatus = raftnode.RollbackStatus

// findDiskRollbacks tells of cards that forgot, and of copies that parted by it.
func findDiskRollbacks(match func(rollbackStatus) bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) { return "card", match(sh.Rollback) })
	}
}

// isKnownIncomplete reports whether a box lacks a part of a space, whatever it was once seen to have:
// its card forgot, or another box has what went past it.
func (t *factIndex) isKnownIncomplete(id ident.ShardID, box ident.BoxID) bool {
	for _, st := range t.facts.BoxStatuses {
		for _, sh := range st.Shards {
			if sh.Shard == id && (sh.Rollback.StillBehind && st.Box == box || sh.Rollback.HasUnmergedBranch && st.Box != box) {
				return true
			}
		}
	}
	return t.isIgnoredBy(box)
}

// isIgnoredBy reports whether a box is on, and has turned this one away for longer than a fire drill lasts.
func (t *factIndex) isIgnoredBy(box ident.BoxID) bool {
	return slices.ContainsFunc(t.facts.Links, func(l p2p.Link) bool { return l.Box == box && l.UnansweredFor > p2p.MaxSimulatedOutage })
}

// findIgnoringBoxes tells of cards that are older than the friendship.
func findIgnoringBoxes(s *ruleContext) (list []finding) {
	for _, b := range s.Circle.Boxes {
		if s.Expulsion == nil && s.SplitBrain == nil && s.index.isIgnoredBy(b.ID) { // else it is known why
			list = append(list, s.boxFinding(b.ID))
		}
	}
	return list
}
