package rules

import (
	"slices"
	"strings"

	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode"
)

// DescribeQuarantined returns text for the user about damaged data that a box has set aside:
// journals of unreplicated writes, and records of files lost from a space's file index. The text
// says what was recovered and what is lost once they are discarded. It names only files in the
// spaces for which isOwn returns true.
func DescribeQuarantined(tr *i18n.Translator, quarantined []raftnode.QuarantinedJournal, isOwn func(ident.ShardID) bool) string {
	var losses, journals []raftnode.QuarantinedJournal
	for _, d := range quarantined {
		if IsCatalogLossRecord(d.FileName) {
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
		text += " " + status.DescribePaths(tr, names)
	}
	return text
}

// IsCatalogLossRecord reports whether file, the name of a quarantined file, denotes a loss record. A box
// writes such a record when it can restore only part of a damaged catalog (the file index of a
// space).
func IsCatalogLossRecord(file string) bool { return strings.HasSuffix(file, statedir.SuffixLossReport) }

// describeCatalogLoss returns the text that tells a user what is lost on discarding records, the
// reports about file indexes (catalogs) that could be restored only in part. It names lost files
// only for the spaces for which isOwn returns true.
func describeCatalogLoss(tr *i18n.Translator, records []raftnode.QuarantinedJournal, isOwn func(ident.ShardID) bool) string {
	var names []string
	for _, d := range records {
		if isOwn(d.Space) {
			names = append(names, d.LostFileNames...)
		}
	}
	text := tr.Translate("loss.text")
	if len(names) > 0 {
		text += " " + status.DescribePaths(tr, names)
	}
	return text
}
