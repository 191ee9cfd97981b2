package rules

import (
	"slices"
	"time"

	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/raftnode"
)

// findStoppedReplicas returns a detector for replicas that stopped for the given reason.
func findStoppedReplicas(code raftnode.FailureCode) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) { return sh.FailureReason, sh.Failure() == code })
	}
}

// findLostRaftLogs returns a fault detector for replicas that have lost their Raft log. If alone is
// set, the detector fires only while the repair has to wait for an offline house to return. If
// alone is not set, it fires only while the repair need not wait.
func findLostRaftLogs(alone bool) func(*ruleContext) []finding {
	return func(s *ruleContext) (list []finding) {
		apart := slices.ContainsFunc(s.report.Spaces, func(sp status.Space) bool { return sp.LacksQuorum })
		if waits := s.isIsolated() || apart && len(s.index.offlineHouses()) > 0; waits != alone {
			return nil
		}
		for _, f := range findStoppedReplicas(raftnode.FailureLogLost)(s) {
			f.messageArgs["houses"] = s.Translator.JoinList(s.index.offlineHouses())
			if alone && !s.isIsolated() {
				f.messageVariant = "third"
			}
			list = append(list, f)
		}
		return list
	}
}

// findSalvagedRaftLogs reports damaged Raft logs of which no other box had a copy, so that the box
// could keep only the entries that were still readable.
func findSalvagedRaftLogs(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) {
		return "salvaged", sh.LossyLogRepairCount > 0 && sh.FailureReason == ""
	})
}

// findDamagedJournals reports damaged journals, which hold writes that no other house has yet. The
// fault lasts until a user discards the journal.
func findDamagedJournals(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) {
		return "kept as " + sh.QuarantinedJournalName, sh.QuarantinedJournalName != "" && !IsCatalogLossRecord(sh.QuarantinedJournalName)
	})
}

// findRepairedChunks reports corrupt or missing chunks of file content that a box has repaired.
// Other fault rules report repaired state files and Raft logs.
func findRepairedChunks(s *ruleContext) (list []finding) {
	for _, st := range s.BoxStatuses {
		n := 0
		spaces := s.spacesWhere(func(sp status.Space) bool {
			count := repairedChunkCount(s.index.shardStatus(st.Box, sp.ID))
			n += max(count, 0)
			return count > 0
		})
		if n > 0 {
			list = append(list, s.boxFinding(st.Box, "spaces", status.ListSpaceTitles(s.Translator, spaces), "were", s.Translator.FormatCount(n, "were"),
				"pieces", s.Translator.Translate("pieces", "n", n, "number", i18n.Capitalize(s.Translator.Number(n)))))
		}
	}
	return list
}

// repairedChunkCount returns how many of a replica's repairs were repairs of chunks.
func repairedChunkCount(sh raftnode.ShardStatus) int {
	return sh.RepairCount - sh.StateRepairCount - sh.LogRepairCount
}

func findRebuiltReplicaStates(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) { return "restored", sh.StateRepairCount > 0 })
}

func findRepairedRaftLogs(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) {
		return "renumbered", sh.LogRepairCount > sh.LossyLogRepairCount && sh.FailureReason == ""
	})
}

// findCatalogLoss reports the catalogs (file indexes of spaces) that were damaged and could be
// restored only in part. The fault lasts until a user discards the file that records the loss.
func findCatalogLoss(s *ruleContext) []finding {
	isInBackup := false
	list := s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) {
		isLoss := IsCatalogLossRecord(sh.QuarantinedJournalName)
		isInBackup = isInBackup || isLoss && s.Recovery.Offered[sh.Shard]
		return "noted in " + sh.QuarantinedJournalName, isLoss
	})
	if isInBackup {
		for i := range list {
			list[i].messageVariant = variantInBackup
		}
	}
	return list
}

// withSingleBoxVariant wraps the fault detector find so that its faults use the alternative wording
// named "only" if the circle has a single box. That wording does not promise a repair from another
// house.
func withSingleBoxVariant(find func(*ruleContext) []finding) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		list := find(s)
		for i := range list {
			if len(s.BoxStatuses) == 1 && len(s.BoxStatuses[0].OtherBoxes) == 0 {
				list[i].messageVariant = "only"
			}
		}
		return list
	}
}

// findRepairedJournals reports journals (on-disk queues of a box's uncommitted writes) that were
// damaged and were restored from their backup copy.
func findRepairedJournals(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) { return "journal", sh.JournalRepaired })
}

// rollbackStatus describes how a disk that lost confirmed writes has affected a replica.
type rollbackStatus = raftnode.RollbackStatus

// findDiskRollbacks returns a detector for replicas whose rollback status satisfies match. A disk
// has rolled back if it lost writes that it had confirmed, which can also make replicas diverge.
func findDiskRollbacks(match func(rollbackStatus) bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) { return "card", match(sh.DiskRollback) })
	}
}

// findBoxesIgnoringThisBox reports boxes that do not recognize this box. Most likely their disk was
// restored from a copy made before the two boxes met.
func findBoxesIgnoringThisBox(s *ruleContext) (list []finding) {
	for _, b := range s.Circle.Boxes {
		if s.Expulsion == nil && s.SplitBrain == nil && s.index.isIgnoredBy(b.ID) { // report it only if neither this box's removal from the circle nor a split brain explains why b ignores this box
			list = append(list, s.boxFinding(b.ID))
		}
	}
	return list
}

// scrubOverdueAfter is how long a box may go without a complete scrub before a fault is reported.
const scrubOverdueAfter = 45 * 24 * time.Hour

// findMaintenanceErrors returns a detector for replicas whose maintenance fails, either because of
// a corrupt state file that no other house can replace or for any other reason.
func findMaintenanceErrors(isStateCorrupt bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) {
			code := sh.HousekeepingFailure()
			return sh.HousekeepingError, code != raftnode.FailureNone && (code == raftnode.FailureStateCorruptNoPeer) == isStateCorrupt
		})
	}
}

// findOverdueScrubs reports boxes that have not completed a scrub within scrubOverdueAfter.
func findOverdueScrubs(s *ruleContext) (list []finding) {
	for _, st := range s.BoxStatuses {
		last := status.TimeFromMillis(max(st.Maintenance.Scrub.LastPass.FinishedAt, st.Maintenance.Scrub.FirstStartedAt))
		if !last.IsZero() && s.Now.Sub(last) > scrubOverdueAfter {
			list = append(list, s.boxFinding(st.Box, "for", s.Translator.FormatDuration(s.Now.Sub(last))))
		}
	}
	return list
}
