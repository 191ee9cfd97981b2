package status

import (
	"slices"
	"strings"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// maxUnsentNames is how many lost changes are named.
const maxUnsentNames = 20

// findRecopied tells of notes that were made again from their second copy.
func findRecopied(s *scene) []finding {
	return s.perBox(func(sh raftnode.ShardStatus) (string, bool) { return "journal", sh.Recopied })
}

// unsentLost says how many changes damaged notes are known to have lost, and names those of the reader's own spaces.
func unsentLost(w *i18n.Words, aside []raftnode.DamagedJournal, own func(ident.ShardID) bool) string {
	var names []string
	n := 0
	for _, d := range aside {
		if n += len(d.Lost); own(d.Space) {
			names = append(names, d.Lost...)
		}
	}
	if n == 0 {
		return ""
	}
	text := " " + w.Say("unsent.count", "n", n)
	slices.Sort(names)
	if names = slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" }); len(names) > 0 {
		text += " " + lookAt(w, names)
	}
	return text
}

// allowsLoss reports whether something is lost while the fault lasts, or nobody can tell.
func (f Fault) allowsLoss() bool {
	return slices.Contains([]Code{
		CodeJournalDamaged, CodeLogSalvaged, CodeListLoss, CodeCardLost, CodeBytesMissing, CodeNoCopy,
		CodeAlone, CodeApart, CodeHouseAway, CodeSilent, CodeCardBehind,
	}, f.Code)
}

// BesideLoss narrows a sentence that begins with "Nothing is lost" to "This by itself loses
// nothing", if one of the faults means that something is or may be lost.
func BesideLoss(w *i18n.Words, faults []Fault, lost string) string {
	if rest, ok := strings.CutPrefix(lost, w.Say("lost.nothing")); ok && slices.ContainsFunc(faults, Fault.allowsLoss) {
		return w.Say("lost.not-by-this") + rest
	}
	return lost
}
