package status

import (
	"slices"
	"strings"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Why a copy stopped. isNewer: for something it does not know.
func isNewer(failed string) bool {
	return strings.Contains(failed, circlestate.ErrUnknown.Error()) || strings.Contains(failed, "this version of redhen does not know it")
}

func isLogLost(failed string) bool { return strings.Contains(failed, raftnode.ErrLogLost.Error()) }
func isListDamaged(failed string) bool {
	return strings.Contains(failed, raftnode.ErrStateDamaged.Error())
}

func isOtherStop(failed string) bool {
	return !isNewer(failed) && !isLogLost(failed) && !isListDamaged(failed)
}

func findStopped(why func(failed string) bool) func(*scene) []finding {
	return func(s *scene) []finding {
		return s.perBox(func(sh raftnode.ShardStatus) (string, bool) {
			return sh.Failed, sh.Failed != "" && why(sh.Failed)
		})
	}
}

// findLogLost tells of copies whose log is lost: of those that wait for a house to answer (alone), or of the others.
func findLogLost(alone bool) func(*scene) []finding {
	return func(s *scene) (list []finding) {
		apart := slices.ContainsFunc(s.report.Spaces, func(sp Space) bool { return sp.Apart })
		if waits := s.alone() || apart && len(s.tally.awayHouses()) > 0; waits != alone {
			return nil
		}
		for _, f := range findStopped(isLogLost)(s) {
			f.about["houses"] = s.Words.List(s.tally.awayHouses())
			if alone && !s.alone() {
				f.variant = "third"
			}
			list = append(list, f)
		}
		return list
	}
}

// findSalvaged tells of logs that nobody else had a copy of.
func findSalvaged(s *scene) []finding {
	return s.perBox(func(sh raftnode.ShardStatus) (string, bool) { return "salvaged", sh.Salvaged > 0 && sh.Failed == "" })
}

// findUnsent tells of damaged notes of what no other house has yet, until somebody gives them up.
func findUnsent(s *scene) []finding {
	return s.perBox(func(sh raftnode.ShardStatus) (string, bool) {
		return "kept as " + sh.Damaged, sh.Damaged != "" && !isLoss(sh.Damaged)
	})
}

// Unsent says what became of damaged notes, and what is lost once they are given up. It names
// files of the reader's own spaces alone.
func Unsent(w *i18n.Words, aside []raftnode.DamagedJournal, own func(ident.ShardID) bool) string {
	var losses, journals []raftnode.DamagedJournal
	for _, d := range aside {
		if isLoss(d.File) {
			losses = append(losses, d)
		} else {
			journals = append(journals, d)
		}
	}
	switch {
	case len(losses) == 0:
		return unsentWords(w, journals, own)
	case len(journals) == 0:
		return lossWords(w, losses, own)
	}
	return lossWords(w, losses, own) + " " + unsentWords(w, journals, own)
}

func unsentWords(w *i18n.Words, aside []raftnode.DamagedJournal, own func(ident.ShardID) bool) string {
	read := 0
	for _, d := range aside {
		read += d.Read
	}
	text := w.Say("unsent.text", "n", read)
	if read == 0 {
		text = w.Say("unsent.text.none")
	}
	return text + unsentLost(w, aside, own) + " " + w.Say("unsent.lost")
}

// findMended tells of pieces of files; lists and logs have rows of their own.
func findMended(s *scene) (list []finding) {
	for _, st := range s.Boxes {
		n := 0
		spaces := s.which(func(sp Space) bool {
			i := slices.IndexFunc(st.Shards, func(sh raftnode.ShardStatus) bool { return sh.Shard == sp.ID && pieces(sh) > 0 })
			if i >= 0 {
				n += pieces(st.Shards[i])
			}
			return i >= 0
		})
		if n > 0 {
			list = append(list, s.aboutBox(st.Box, "spaces", spacesWords(s.Words, spaces), "were", s.Words.Count(n, "were"),
				"pieces", s.Words.Say("pieces", "n", n, "number", i18n.Capital(s.Words.Number(n)))))
		}
	}
	return list
}

func pieces(sh raftnode.ShardStatus) int { return sh.Mended - sh.Rebuilt - sh.Renumbered }

func findMendedLists(s *scene) []finding {
	return s.perBox(func(sh raftnode.ShardStatus) (string, bool) { return "restored", sh.Rebuilt > 0 })
}

func findMendedLogs(s *scene) []finding {
	return s.perBox(func(sh raftnode.ShardStatus) (string, bool) {
		return "renumbered", sh.Renumbered > sh.Salvaged && sh.Failed == ""
	})
}
