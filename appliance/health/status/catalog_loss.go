package status

import (
	"strings"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// isLossRecord reports whether what a box keeps aside is the note of a list that was restored in part.
func isLossRecord(file string) bool { return strings.HasSuffix(file, statedir.SuffixLossReport) }

// findCatalogLoss tells of such lists, until somebody gives the rest up.
func findCatalogLoss(s *ruleContext) []finding {
	return s.findingsPerBox(func(sh raftnode.ShardStatus) (string, bool) {
		return "noted in " + sh.QuarantinedFile, isLossRecord(sh.QuarantinedFile)
	})
}

// withSingleBoxVariant has the faults of a circle's only box told in the words for that: nothing comes from another house.
func withSingleBoxVariant(find func(*ruleContext) []finding) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		list := find(s)
		for i := range list {
			if len(s.BoxStatuses) == 1 && len(s.BoxStatuses[0].Boxes) == 0 {
				list[i].variant = "only"
			}
		}
		return list
	}
}

// describeCatalogLoss says what is given up with such notes, and names the files of the reader's own spaces.
func describeCatalogLoss(tr *i18n.Translator, records []raftnode.QuarantinedJournal, isOwn func(ident.ShardID) bool) string {
	var names []string
	for _, d := range records {
		if isOwn(d.Space) {
			names = append(names, d.LostNames...)
		}
	}
	text := tr.Translate("loss.text")
	if len(names) > 0 {
		text += " " + describePaths(tr, names)
	}
	return text
}

// describePaths names the first of some files, and counts the rest.
func describePaths(tr *i18n.Translator, paths []string) string {
	shown := min(len(paths), maxLostNames)
	return tr.Translate("unsent.names", "names", tr.FormatFileNames(paths[:shown], len(paths)-shown))
}

// lossKeySuffix is what follows the code of such a row in the key of its words.
func lossKeySuffix(l circlestate.DataLossEvent) (key string) {
	if l.Space == ident.CircleShard {
		key = ".circle"
	}
	if len(l.Paths) == 0 {
		key += ".unnamed"
	}
	return key
}
