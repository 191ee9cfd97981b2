package status

import (
	"strings"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// isLossRecord reports whether a quarantined file is a loss record, which a box writes when it can
// restore a catalog only in part.
func isLossRecord(file string) bool { return strings.HasSuffix(file, statedir.SuffixLossReport) }

// findCatalogLoss reports partly restored catalogs, until a user discards the loss record.
func findCatalogLoss(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) {
		return "noted in " + sh.QuarantinedFile, isLossRecord(sh.QuarantinedFile)
	})
}

// withSingleBoxVariant wraps a detector so that it uses the "only" message variant if the circle
// has a single box. That variant does not promise a repair from another house.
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

// describeCatalogLoss says what is lost when loss records are discarded. It names the files in the
// spaces for which isOwn returns true.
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

// lossKeySuffix returns the suffix of the message key for a loss event, which follows the event
// code.
func lossKeySuffix(l circlestate.DataLossEvent) (key string) {
	if l.Space == ident.CircleShard {
		key = ".circle"
	}
	if len(l.Paths) == 0 {
		key += ".unnamed"
	}
	return key
}
