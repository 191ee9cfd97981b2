package rules

import (
	"cmp"
	"slices"
	"time"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/maintenance/quota"
	"redhen/raftnode/storage/chunk"
)

// housesWith returns the sorted names of the houses that have a box that satisfies match.
func (fi *factIndex) housesWith(match func(facts.Box) bool) (names []string) {
	for _, b := range fi.boxesByHouseName {
		if match(b) {
			names = append(names, fi.houseName(b.HouseID))
		}
	}
	return slices.Compact(names)
}

func (fi *factIndex) classifyHouses(sf facts.Space) (h status.SpaceHosting) {
	h.WillingHouses = fi.housesWith(func(b facts.Box) bool { return b.AcceptsSpace(sf) })
	h.RefusingHouses = status.WithoutNames(fi.housesWith(func(b facts.Box) bool { return !b.IsLeaving }), h.WillingHouses)
	h.LeavingHouses = status.WithoutNames(fi.housesWith(func(b facts.Box) bool { return b.IsLeaving }), slices.Concat(h.WillingHouses, h.RefusingHouses))
	h.PlacedHouses = fi.housesWith(func(b facts.Box) bool { return slices.Contains(sf.PlacementBoxes, b.ID) })
	h.FullHouses = status.WithoutNames(fi.housesWith(func(b facts.Box) bool {
		return b.AcceptsSpace(sf) && slices.Contains(sf.PlacementBoxes, b.ID) && fi.isOutOfSpace(b.ID, sf.ID)
	}),
		fi.housesWith(func(b facts.Box) bool {
			return slices.Contains(sf.PlacementBoxes, b.ID) && !fi.isOutOfSpace(b.ID, sf.ID)
		}))
	h.TooSmallHouses = fi.housesWithoutSpace(sf.ID)
	h.NoneReachable = len(sf.PlacementBoxes) > 0 && !slices.ContainsFunc(fi.facts.Circle.Boxes, func(b facts.Box) bool { return fi.mayHaveReplica(b.ID, sf.ID) })
	return h
}

// shardStatus returns the status that a box reported for a shard, or the zero value if it reported
// none.
func (fi *factIndex) shardStatus(box ident.BoxID, id ident.ShardID) (found raftnode.ShardStatus) {
	if sh := fi.findShardStatus(box, id); sh != nil {
		return *sh
	}
	return found
}

// findShardStatus is like shardStatus, but returns nil if the box reported none.
func (fi *factIndex) findShardStatus(box ident.BoxID, id ident.ShardID) *raftnode.ShardStatus {
	for _, sh := range fi.shards[id] {
		if sh.box == box {
			return sh.ShardStatus
		}
	}
	return nil
}

// mayHaveReplica reports whether box is reachable and may hold a replica of the space id. A
// reachable box is assumed to hold one unless its status shows no trace of the space.
func (fi *factIndex) mayHaveReplica(box ident.BoxID, id ident.ShardID) bool {
	if _, answered := fi.boxStatuses[box]; !answered {
		return fi.connections[box].Kind != status.ConnOffline
	}
	sh := fi.shardStatus(box, id)
	return sh.AppliedIndex > 0 || sh.LeaderBox != "" || sh.FailureReason != ""
}

// isOutOfSpace reports whether the replica on a box lacks data that another replica may have,
// because the box has no free space.
func (fi *factIndex) isOutOfSpace(box ident.BoxID, id ident.ShardID) bool {
	if fi.blocksParkedWrites(box, id) {
		return true
	}
	sh := fi.shardStatus(box, id)
	if free, known := fi.facts.FreeBytesByBox[box]; sh.ReachedStorageLimit == 0 && (!known || free >= chunk.MaxSize) {
		return false
	}
	return sh.LocalReplicaID != 0 && len(fi.shardMembers(id)) > 1 && (sh.HasMissingChunks || fi.countJournaledWrites(id) > sh.JournaledWriteCount)
}

// fillHosting records in s how many houses can hold the space, and whether only one house or none
// is left.
func (fi *factIndex) fillHosting(s *status.Space, sf facts.Space) {
	h := fi.classifyHouses(sf)
	fi.spaceHosting[sf.ID] = h
	s.UnwillingHouses, s.FullHouses = slices.Concat(h.RefusingHouses, h.LeavingHouses), slices.Concat(h.FullHouses, h.TooSmallHouses)
	s.PossibleCopies = max(1, min(sf.WantedCopies, len(h.WillingHouses)-len(h.TooSmallHouses))-len(h.FullHouses))
	s.StayingHouses, s.OwnerID, s.MemberLogins, s.PrivateTitle = status.WithoutNames(h.WillingHouses, h.TooSmallHouses), sf.OwnerID, sf.MemberLogins, sf.PrivateTitle
	s.IsRecoverable = fi.facts.Recovery.Offered[sf.ID]
	s.LostToEviction = sf.LossRecord != nil && len(sf.LossRecord.RefusingBoxes) > 0
	s.Lost = sf.LossRecord != nil || h.NoneReachable && sf.MayHaveLostReplica && (len(h.PlacedHouses) == 0 || len(fi.boxStatuses) == len(fi.boxes))
	if sf.ID == ident.CircleShard || s.Lost || sf.WantedCopies < 2 {
		return
	}
	switch offline := status.WithoutNames(h.PlacedHouses, status.WithoutNames(h.PlacedHouses, fi.offlineHouses())); {
	case h.NoneReachable && len(offline) == 1:
		s.SoleHolderHouse = offline[0]
	case len(h.WillingHouses) == 1 && len(s.UnwillingHouses) > 0:
		s.SoleHolderHouse = h.WillingHouses[0]
	case len(h.WillingHouses) == 0 && len(h.PlacedHouses) == 1:
		s.SoleHolderHouse = h.PlacedHouses[0]
	}
	others := fi.housesWith(func(b facts.Box) bool { return b.ID != fi.facts.LocalBoxID && b.AcceptsSpace(sf) })
	if len(others) == 1 && len(h.WillingHouses) == 2 {
		s.SoleHolderIfBoxLeaves = others[0]
	}
}

// groupedFindings calls describe for each space and returns one finding (an occurrence of a fault)
// for each group of spaces with the same result. describe returns the name of the message variant
// to use, and the message's placeholders as alternating names and values. If pairs is nil, the
// space is skipped.
func (c *ruleContext) groupedFindings(describe func(status.Space, status.SpaceHosting) (variant string, pairs []string)) (list []finding) {
	var groupKeys [][]string
	var spaces [][]status.Space
	for _, sp := range c.report.Spaces {
		variant, pairs := describe(sp, c.index.spaceHosting[sp.ID])
		if pairs == nil {
			continue
		}
		all := append([]string{variant}, pairs...)
		i := slices.IndexFunc(groupKeys, func(other []string) bool { return slices.Equal(other, all) })
		if i < 0 {
			i, groupKeys, spaces, list = len(list), append(groupKeys, all), append(spaces, nil), append(list, newFinding(pairs...))
		}
		spaces[i] = append(spaces[i], sp)
		list[i].messageVariant, list[i].affectedSpaces = variant, append(list[i].affectedSpaces, sp.Name)
		list[i].affectedLogins = append(list[i].affectedLogins, sp.MemberLogins...)
	}
	for i := range list {
		list[i].messageArgs["spaces"] = status.ListSpaceTitles(c.Translator, spaces[i])
	}
	return list
}

// describeUnwillingHouses says which houses refuse a space or are leaving. Each sentence is
// preceded by a space character.
func (c *ruleContext) describeUnwillingHouses(h status.SpaceHosting) (text string) {
	add := func(key string, houses []string) {
		if len(houses) > 0 {
			text += " " + c.Translator.Translate(key, "n", len(houses), "houses", c.Translator.JoinList(houses))
		}
	}
	add("space.refused", h.RefusingHouses)
	add("space.leaving", h.LeavingHouses)
	if len(h.WillingHouses) == 0 {
		add("space.unwilling", h.PlacedHouses)
	}
	return text
}

// listKeepers returns a translated list of the keepers of the boxes in the given houses.
func (fi *factIndex) listKeepers(houses ...string) string {
	var names []string
	for _, b := range fi.facts.Circle.Boxes {
		name := cmp.Or(b.KeeperName, fi.facts.Translator.Translate("keeper-of", "box", b.Name))
		if slices.Contains(houses, fi.houseName(b.HouseID)) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return fi.facts.Translator.JoinList(names)
}

func findLostSpaces(s *ruleContext) []finding {
	return s.groupedFindings(func(sp status.Space, _ status.SpaceHosting) (string, []string) {
		if !sp.Lost {
			return "", nil
		}
		if variant := s.Recovery.variantFor(sp.ID); variant == variantInBackup || variant == variantUnchecked {
			return variant, []string{}
		}
		if sp.LostToEviction {
			return "refused", []string{}
		}
		return "", []string{}
	})
}

func findSpacesWithOneCopyLeft(s *ruleContext) []finding {
	return s.groupedFindings(func(sp status.Space, h status.SpaceHosting) (variant string, pairs []string) {
		helpers := h.RefusingHouses
		switch {
		case sp.SoleHolderHouse == "" || len(sp.PendingEvictions) > 0:
			return "", nil
		case h.NoneReachable:
			variant, helpers = "away", []string{sp.SoleHolderHouse}
		case len(h.RefusingHouses) == 0:
			variant, helpers = "leaving", []string{sp.SoleHolderHouse}
		}
		return variant, []string{"house", sp.SoleHolderHouse, "why", s.describeUnwillingHouses(h), "keepers", s.index.listKeepers(helpers...)}
	})
}

func findRefusedReplicas(s *ruleContext) []finding {
	return s.groupedFindings(func(sp status.Space, h status.SpaceHosting) (string, []string) {
		if sp.SoleHolderHouse != "" || sp.Lost || len(sp.PendingEvictions) > 0 || len(h.RefusingHouses) == 0 || len(h.WillingHouses) >= sp.WantedCopies {
			return "", nil
		}
		return "", []string{"why", s.describeUnwillingHouses(h), "keepers", s.index.listKeepers(h.RefusingHouses...)}
	})
}

// findFullHouses returns a fault detector for replicas that cannot be completed because houses have
// run out of disk space. If last is set, the detector reports the spaces that fit in at most one
// house. Otherwise it reports those that still fit in two or more.
func findFullHouses(last bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		return s.groupedFindings(func(sp status.Space, _ status.SpaceHosting) (variant string, pairs []string) {
			if len(sp.FullHouses) == 0 || last != sp.IsTooLargeForSecondHouse() {
				return "", nil
			}
			if s.index.isLimitedByKeeper(sp.ID, sp.FullHouses) {
				variant = "given"
			}
			return variant, []string{"houses", s.Translator.JoinList(sp.FullHouses), "keepers", s.index.listKeepers(sp.FullHouses...)}
		})
	}
}

// housesWithoutSpace returns the names of the houses that would get a replica of a space if they
// had enough free space.
func (fi *factIndex) housesWithoutSpace(id ident.ShardID) []string {
	return fi.housesWith(func(b facts.Box) bool {
		return slices.ContainsFunc(fi.facts.CapacityShortages, func(l placement.CapacityShortage) bool { return l.Shard == id && l.Box == b.ID })
	})
}

// isLimitedByKeeper reports whether a limit set by a keeper is the reason why a space does not fit
// in one of the given houses.
func (fi *factIndex) isLimitedByKeeper(id ident.ShardID, houses []string) bool {
	return slices.ContainsFunc(fi.facts.Circle.Boxes, func(b facts.Box) bool {
		lacks := slices.Contains(fi.facts.CapacityShortages, placement.CapacityShortage{Shard: id, Box: b.ID, LimitedByQuota: true})
		limit := fi.shardStatus(b.ID, id).ReachedStorageLimit
		hasLargeShare := limit == quota.LimitKeeperReserve && fi.facts.FreeBytesByBox[b.ID]-chunk.MaxSize > fi.boxStatuses[b.ID].ChunkBytes/8 // more than the usual tenth is free
		return slices.Contains(houses, fi.houseName(b.HouseID)) && (lacks || limit.IsQuota() || hasLargeShare)
	})
}

// fillEvictions lists in s.Evictions the replicas that will be removed after a notice period
// because their keepers refuse to store them. It lists none if enough willing houses have all data,
// because no notice period is needed then.
func (fi *factIndex) fillEvictions(s *status.Space, sf facts.Space) {
	h := fi.spaceHosting[sf.ID]
	if s.Lost || h.NoneReachable || len(status.WithoutNames(s.HousesWithCompleteCopy, s.UnwillingHouses)) >= min(status.MinHousesForImmediateEviction, sf.WantedCopies) {
		return
	}
	others := 0
	for _, b := range fi.facts.Circle.Boxes {
		switch {
		case !slices.Contains(sf.PlacementBoxes, b.ID):
		case b.AcceptsSpace(sf) || !slices.Contains(b.RefusedUsers, sf.OwnerID):
			others++
		default:
			s.PendingEvictions = append(s.PendingEvictions, fi.pendingEviction(b, sf))
		}
	}
	slices.SortStableFunc(s.PendingEvictions, func(a, b status.PendingEviction) int { return a.EarliestDeadline.Compare(b.EarliestDeadline) })
	if s.AllEvicted = others == 0 && len(s.PendingEvictions) > 0; len(s.PendingEvictions) > 0 && len(h.PlacedHouses) > 1 {
		s.SoleHolderHouse = ""
	}
}

func (fi *factIndex) pendingEviction(b facts.Box, sf facts.Space) status.PendingEviction {
	g := status.PendingEviction{Box: b.ID, HouseName: fi.houseName(b.HouseID)}
	if n, runs := b.EvictionNotices[sf.OwnerID]; runs {
		const day = 24 * time.Hour
		g.EarliestDeadline, g.DaysLeft, g.NoticeRead, g.Expired = fi.facts.Now.Add(max(n.TimeRemaining()-time.Hour, 0)), int((n.TimeRemaining()+day-1)/day), n.ReadAt != 0, n.IsExpired()
	} else {
		g.OutdatedHouses = fi.housesWith(func(b facts.Box) bool { return b.HasOutdatedSoftware })
	}
	return g
}

// findEvictions returns a fault detector for replicas that will be removed because their keepers
// refuse to store them. If allEvicted is set, the detector reports the spaces of which no replica
// will remain. Otherwise it reports the spaces that keep at least one.
func findEvictions(allEvicted bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		return s.groupedFindings(func(sp status.Space, h status.SpaceHosting) (variant string, pairs []string) {
			if len(sp.PendingEvictions) == 0 || sp.AllEvicted != allEvicted {
				return "", nil
			}
			switch {
			case allEvicted && sp.LatestPendingEviction().EarliestDeadline.IsZero():
				variant = "old"
			case allEvicted && len(h.WillingHouses) > 0:
				variant = "full"
			case !allEvicted && len(status.WithoutNames(sp.StayingHouses, sp.FullHouses)) >= min(status.MinHousesForImmediateEviction, sp.WantedCopies):
				variant = "moving"
			}
			return variant, []string{"when", status.DescribeEvictions(s.Translator, sp.PendingEvictions), "houses", s.Translator.JoinList(sp.StayingHouses), "keepers", s.index.listKeepers(h.RefusingHouses...)}
		})
	}
}
