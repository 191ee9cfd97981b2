package status

import (
	"redhen/provision/ident"
	"redhen/raftnode"
)

type card = raftnode.CardStatus

// findForgetting tells of cards that forgot, and of copies that parted by it.
func findForgetting(rule func(card) bool) func(*scene) []finding {
	return func(s *scene) []finding {
		return s.perBox(func(sh raftnode.ShardStatus) (string, bool) { return "card", rule(sh.Card) })
	}
}

// provedShort reports whether a box lacks a part of a space, whatever it was once seen to have:
// its card forgot, or another box has what went past it.
func (t *tally) provedShort(id ident.ShardID, box ident.BoxID) bool {
	for _, st := range t.f.Boxes {
		for _, sh := range st.Shards {
			if sh.Shard == id && (sh.Card.Behind && st.Box == box || sh.Card.Branch && st.Box != box) {
				return true
			}
		}
	}
	return false
}
