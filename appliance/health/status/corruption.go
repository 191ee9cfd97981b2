package status

import (
	"slices"
	"strings"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// isNewerFormatError reports whether errText, the error of a stopped replica, says that the replica
// met data that needs a newer release.
func isNewerFormatError(errText string) bool {
	return strings.Contains(errText, circlestate.ErrUnknownCommand.Error()) || strings.Contains(errText, "this version of redhen does not know it")
}

func isLogLostError(errText string) bool {
	return strings.Contains(errText, raftnode.ErrLogLost.Error())
}
func isStateDamagedError(errText string) bool {
	return strings.Contains(errText, raftnode.ErrStateCorrupt.Error())
}

func isOtherStopError(errText string) bool {
	return !isNewerFormatError(errText) && !isLogLostError(errText) && !isStateDamagedError(errText)
}

// findStoppedReplicas returns a detector for stopped replicas whose error text satisfies match.
func findStoppedReplicas(match func(errText string) bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) {
			return sh.FailureReason, sh.FailureReason != "" && match(sh.FailureReason)
		})
	}
}

// findLostLogs returns a fault detector for replicas that have lost their Raft log. If alone is
// set, the detector fires only while the repair has to wait for an offline house to return. If
// alone is not set, it fires only while the repair need not wait.
func findLostLogs(alone bool) func(*ruleContext) []finding {
	return func(s *ruleContext) (list []finding) {
		apart := slices.ContainsFunc(s.report.Spaces, func(sp Space) bool { return sp.Partitioned })
		if waits := s.isIsolated() || apart && len(s.index.offlineHouses()) > 0; waits != alone {
			return nil
		}
		for _, f := range findStoppedReplicas(isLogLostError)(s) {
			f.messageArgs["houses"] = s.Translator.JoinList(s.index.offlineHouses())
			if alone && !s.isIsolated() {
				f.messageVariant = "third"
			}
			list = append(list, f)
		}
		return list
	}
}

// findSalvagedLogs reports damaged Raft logs of which no other box had a copy, so that the box
// could keep only the entries that were still readable.
func findSalvagedLogs(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) {
		return "salvaged", sh.SalvagedLogs > 0 && sh.FailureReason == ""
	})
}

// findDamagedJournals reports damaged journals, which hold writes that no other house has yet. The
// fault lasts until a user discards the journal.
func findDamagedJournals(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) {
		return "kept as " + sh.QuarantinedFile, sh.QuarantinedFile != "" && !isLossRecord(sh.QuarantinedFile)
	})
}

// DescribeQuarantined returns text for the user about damaged data that a box has set aside:
// journals of unreplicated writes, and records of files lost from a space's file index. The text
// says what was recovered and what is lost once they are discarded. It names only files in the
// spaces for which isOwn returns true.
func DescribeQuarantined(tr *i18n.Translator, quarantined []raftnode.QuarantinedJournal, isOwn func(ident.ShardID) bool) string {
	var losses, journals []raftnode.QuarantinedJournal
	for _, d := range quarantined {
		if isLossRecord(d.File) {
			losses = append(losses, d)
		} else {
			journals = append(journals, d)
		}
	}
	switch {
	case len(losses) == 0:
		return describeDamagedJournals(tr, journals, isOwn)
	case len(journals) == 0:
		return describeCatalogLoss(tr, losses, isOwn)
	}
	return describeCatalogLoss(tr, losses, isOwn) + " " + describeDamagedJournals(tr, journals, isOwn)
}

// describeDamagedJournals returns text that says how many writes were recovered from damaged
// journals (on-disk queues of uncommitted writes) and how many were lost. It names only files in
// the spaces for which isOwn returns true.
func describeDamagedJournals(tr *i18n.Translator, quarantined []raftnode.QuarantinedJournal, isOwn func(ident.ShardID) bool) string {
	read := 0
	for _, d := range quarantined {
		read += d.RecoveredWriteCount
	}
	text := tr.Translate("unsent.text", "n", read)
	if read == 0 {
		text = tr.Translate("unsent.text.none")
	}
	return text + describeLostWrites(tr, quarantined, isOwn) + " " + tr.Translate("unsent.lost")
}

// findRepairedChunks reports corrupt or missing chunks of file content that a box has repaired.
// Other fault rules report repaired state files and Raft logs.
func findRepairedChunks(s *ruleContext) (list []finding) {
	for _, st := range s.BoxStatuses {
		n := 0
		spaces := s.spacesWhere(func(sp Space) bool {
			i := slices.IndexFunc(st.Shards, func(sh raftnode.ShardStatus) bool { return sh.Shard == sp.ID && repairedChunkCount(sh) > 0 })
			if i >= 0 {
				n += repairedChunkCount(st.Shards[i])
			}
			return i >= 0
		})
		if n > 0 {
			list = append(list, s.boxFinding(st.Box, "spaces", listSpaceTitles(s.Translator, spaces), "were", s.Translator.FormatCount(n, "were"),
				"pieces", s.Translator.Translate("pieces", "n", n, "number", i18n.Capitalize(s.Translator.Number(n)))))
		}
	}
	return list
}

// repairedChunkCount returns how many of a replica's repairs were repairs of chunks.
func repairedChunkCount(sh raftnode.ShardStatus) int {
	return sh.Repairs - sh.StateRepairs - sh.LogRepairs
}

func findRebuiltStates(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) { return "restored", sh.StateRepairs > 0 })
}

func findRepairedLogs(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) {
		return "renumbered", sh.LogRepairs > sh.SalvagedLogs && sh.FailureReason == ""
	})
}
