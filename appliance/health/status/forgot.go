package status

import (
	"slices"

	"redhen/provision/ident"
	"redhen/provision/p2p"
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
	return t.estranged(box)
}

// estranged reports whether a box is on, and has turned this one away for longer than a fire drill lasts.
func (t *tally) estranged(box ident.BoxID) bool {
	return slices.ContainsFunc(t.f.Links, func(l p2p.Link) bool { return l.Box == box && l.Ignored > p2p.MaxDead })
}

// findEstranged tells of cards that are older than the friendship.
func findEstranged(s *scene) (list []finding) {
	for _, b := range s.Circle.Boxes {
		if s.Outcast == nil && s.Parted == nil && s.tally.estranged(b.ID) { // else it is known why
			list = append(list, s.aboutBox(b.ID))
		}
	}
	return list
}
