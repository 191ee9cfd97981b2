package status

import (
	"strings"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// isLoss reports whether what a box keeps aside is the note of a list that was restored in part.
func isLoss(file string) bool { return strings.HasSuffix(file, statedir.DotLoss) }

// findLoss tells of such lists, until somebody gives the rest up.
func findLoss(s *scene) []finding {
	return s.perBox(func(sh raftnode.ShardStatus) (string, bool) { return "noted in " + sh.Damaged, isLoss(sh.Damaged) })
}

// onlyBox has the faults of a circle's only box told in the words for that: nothing comes from another house.
func onlyBox(find func(*scene) []finding) func(*scene) []finding {
	return func(s *scene) []finding {
		list := find(s)
		for i := range list {
			if len(s.Boxes) == 1 && len(s.Boxes[0].Boxes) == 0 {
				list[i].variant = "only"
			}
		}
		return list
	}
}

// lossWords says what is given up with such notes, and names the files of the reader's own spaces.
func lossWords(w *i18n.Words, notes []raftnode.DamagedJournal, own func(ident.ShardID) bool) string {
	var names []string
	for _, d := range notes {
		if own(d.Space) {
			names = append(names, d.Lost...)
		}
	}
	text := w.Say("loss.text")
	if len(names) > 0 {
		text += " " + lookAt(w, names)
	}
	return text
}

// lookAt names the first of some files, and counts the rest.
func lookAt(w *i18n.Words, paths []string) string {
	shown := min(len(paths), maxUnsentNames)
	return w.Say("unsent.names", "names", w.Names(paths[:shown], len(paths)-shown))
}

// lossKey is what follows the code of such a row in the key of its words.
func lossKey(l circlestate.Loss) (key string) {
	if l.Space == ident.CircleShard {
		key = ".circle"
	}
	if len(l.Paths) == 0 {
		key += ".unnamed"
	}
	return key
}
