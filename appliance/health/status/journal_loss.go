package status

import (
	"slices"
	"strings"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// maxListedLostWrites is the maximum number of lost changes that a message names.
const maxListedLostWrites = 20

// findRepairedJournals reports journals (on-disk queues of a box's uncommitted writes) that were
// damaged and were restored from their backup copy.
func findRepairedJournals(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) { return "journal", sh.JournalRepaired })
}

// describeLostWrites returns text that says how many changes are known to be lost from damaged
// journals (on-disk queues of uncommitted writes). It names the changed files only for the spaces
// for which isOwn returns true.
func describeLostWrites(tr *i18n.Translator, quarantined []raftnode.QuarantinedJournal, isOwn func(ident.ShardID) bool) string {
	var names []string
	n := 0
	for _, d := range quarantined {
		if n += len(d.LostFileNames); isOwn(d.Space) {
			names = append(names, d.LostFileNames...)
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

// mayMeanDataLoss reports whether data is lost, or nobody can tell whether it is, while the fault
// lasts.
func (f Fault) mayMeanDataLoss() bool {
	return slices.Contains([]FaultCode{
		CodeJournalDamaged, CodeLogSalvaged, CodeCatalogLoss, CodeRollbackDataLost, CodeDataMissing, CodeNoCopyLeft,
		CodeIsolated, CodePartitioned, CodeHouseOffline, CodeHouseLongOffline, CodeRollbackNotCaughtUp,
	}, f.Code)
}

// QualifyNoLossClaim keeps the text of one fault from claiming that nothing is lost while another
// fault says otherwise. If any of faults means that data is or may be lost, it replaces a leading
// "Nothing is lost" in the text lost with "This by itself loses nothing".
func QualifyNoLossClaim(tr *i18n.Translator, faults []Fault, lost string) string {
	if rest, ok := strings.CutPrefix(lost, tr.Translate("lost.nothing")); ok && slices.ContainsFunc(faults, Fault.mayMeanDataLoss) {
		return tr.Translate("lost.not-by-this") + rest
	}
	return lost
}
