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

// spaceHosting classifies the houses, by name, according to whether they hold a space.
type spaceHosting struct {
	willingHouses  []string
	refusingHouses []string // houses whose keepers refuse to store the space
	leavingHouses  []string
	fullHouses     []string // houses that accept a replica but have no room for the data that it still lacks
	tooSmallHouses []string // houses that would accept a replica but were assigned none for lack of disk space
	placedHouses   []string // houses that are assigned a replica, even if their keeper refuses it
	noneReachable  bool     // no reachable box has a replica
}

// acceptsSpace reports whether the keeper of a box allows it to hold a space.
func (b BoxFacts) acceptsSpace(sf SpaceFacts) bool {
	return sf.ID == ident.CircleShard || !b.Leaving && !slices.Contains(b.RefusedUsers, sf.OwnerID)
}

// housesWith returns the sorted names of the houses that have a box that satisfies match.
func (t *factIndex) housesWith(match func(BoxFacts) bool) (names []string) {
	for _, b := range t.facts.Circle.Boxes {
		if match(b) {
			names = append(names, t.houseName(b.House))
		}
	}
	slices.SortFunc(names, collation.Compare)
	return slices.Compact(names)
}

// withoutNames returns a copy of names without the elements of excluded.
func withoutNames(names, excluded []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(excluded, name) })
}

func (t *factIndex) classifyHouses(sf SpaceFacts) (h spaceHosting) {
	h.willingHouses = t.housesWith(func(b BoxFacts) bool { return b.acceptsSpace(sf) })
	h.refusingHouses = withoutNames(t.housesWith(func(b BoxFacts) bool { return !b.Leaving }), h.willingHouses)
	h.leavingHouses = withoutNames(t.housesWith(func(b BoxFacts) bool { return b.Leaving }), slices.Concat(h.willingHouses, h.refusingHouses))
	h.placedHouses = t.housesWith(func(b BoxFacts) bool { return slices.Contains(sf.PlacementBoxes, b.ID) })
	h.fullHouses = withoutNames(t.housesWith(func(b BoxFacts) bool {
		return b.acceptsSpace(sf) && slices.Contains(sf.PlacementBoxes, b.ID) && t.isOutOfSpace(b.ID, sf.ID)
	}),
		t.housesWith(func(b BoxFacts) bool { return slices.Contains(sf.PlacementBoxes, b.ID) && !t.isOutOfSpace(b.ID, sf.ID) }))
	h.tooSmallHouses = t.housesWithoutSpace(sf.ID)
	h.noneReachable = len(sf.PlacementBoxes) > 0 && !slices.ContainsFunc(t.facts.Circle.Boxes, func(b BoxFacts) bool { return t.mayHaveReplica(b.ID, sf.ID) })
	return h
}

// shardStatus returns the status that a box reported for a shard, or the zero value if it reported
// none.
func (t *factIndex) shardStatus(box ident.BoxID, id ident.ShardID) (found raftnode.ShardStatus) {
	for _, sh := range t.statuses[box].Shards {
		if sh.Shard == id {
			return sh
		}
	}
	return found
}

// mayHaveReplica reports whether box is reachable and may hold a replica of the space id. A
// reachable box is assumed to hold one unless its status shows no trace of the space.
func (t *factIndex) mayHaveReplica(box ident.BoxID, id ident.ShardID) bool {
	if _, answered := t.statuses[box]; !answered {
		return t.connections[box].Kind != ConnOffline
	}
	sh := t.shardStatus(box, id)
	return sh.AppliedIndex > 0 || sh.Leader != "" || sh.FailureReason != ""
}

// isOutOfSpace reports whether the replica on a box lacks data that another replica may have,
// because the box has no free space.
func (t *factIndex) isOutOfSpace(box ident.BoxID, id ident.ShardID) bool {
	sh := t.shardStatus(box, id)
	if free, known := t.facts.FreeBytes[box]; sh.ReachedStorageLimit == 0 && (!known || free >= chunk.MaxSize) {
		return false
	}
	return sh.Replica != 0 && len(t.shardMembers(id)) > 1 && (sh.HasMissingChunks || t.countJournaledWrites(id) > sh.JournaledWrites)
}

// fillHosting records in s how many houses can hold the space, and whether only one house or none
// is left.
func (t *factIndex) fillHosting(s *Space, sf SpaceFacts) {
	h := t.classifyHouses(sf)
	t.hosting[sf.ID] = h
	s.UnwillingHouses, s.FullHouses = slices.Concat(h.refusingHouses, h.leavingHouses), slices.Concat(h.fullHouses, h.tooSmallHouses)
	s.PossibleCopies = max(1, min(sf.WantedCopies, len(h.willingHouses)-len(h.tooSmallHouses))-len(h.fullHouses))
	s.StayingHouses, s.Owner, s.logins, s.privateTitle = withoutNames(h.willingHouses, h.tooSmallHouses), sf.OwnerID, sf.MemberLogins, sf.PrivateTitle
	s.LostToEviction = sf.Loss != nil && len(sf.Loss.RefusingBoxes) > 0
	s.Lost = sf.Loss != nil || h.noneReachable && sf.MayHaveLostReplica && (len(h.placedHouses) == 0 || len(t.statuses) == len(t.boxes))
	if sf.ID == ident.CircleShard || s.Lost || sf.WantedCopies < 2 {
		return
	}
	switch offline := withoutNames(h.placedHouses, withoutNames(h.placedHouses, t.offlineHouses())); {
	case h.noneReachable && len(offline) == 1:
		s.SoleHolderHouse = offline[0]
	case len(h.willingHouses) == 1 && len(s.UnwillingHouses) > 0:
		s.SoleHolderHouse = h.willingHouses[0]
	case len(h.willingHouses) == 0 && len(h.placedHouses) == 1:
		s.SoleHolderHouse = h.placedHouses[0]
	}
	others := t.housesWith(func(b BoxFacts) bool { return b.ID != t.facts.LocalBoxID && b.acceptsSpace(sf) })
	if len(others) == 1 && len(h.willingHouses) == 2 {
		s.SoleHolderIfBoxLeaves = others[0]
	}
}

// DescribeLeaveRisk says whose files would be left in only one house, or in no willing house, if
// this box left the circle. It returns "" if there are no such files.
func (r Report) DescribeLeaveRisk(tr *i18n.Translator) string {
	list := slices.DeleteFunc(slices.Clone(r.Spaces), func(s Space) bool { return s.SoleHolderIfBoxLeaves == "" })
	text := r.describeOnlyWillingHouse(tr, r.House)
	if len(list) > 0 {
		text = tr.Translate("space.if-left", "spaces", listSpaceTitles(tr, list)) + text
	}
	return strings.TrimSpace(text)
}

// groupedFindings calls describe for each space and returns one finding (an occurrence of a fault)
// for each group of spaces with the same result. describe returns the name of the message variant
// to use, and the message's placeholders as alternating names and values. If pairs is nil, the
// space is skipped.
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
		list[i].messageVariant, list[i].spaces = variant, append(list[i].spaces, sp.Name)
		list[i].logins = append(list[i].logins, sp.logins...)
		list[i].messageArgs["spaces"] = listSpaceTitles(s.Translator, spaces[i])
	}
	return list
}

// describeUnwillingHouses says which houses refuse a space or are leaving. Each sentence is
// preceded by a space character.
func (s *ruleContext) describeUnwillingHouses(h spaceHosting) (text string) {
	add := func(key string, houses []string) {
		if len(houses) > 0 {
			text += " " + s.Translator.Translate(key, "n", len(houses), "houses", s.Translator.JoinList(houses))
		}
	}
	add("space.refused", h.refusingHouses)
	add("space.leaving", h.leavingHouses)
	if len(h.willingHouses) == 0 {
		add("space.unwilling", h.placedHouses)
	}
	return text
}

// listKeepers returns a translated list of the keepers of the boxes in the given houses.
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
		helpers := h.refusingHouses
		switch {
		case sp.SoleHolderHouse == "" || len(sp.Evictions) > 0:
			return "", nil
		case h.noneReachable:
			variant, helpers = "away", []string{sp.SoleHolderHouse}
		case len(h.refusingHouses) == 0:
			variant, helpers = "leaving", []string{sp.SoleHolderHouse}
		}
		return variant, []string{"house", sp.SoleHolderHouse, "why", s.describeUnwillingHouses(h), "keepers", s.listKeepers(helpers...)}
	})
}

func findRefusedReplicas(s *ruleContext) []finding {
	return s.groupedFindings(func(sp Space, h spaceHosting) (string, []string) {
		if sp.SoleHolderHouse != "" || sp.Lost || len(sp.Evictions) > 0 || len(h.refusingHouses) == 0 || len(h.willingHouses) >= sp.WantedCopies {
			return "", nil
		}
		return "", []string{"why", s.describeUnwillingHouses(h), "keepers", s.listKeepers(h.refusingHouses...)}
	})
}

// findFullHouses returns a fault detector for replicas that cannot be completed because houses have
// run out of disk space. If last is set, the detector reports the spaces that fit in at most one
// house. Otherwise it reports those that still fit in two or more.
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
