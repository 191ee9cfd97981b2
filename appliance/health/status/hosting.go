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

// spaceHosting says which houses keep a space, and which do not.
type spaceHosting struct {
	willing       []string
	refusing      []string // by their keepers' word
	leaving       []string
	full          []string // of the willing: they lack something, and have no room for it
	tooSmall      []string // of the willing: they get no copy, since they have no room for it
	placed        []string // where the circle wants its copies, if need be against a keeper's word
	noneReachable bool     // no box in reach has a copy
}

// acceptsSpace reports whether the keeper of a box lets it hold a space.
func (b BoxFacts) acceptsSpace(sf SpaceFacts) bool {
	return sf.ID == ident.CircleShard || !b.Leaving && !slices.Contains(b.RefusedUsers, sf.OwnerID)
}

// housesWith names the houses that have such a box.
func (t *factIndex) housesWith(match func(BoxFacts) bool) (names []string) {
	for _, b := range t.facts.Circle.Boxes {
		if match(b) {
			names = append(names, t.houseName(b.House))
		}
	}
	slices.SortFunc(names, collation.Compare)
	return slices.Compact(names)
}

func withoutNames(names, excluded []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(excluded, name) })
}

func (t *factIndex) classifyHouses(sf SpaceFacts) (h spaceHosting) {
	h.willing = t.housesWith(func(b BoxFacts) bool { return b.acceptsSpace(sf) })
	h.refusing = withoutNames(t.housesWith(func(b BoxFacts) bool { return !b.Leaving }), h.willing)
	h.leaving = withoutNames(t.housesWith(func(b BoxFacts) bool { return b.Leaving }), slices.Concat(h.willing, h.refusing))
	h.placed = t.housesWith(func(b BoxFacts) bool { return slices.Contains(sf.PlacedOn, b.ID) })
	h.full = withoutNames(t.housesWith(func(b BoxFacts) bool {
		return b.acceptsSpace(sf) && slices.Contains(sf.PlacedOn, b.ID) && t.isOutOfSpace(b.ID, sf.ID)
	}),
		t.housesWith(func(b BoxFacts) bool { return slices.Contains(sf.PlacedOn, b.ID) && !t.isOutOfSpace(b.ID, sf.ID) }))
	h.tooSmall = t.housesWithoutSpace(sf.ID)
	h.noneReachable = len(sf.PlacedOn) > 0 && !slices.ContainsFunc(t.facts.Circle.Boxes, func(b BoxFacts) bool { return t.mayHaveReplica(b.ID, sf.ID) })
	return h
}

// shardStatus is what a box says of a space; nothing where it did not answer.
func (t *factIndex) shardStatus(box ident.BoxID, id ident.ShardID) (found raftnode.ShardStatus) {
	for _, sh := range t.statuses[box].Shards {
		if sh.Shard == id {
			return sh
		}
	}
	return found
}

// mayHaveReplica reports whether a box is in reach, and has not said that it has nothing of a space.
func (t *factIndex) mayHaveReplica(box ident.BoxID, id ident.ShardID) bool {
	if _, answered := t.statuses[box]; !answered {
		return t.connections[box].Kind != ConnOffline
	}
	sh := t.shardStatus(box, id)
	return sh.Applied > 0 || sh.Leader != "" || sh.FailureReason != ""
}

// isOutOfSpace reports whether the copy at a box lacks what another may have, for want of room.
func (t *factIndex) isOutOfSpace(box ident.BoxID, id ident.ShardID) bool {
	sh := t.shardStatus(box, id)
	if free, known := t.facts.FreeBytes[box]; sh.LimitReached == 0 && (!known || free >= chunk.MaxSize) {
		return false
	}
	return sh.Replica != 0 && len(t.members(id)) > 1 && (sh.MissingChunks || t.journaledWrites(id) > sh.JournaledWrites)
}

// fillHosting says of a space how many houses can keep it, and whether one is left, or none.
func (t *factIndex) fillHosting(s *Space, sf SpaceFacts) {
	h := t.classifyHouses(sf)
	t.hosting[sf.ID] = h
	s.UnwillingHouses, s.FullHouses = slices.Concat(h.refusing, h.leaving), slices.Concat(h.full, h.tooSmall)
	s.PossibleCopies = max(1, min(sf.WantedCopies, len(h.willing)-len(h.tooSmall))-len(h.full))
	s.StayingHouses, s.Owner, s.logins, s.privateTitle = withoutNames(h.willing, h.tooSmall), sf.OwnerID, sf.Logins, sf.PrivateTitle
	s.LostToEviction = sf.Loss != nil && len(sf.Loss.RefusingBoxes) > 0
	s.Lost = sf.Loss != nil || h.noneReachable && sf.MayHaveLostReplica && (len(h.placed) == 0 || len(t.statuses) == len(t.boxes))
	if sf.ID == ident.CircleShard || s.Lost || sf.WantedCopies < 2 {
		return
	}
	switch offline := withoutNames(h.placed, withoutNames(h.placed, t.offlineHouses())); {
	case h.noneReachable && len(offline) == 1:
		s.LastHouse = offline[0]
	case len(h.willing) == 1 && len(s.UnwillingHouses) > 0:
		s.LastHouse = h.willing[0]
	case len(h.willing) == 0 && len(h.placed) == 1:
		s.LastHouse = h.placed[0]
	}
	others := t.housesWith(func(b BoxFacts) bool { return b.ID != t.facts.Self && b.acceptsSpace(sf) })
	if len(others) == 1 && len(h.willing) == 2 {
		s.LastHouseIfLeaving = others[0]
	}
}

// DescribeLeaveRisk says whose files one house alone would keep if this box left, or no willing one; empty when nobody's.
func (r Report) DescribeLeaveRisk(tr *i18n.Translator) string {
	list := slices.DeleteFunc(slices.Clone(r.Spaces), func(s Space) bool { return s.LastHouseIfLeaving == "" })
	text := r.describeOnlyWillingHouse(tr, r.House)
	if len(list) > 0 {
		text = tr.Translate("space.if-left", "spaces", listSpaceTitles(tr, list)) + text
	}
	return strings.TrimSpace(text)
}

// groupedFindings makes one finding of all spaces of which the same is to be said.
func (s *ruleContext) groupedFindings(describe func(Space, spaceHosting) (variant string, pairs []string)) (list []finding) {
	var groupKeys [][]string
	var spaces [][]Space
	for _, sp := range s.report.Spaces {
		variant, pairs := describe(sp, s.index.hosting[sp.ID])
		if pairs == nil {
			continue
		}
		all := append([]string{variant}, pairs...)
		i := slices.IndexFunc(groupKeys, func(other []string) bool { return slices.Equal(other, all) })
		if i < 0 {
			i, groupKeys, spaces, list = len(list), append(groupKeys, all), append(spaces, nil), append(list, newFinding(pairs...))
		}
		spaces[i] = append(spaces[i], sp)
		list[i].variant, list[i].spaces = variant, append(list[i].spaces, sp.Name)
		list[i].logins = append(list[i].logins, sp.logins...)
		list[i].args["spaces"] = listSpaceTitles(s.Translator, spaces[i])
	}
	return list
}

// describeUnwilling says who does not keep a space; each sentence has a space before it.
func (s *ruleContext) describeUnwilling(h spaceHosting) (text string) {
	add := func(key string, houses []string) {
		if len(houses) > 0 {
			text += " " + s.Translator.Translate(key, "n", len(houses), "houses", s.Translator.JoinList(houses))
		}
	}
	add("space.refused", h.refusing)
	add("space.leaving", h.leaving)
	if len(h.willing) == 0 {
		add("space.unwilling", h.placed)
	}
	return text
}

// listKeepers names who keeps the boxes of houses.
func (s *ruleContext) listKeepers(houses ...string) string { return s.index.listKeepers(houses...) }

func (t *factIndex) listKeepers(houses ...string) string {
	var names []string
	for _, b := range t.facts.Circle.Boxes {
		name := stringOr(b.Keeper, t.facts.Translator.Translate("keeper-of", "box", b.Name))
		if slices.Contains(houses, t.houseName(b.House)) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return t.facts.Translator.JoinList(names)
}

func findLostSpaces(s *ruleContext) []finding {
	return s.groupedFindings(func(sp Space, _ spaceHosting) (string, []string) {
		if !sp.Lost {
			return "", nil
		}
		if sp.LostToEviction {
			return "refused", []string{}
		}
		return "", []string{}
	})
}

func findLastCopy(s *ruleContext) []finding {
	return s.groupedFindings(func(sp Space, h spaceHosting) (variant string, pairs []string) {
		helpers := h.refusing
		switch {
		case sp.LastHouse == "" || len(sp.Evictions) > 0:
			return "", nil
		case h.noneReachable:
			variant, helpers = "away", []string{sp.LastHouse}
		case len(h.refusing) == 0:
			variant, helpers = "leaving", []string{sp.LastHouse}
		}
		return variant, []string{"house", sp.LastHouse, "why", s.describeUnwilling(h), "keepers", s.listKeepers(helpers...)}
	})
}

func findRefusedReplicas(s *ruleContext) []finding {
	return s.groupedFindings(func(sp Space, h spaceHosting) (string, []string) {
		if sp.LastHouse != "" || sp.Lost || len(sp.Evictions) > 0 || len(h.refusing) == 0 || len(h.willing) >= sp.WantedCopies {
			return "", nil
		}
		return "", []string{"why", s.describeUnwilling(h), "keepers", s.listKeepers(h.refusing...)}
	})
}

// findFullHouses tells of copies that full houses cannot complete; last: of those that leave one house at most.
func findFullHouses(last bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		return s.groupedFindings(func(sp Space, _ spaceHosting) (variant string, pairs []string) {
			if len(sp.FullHouses) == 0 || last != sp.FitsNoSecondHouse() {
				return "", nil
			}
			if s.index.isLimitedByKeeper(sp.ID, sp.FullHouses) {
				variant = "given"
			}
			return variant, []string{"houses", s.Translator.JoinList(sp.FullHouses), "keepers", s.listKeepers(sp.FullHouses...)}
		})
	}
}
