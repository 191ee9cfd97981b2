package status

import (
	"slices"
	"time"

	"redhen/provision/ident"
)

// VisibleFaults returns the faults to show to a user, most severe first. It omits faults that the
// status summary already covers and faults that heal within minutes. For a user who is not a
// keeper, it also omits faults that only a keeper can fix. [Report.Faults] has the complete list,
// for scripts.
func (r Report) VisibleFaults(keeper bool) []Fault { return r.VisibleFaultsFor("", keeper) }

// VisibleFaultsFor is like [Report.VisibleFaults], but also returns the faults that concern the
// named space or user.
func (r Report) VisibleFaultsFor(name string, keeper bool) (list []Fault) {
	for _, f := range r.Faults {
		if !r.IsFaultVisible(f, keeper) && !f.affectsUser(name) {
			continue
		}
		if isOutageCode(f.Code) && r.Summary.Safety != LevelCritical {
			f.Severity = SeverityInfo // lower the severity: the status summary already says how many houses have all data
		}
		list = append(list, f)
	}
	slices.SortStableFunc(list, func(a, b Fault) int { return int(b.Severity) - int(a.Severity) })
	return list
}

// isOutageCode reports whether the fault means that a house is unreachable.
func isOutageCode(c FaultCode) bool {
	return c == CodeIsolated || c == CodePartitioned || c == CodeHouseOffline
}

// IsFaultVisible reports whether a fault is shown to keepers or, if keeper is false, to all users.
func (r Report) IsFaultVisible(f Fault, keeper bool) bool {
	switch f.Code {
	case CodeReplicasNotVoting, CodeReplicasSyncing, CodeWritesUnreplicated, CodeReplicationUnknown: // these faults clear by themselves, and the status summary reflects them
		return false
	case CodeSingleHouse:
		return keeper && r.Summary.Safety == LevelCritical
	case CodeIsolated, CodePartitioned, CodeHouseOffline, CodeDataMissing:
		if f.Code == CodeDataMissing && len(f.AffectedSpaces) > 0 { // the files are known to be lost, not merely held by an offline house
			return keeper
		}
		if f.Code == CodeIsolated && r.SafetyVerdict != VerdictSafe && r.Time.Sub(f.Since) >= isolationFaultDelay && !r.hasJustStarted() {
			return true
		}
		if f.Since.IsZero() || r.Time.Sub(f.Since) < offlineFaultDelay {
			return false
		}
		return keeper || f.Code == CodeIsolated || f.Code == CodeDataMissing
	case CodeTrafficCapReached, CodeThisBoxDeparted, CodeThisBoxExpelled, CodeSplitBrain, CodeSplitBrainSideChosen, CodeDiskFull, CodeInodesExhausted, CodeDiskReadOnly, CodeJournalDamaged, CodeRaftLogSalvaged, CodeCatalogLoss, CodeBoxStolen, CodeLastWritesUnknown:
		return true
	}
	return keeper
}

// IsBoxOffline reports whether a box has been unreachable for at least offlineFaultDelay.
func (r Report) IsBoxOffline(box ident.BoxID) bool {
	for _, h := range r.Houses {
		for _, b := range h.Boxes {
			if b.ID == box {
				return b.Connection.Kind == ConnOffline && r.Time.Sub(b.LastSeen) >= offlineFaultDelay
			}
		}
	}
	return false
}

// isolationFaultDelay is how long a box may be cut off from all other houses before users are told
// what to do.
const isolationFaultDelay = time.Minute

// hasJustStarted reports whether this box has just started and has not yet heard from another box.
func (r Report) hasJustStarted() bool {
	return slices.ContainsFunc(r.Replication, func(k SpaceReplication) bool { return k.BoxJustStarted })
}
