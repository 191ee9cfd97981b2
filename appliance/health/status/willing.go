package status

import (
	"slices"
	"strings"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode"
	"redhen/raftnode/storage/chunk"
)

// hosts says which houses keep a space, and which do not.
type hosts struct {
	willing   []string
	refusing  []string // by their keepers' word
	leaving   []string
	full      []string // of the willing: they lack something, and have no room for it
	cramped   []string // of the willing: they get no copy, since they have no room for it
	placed    []string // where the circle wants its copies, if need be against a keeper's word
	elsewhere bool     // no box in reach has a copy
}

// wants reports whether the keeper of a box lets it hold a space.
func (b BoxFacts) wants(sf SpaceFacts) bool {
	return sf.ID == ident.CircleShard || !b.Leaving && !slices.Contains(b.Refuses, sf.Account)
}

// housesWith names the houses that have such a box.
func (t *tally) housesWith(rule func(BoxFacts) bool) (names []string) {
	for _, b := range t.f.Circle.Boxes {
		if rule(b) {
			names = append(names, t.houseName(b.House))
		}
	}
	slices.SortFunc(names, collation.Compare)
	return slices.Compact(names)
}

func without(names, those []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(those, name) })
}

func (t *tally) hostsOf(sf SpaceFacts) (h hosts) {
	h.willing = t.housesWith(func(b BoxFacts) bool { return b.wants(sf) })
	h.refusing = without(t.housesWith(func(b BoxFacts) bool { return !b.Leaving }), h.willing)
	h.leaving = without(t.housesWith(func(b BoxFacts) bool { return b.Leaving }), slices.Concat(h.willing, h.refusing))
	h.placed = t.housesWith(func(b BoxFacts) bool { return slices.Contains(sf.Placed, b.ID) })
	h.full = without(t.housesWith(func(b BoxFacts) bool {
		return b.wants(sf) && slices.Contains(sf.Placed, b.ID) && t.stalled(b.ID, sf.ID)
	}),
		t.housesWith(func(b BoxFacts) bool { return slices.Contains(sf.Placed, b.ID) && !t.stalled(b.ID, sf.ID) }))
	h.cramped = t.cramped(sf.ID)
	h.elsewhere = len(sf.Placed) > 0 && !slices.ContainsFunc(t.f.Circle.Boxes, func(b BoxFacts) bool { return t.mayHave(b.ID, sf.ID) })
	return h
}

// shard is what a box says of a space; nothing where it did not answer.
func (t *tally) shard(box ident.BoxID, id ident.ShardID) (found raftnode.ShardStatus) {
	for _, sh := range t.answers[box].Shards {
		if sh.Shard == id {
			return sh
		}
	}
	return found
}

// mayHave reports whether a box is in reach, and has not said that it has nothing of a space.
func (t *tally) mayHave(box ident.BoxID, id ident.ShardID) bool {
	if _, answered := t.answers[box]; !answered {
		return t.reached[box].How != Away
	}
	sh := t.shard(box, id)
	return sh.Applied > 0 || sh.Leader != "" || sh.Failed != ""
}

// stalled reports whether the copy at a box lacks what another may have, for want of room.
func (t *tally) stalled(box ident.BoxID, id ident.ShardID) bool {
	sh := t.shard(box, id)
	if free, told := t.f.Free[box]; sh.Bound == 0 && (!told || free >= chunk.Size) {
		return false
	}
	return sh.Replica != 0 && len(t.members(id)) > 1 && (sh.Owes || t.journaled(id) > sh.Journaled)
}

// countHosts says of a space how many houses can keep it, and whether one is left, or none.
func (t *tally) countHosts(s *Space, sf SpaceFacts) {
	h := t.hostsOf(sf)
	t.hosts[sf.ID] = h
	s.Unwilling, s.Full = slices.Concat(h.refusing, h.leaving), slices.Concat(h.full, h.cramped)
	s.Possible = max(1, min(sf.Copies, len(h.willing)-len(h.cramped))-len(h.full))
	s.Staying, s.Owner, s.people, s.called = without(h.willing, h.cramped), sf.Account, sf.People, sf.Called
	s.GivenUp = sf.Loss != nil && len(sf.Loss.Refused) > 0
	s.Lost = sf.Loss != nil || h.elsewhere && sf.Bereaved && (len(h.placed) == 0 || len(t.answers) == len(t.boxes))
	if sf.ID == ident.CircleShard || s.Lost || sf.Copies < 2 {
		return
	}
	switch away := without(h.placed, without(h.placed, t.awayHouses())); {
	case h.elsewhere && len(away) == 1:
		s.Last = away[0]
	case len(h.willing) == 1 && len(s.Unwilling) > 0:
		s.Last = h.willing[0]
	case len(h.willing) == 0 && len(h.placed) == 1:
		s.Last = h.placed[0]
	}
	others := t.housesWith(func(b BoxFacts) bool { return b.ID != t.f.Self && b.wants(sf) })
	if len(others) == 1 && len(h.willing) == 2 {
		s.LastBeside = others[0]
	}
}

// IfLeft says whose files one house alone would keep if this box left, or no willing one; empty when nobody's.
func (r Report) IfLeft(w *i18n.Words) string {
	list := slices.DeleteFunc(slices.Clone(r.Spaces), func(s Space) bool { return s.LastBeside == "" })
	text := r.unwillingAfter(w, r.House)
	if len(list) > 0 {
		text = w.Say("space.if-left", "spaces", spacesWords(w, list)) + text
	}
	return strings.TrimSpace(text)
}

// alike makes one finding of all spaces of which the same is to be said.
func (s *scene) alike(say func(Space, hosts) (variant string, pairs []string)) (list []finding) {
	var said [][]string
	var spaces [][]Space
	for _, sp := range s.report.Spaces {
		variant, pairs := say(sp, s.tally.hosts[sp.ID])
		if pairs == nil {
			continue
		}
		all := append([]string{variant}, pairs...)
		i := slices.IndexFunc(said, func(other []string) bool { return slices.Equal(other, all) })
		if i < 0 {
			i, said, spaces, list = len(list), append(said, all), append(spaces, nil), append(list, about(pairs...))
		}
		spaces[i] = append(spaces[i], sp)
		list[i].variant, list[i].spaces = variant, append(list[i].spaces, sp.Name)
		list[i].people = append(list[i].people, sp.people...)
		list[i].about["spaces"] = spacesWords(s.Words, spaces[i])
	}
	return list
}

// whyNot says who does not keep a space; each sentence has a space before it.
func (s *scene) whyNot(h hosts) (text string) {
	say := func(key string, houses []string) {
		if len(houses) > 0 {
			text += " " + s.Words.Say(key, "n", len(houses), "houses", s.Words.List(houses))
		}
	}
	say("space.refused", h.refusing)
	say("space.leaving", h.leaving)
	if len(h.willing) == 0 {
		say("space.unwilling", h.placed)
	}
	return text
}

// keepersAt names who keeps the boxes of houses.
func (s *scene) keepersAt(houses ...string) string { return s.tally.keepersAt(houses...) }

func (t *tally) keepersAt(houses ...string) string {
	var names []string
	for _, b := range t.f.Circle.Boxes {
		name := orElse(b.Keeper, t.f.Words.Say("keeper-of", "box", b.Name))
		if slices.Contains(houses, t.houseName(b.House)) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return t.f.Words.List(names)
}

func findNoCopy(s *scene) []finding {
	return s.alike(func(sp Space, _ hosts) (string, []string) {
		if !sp.Lost {
			return "", nil
		}
		if sp.GivenUp {
			return "refused", []string{}
		}
		return "", []string{}
	})
}

func findLastCopy(s *scene) []finding {
	return s.alike(func(sp Space, h hosts) (variant string, pairs []string) {
		helpers := h.refusing
		switch {
		case sp.Last == "" || len(sp.Going) > 0:
			return "", nil
		case h.elsewhere:
			variant, helpers = "away", []string{sp.Last}
		case len(h.refusing) == 0:
			variant, helpers = "leaving", []string{sp.Last}
		}
		return variant, []string{"house", sp.Last, "why", s.whyNot(h), "keepers", s.keepersAt(helpers...)}
	})
}

func findRefused(s *scene) []finding {
	return s.alike(func(sp Space, h hosts) (string, []string) {
		if sp.Last != "" || sp.Lost || len(sp.Going) > 0 || len(h.refusing) == 0 || len(h.willing) >= sp.Wanted {
			return "", nil
		}
		return "", []string{"why", s.whyNot(h), "keepers", s.keepersAt(h.refusing...)}
	})
}

// findNoRoom tells of copies that full houses cannot complete; last: of those that leave one house at most.
func findNoRoom(last bool) func(*scene) []finding {
	return func(s *scene) []finding {
		return s.alike(func(sp Space, _ hosts) (variant string, pairs []string) {
			if len(sp.Full) == 0 || last != sp.Crowded() {
				return "", nil
			}
			if s.tally.byWord(sp.ID, sp.Full) {
				variant = "given"
			}
			return variant, []string{"houses", s.Words.List(sp.Full), "keepers", s.keepersAt(sp.Full...)}
		})
	}
}
