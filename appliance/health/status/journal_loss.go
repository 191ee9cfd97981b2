package status

import (
	"slices"
	"strings"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// maxLostNames is how many lost changes are named.
const maxLostNames = 20

// findRepairedJournals tells of notes that were made again from their second copy.
func findRepairedJournals(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) { return "journal", sh.JournalRepaired })
}

// describeLostWrites says how many changes damaged notes are known to have lost, and names those of the reader's own spaces.
func describeLostWrites(tr *i18n.Translator, quarantined []raftnode.QuarantinedJournal, isOwn func(ident.ShardID) bool) string {
	var names []string
	n := 0
	for _, d := range quarantined {
		if n += len(d.LostNames); isOwn(d.Space) {
			names = append(names, d.LostNames...)
		}
	}
	if n == 0 {
		return ""
	}
	text := " " + tr.Translate("unsent.count", "n", n)
	slices.Sort(names)
	if names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" }); len(names) > 0 {
		text += " " + describePaths(tr, names)
	}
	return text
}

// mayMeanDataLoss reports whether something is lost while the fault lasts, or nobody can tell.
func (f Fault) mayMeanDataLoss() bool {
	return slices.Contains([]FaultCode{
		CodeJournalDamaged, CodeLogSalvaged, CodeCatalogLoss, CodeRollbackDataLost, CodeDataMissing, CodeNoCopyLeft,
		CodeIsolated, CodePartitioned, CodeHouseOffline, CodeHouseLongOffline, CodeRollbackNotCaughtUp,
	}, f.Code)
}

// QualifyNoLossClaim narrows a sentence that begins with "Nothing is lost" to "This by itself loses
// nothing", if one of the faults means that something is or may be lost.
func QualifyNoLossClaim(tr *i18n.Translator, faults []Fault, lost string) string {
	if rest, ok := strings.CutPrefix(lost, tr.Translate("lost.nothing")); ok && slices.ContainsFunc(faults, Fault.mayMeanDataLoss) {
		return tr.Translate("lost.not-by-this") + rest
	}
	return lost
}
