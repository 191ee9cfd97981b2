package status

import (
	"slices"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/raftnode"
)

// rollbackStatus describes how a disk that lost confirmed writes has affected a replica.
type rollbackStatus = raftnode.RollbackStatus

// findDiskRollbacks returns a detector for replicas whose rollback status satisfies match. A disk
// has rolled back if it lost writes that it had confirmed, which can also make replicas diverge.
func findDiskRollbacks(match func(rollbackStatus) bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) { return "card", match(sh.DiskRollback) })
	}
}

// isKnownIncomplete reports whether box provably lacks part of the space id, even if its replica
// was once seen to be complete. That is the case if its disk lost acknowledged writes and it has
// not caught up, if another replica has diverged and holds writes that are not merged back yet, or
// if box does not answer the heartbeats of the local box.
func (t *factIndex) isKnownIncomplete(id ident.ShardID, box ident.BoxID) bool {
	for _, st := range t.facts.BoxStatuses {
		for _, sh := range st.Shards {
			if sh.Shard == id && (sh.DiskRollback.StillBehind && st.Box == box || sh.DiskRollback.HasUnmergedBranch && st.Box != box) {
				return true
			}
		}
	}
	return t.isIgnoredBy(box)
}

// isIgnoredBy reports whether box accepts connections from the local box but has not answered its
// heartbeats for longer than a simulated outage (a fire drill) can last.
func (t *factIndex) isIgnoredBy(box ident.BoxID) bool {
	return slices.ContainsFunc(t.facts.PeerLinks, func(l p2p.Link) bool { return l.Box == box && l.UnansweredFor > p2p.MaxSimulatedOutage })
}

// findIgnoringBoxes reports boxes that do not recognize this box. Most likely their disk was
// restored from a copy made before the two boxes met.
func findIgnoringBoxes(s *ruleContext) (list []finding) {
	for _, b := range s.Circle.Boxes {
		if s.Expulsion == nil && s.SplitBrain == nil && s.index.isIgnoredBy(b.ID) { // a removal of this box or a split brain would explain being ignored
			list = append(list, s.boxFinding(b.ID))
		}
	}
	return list
}
