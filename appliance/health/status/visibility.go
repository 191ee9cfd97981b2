package status

import (
	"slices"
	"time"

	"redhen/provision/ident"
)

// VisibleFaults are the faults that a person reads, the gravest first. What the calm line says already,
// what heals within minutes, and what only a keeper can mend, is left out; Faults has it all,
// for programs.
func (r Report) VisibleFaults(keeper bool) []Fault { return r.VisibleFaultsFor("", keeper) }

// VisibleFaultsFor is Told with what concerns the space of a name.
func (r Report) VisibleFaultsFor(name string, keeper bool) (list []Fault) {
	for _, f := range r.Faults {
		if !r.isVisible(f, keeper) && !f.affectsUser(name) {
			continue
		}
		if isOutageCode(f.Code) && r.Summary.Safety != LevelCritical {
			f.Severity = SeverityInfo // the line says how many houses have everything, and the tone stays calm
		}
		list = append(list, f)
	}
	slices.SortStableFunc(list, func(a, b Fault) int { return int(b.Severity) - int(a.Severity) })
	return list
}

// isOutageCode: the fault is that a house is not heard.
func isOutageCode(c FaultCode) bool {
	return c == CodeIsolated || c == CodePartitioned || c == CodeHouseOffline
}

func (r Report) isVisible(f Fault, keeper bool) bool {
	switch f.Code {
	case CodeReplicasNotVoting, CodeReplicasSyncing, CodeWritesUnreplicated, CodeReplicationUnknown: // they heal, and the calm line tells of copies
		return false
	case CodeSingleHouse:
		return keeper && r.Summary.Safety == LevelCritical
	case CodeIsolated, CodePartitioned, CodeHouseOffline, CodeDataMissing:
		if f.Code == CodeDataMissing && len(f.Spaces) > 0 { // nobody is waited for
			return keeper
		}
		if f.Code == CodeIsolated && r.Safe != VerdictSafe && r.Time.Sub(f.Since) >= isolationFaultDelay && !r.hasJustStarted() {
			return true
		}
		if f.Since.IsZero() || r.Time.Sub(f.Since) < offlineFaultDelay {
			return false
		}
		return keeper || f.Code == CodeIsolated || f.Code == CodeDataMissing
	case CodeDeparted, CodeExpelled, CodeSplitBrain, CodeSplitBrainSideChosen, CodeDiskFull, CodeDiskReadOnly, CodeJournalDamaged, CodeLogSalvaged, CodeCatalogLoss, CodeBoxStolen:
		return true
	}
	return keeper
}

// IsBoxOffline reports whether a box has not been heard for more than some minutes.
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

// isolationFaultDelay is how long a box may reach no other house before people are told what to do.
const isolationFaultDelay = time.Minute

// hasJustStarted reports whether this box has just started and has not heard another one yet.
func (r Report) hasJustStarted() bool {
	return slices.ContainsFunc(r.replication, func(k spaceReplication) bool { return k.JustStarted })
}
