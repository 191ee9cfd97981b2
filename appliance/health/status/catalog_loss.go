package status

import (
	"strings"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// isLossRecord reports whether file, the name of a quarantined file, denotes a loss record. A box
// writes such a record when it can restore only part of a damaged catalog (the file index of a
// space).
func isLossRecord(file string) bool { return strings.HasSuffix(file, statedir.SuffixLossReport) }

// findCatalogLoss reports the catalogs (file indexes of spaces) that were damaged and could be
// restored only in part. The fault lasts until a user discards the file that records the loss.
func findCatalogLoss(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) {
		return "noted in " + sh.QuarantinedFile, isLossRecord(sh.QuarantinedFile)
	})
}

// withSingleBoxVariant wraps the fault detector find so that its faults use the alternative wording
// named "only" if the circle has a single box. That wording does not promise a repair from another
// house.
func withSingleBoxVariant(find func(*ruleContext) []finding) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		list := find(s)
		for i := range list {
			if len(s.BoxStatuses) == 1 && len(s.BoxStatuses[0].Boxes) == 0 {
				list[i].messageVariant = "only"
			}
		}
		return list
	}
}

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
		text += " " + describePaths(tr, names)
	}
	return text
}

// describePaths returns a sentence that names the first few paths and counts the rest.
func describePaths(tr *i18n.Translator, paths []string) string {
	shown := min(len(paths), maxListedLostWrites)
	return tr.Translate("unsent.names", "names", tr.FormatFileNames(paths[:shown], len(paths)-shown))
}

// lossKeySuffix returns the suffix that is appended to the translation key of a data loss event.
// The suffix selects different wording if the loss is in the circle state or if the event lists no
// paths.
func lossKeySuffix(l circlestate.DataLossEvent) (key string) {
	if l.Space == ident.CircleShard {
		key = ".circle"
	}
	if len(l.Paths) == 0 {
		key += ".unnamed"
	}
	return key
}
