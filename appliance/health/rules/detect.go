package rules

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode"
)

// Thresholds of the fault rules.
const (
	// startupGracePeriod is how long after startup a box reports no missing data, because it is
	// still determining which data is present.
	startupGracePeriod = 5 * time.Minute
	// joinGracePeriod is how long a new box may take to send its first heartbeat. Boxes behind two
	// routers need up to 90 s to find each other.
	joinGracePeriod = 2 * time.Minute
	// nearlyFullDiskFreeBytes caps the threshold for a nearly full disk. A disk counts as nearly full if its
	// free space is below both a tenth of its size and nearlyFullDiskFreeBytes. It counts as full if its free
	// space is below DiskFullBytes.
	nearlyFullDiskFreeBytes = 10 << 30
)

// singleFinding returns a list with one finding (an occurrence of a fault). pairs holds alternating
// names and values for the placeholders in the fault's message.
func singleFinding(pairs ...string) []finding { return []finding{newFinding(pairs...)} }

// newFinding returns a finding (an occurrence of a fault). pairs holds alternating names and values
// for the placeholders in the fault's message.
func newFinding(pairs ...string) finding {
	f := finding{messageArgs: map[string]string{}}
	for i := 0; i+1 < len(pairs); i += 2 {
		f.messageArgs[pairs[i]] = pairs[i+1]
	}
	return f
}

// boxFinding returns a finding (an occurrence of a fault) about the box id. It sets the message
// placeholders "box", "house" and "keeper". pairs holds further placeholders as alternating names
// and values.
func (c *ruleContext) boxFinding(id ident.BoxID, pairs ...string) finding {
	b, ok := c.index.boxes[id]
	if !ok {
		b.Name = c.Translator.Translate("a-box")
	}
	keeper := c.Translator.Translate("keeper-of", "box", b.Name)
	if b.KeeperName != "" {
		keeper = c.Translator.Translate("keeper-who", "keeper", b.KeeperName, "box", b.Name)
	}
	return newFinding(append([]string{"box", b.Name, "house", c.index.houseName(b.HouseID), "keeper", keeper}, pairs...)...)
}

// spacesWhere returns the spaces of the report that satisfy match.
func (c *ruleContext) spacesWhere(match func(status.Space) bool) (list []status.Space) {
	for _, sp := range c.report.Spaces {
		if match(sp) {
			list = append(list, sp)
		}
	}
	return list
}

func (c *ruleContext) hasMultipleHouses() bool { return len(c.Circle.Houses) > 1 }

// isIsolated reports whether the circle has other houses and none of them is reachable.
func (c *ruleContext) isIsolated() bool {
	return c.hasMultipleHouses() && len(c.index.offlineHouses()) == len(c.Circle.Houses)-1
}

func findIsolation(s *ruleContext) []finding {
	if !s.isIsolated() {
		return nil
	}
	away := s.index.offlineHouses()
	f := newFinding("house", s.report.House, "away", s.Translator.JoinList(away))
	f.since = s.latestOutageStart()
	f.pluralCount = len(away)
	f.relayOutage = s.relayOutage()
	if s.report.HasAllBackupsOfPair() {
		f.messageVariant = "pair"
	}
	return []finding{f}
}

// latestOutageStart returns when the most recent of the current house outages began. It returns the
// zero time if no house is offline.
func (c *ruleContext) latestOutageStart() (t time.Time) {
	for _, h := range c.report.Houses {
		if since := c.index.houseOfflineSince(h); h.Connection.Kind == status.ConnOffline && since.After(t) {
			t = since
		}
	}
	return t
}

// findOfflineHouses reports offline houses, except those that findLongOutages reports.
func findOfflineHouses(s *ruleContext) (list []finding) {
	for _, h := range s.report.Houses {
		if _, long := s.longOutage(h); !h.Connection.IsOutage() || long {
			continue
		}
		var keepers []string
		for _, b := range h.Boxes {
			if b.KeeperName != "" && !slices.Contains(keepers, b.KeeperName) {
				keepers = append(keepers, b.KeeperName)
			}
		}
		since := s.Translator.Translate("takeover-summary.start")
		if !h.Connection.Since.IsZero() {
			since = s.Translator.FormatRelativeTime(h.Connection.Since, s.Now)
		}
		help := s.Translator.Translate("whoever-lives-there")
		if len(keepers) > 0 {
			help = s.Translator.Translate("keepers-or", "keepers", s.Translator.JoinList(keepers), "house", h.Name)
		}
		f := newFinding("house", h.Name, "since", since, "keepers", help)
		f.since, f.messageVariant = h.Connection.Since, s.repairVariant(h.Boxes...)
		f.relayOutage = h.RelayOutage()
		if slices.ContainsFunc(h.Boxes, s.isMissingSinceSplit) {
			f.messageVariant = "split"
		}
		list = append(list, f)
	}
	return list
}

// isMissingSinceSplit reports whether the box b was named as a member of this circle when it split
// from another circle, but has never been seen with a complete replica of this circle's state.
func (c *ruleContext) isMissingSinceSplit(b status.Box) bool {
	return c.index.boxes[b.ID].JoinedThroughSplit && slices.ContainsFunc(c.index.shardMembers(ident.CircleShard), func(m raftnode.MemberStatus) bool {
		return m.Box == b.ID && c.ReplicationHistory.replicas[replicaKey{ident.CircleShard, m.ReplicaID}].LastComplete == 0
	})
}

func findSingleHouse(s *ruleContext) []finding {
	if s.hasMultipleHouses() {
		return nil
	}
	f := newFinding("house", cmp.Or(s.report.House, s.Translator.Translate("this-one")))
	if !status.LastBackupTime(s.Backups).IsZero() || s.report.Restore != nil {
		f.messageVariant = "backup"
	}
	return []finding{f}
}

func findTooFewHouses(s *ruleContext) []finding {
	wanted := 0
	for _, sp := range s.report.Spaces {
		if sp.Lost || len(sp.UnwillingHouses)+len(sp.FullHouses) > 0 {
			return nil // the space is lost, or a house is full or refuses to store it; other fault rules report that
		}
		wanted = max(wanted, sp.WantedCopies)
	}
	if !s.hasMultipleHouses() || wanted <= len(s.Circle.Houses) {
		return nil
	}
	return singleFinding("copies", s.Translator.Number(wanted), "houses", s.Translator.Number(len(s.Circle.Houses)))
}

func findPartitionedSpaces(s *ruleContext) []finding {
	if list := s.spacesWhere(func(sp status.Space) bool { return sp.LacksQuorum && !s.isSpaceReportedUnreachable(sp) }); len(list) > 0 && !s.isIsolated() {
		away := ""
		if names := s.index.offlineHouses(); len(names) > 0 {
			away = s.Translator.Translate("which-are", "names", s.Translator.JoinList(names))
		}
		f := newFinding("spaces", status.ListSpaceTitles(s.Translator, list), "away", away)
		f.since = s.latestOutageStart()
		f.relayOutage = s.relayOutage()
		return []finding{f}
	}
	return nil
}

// findUnreplicatedWrites reports acknowledged writes that only one house has so far.
func findUnreplicatedWrites(s *ruleContext) []finding {
	list := s.spacesWhere(func(sp status.Space) bool {
		return sp.UnreplicatedWrites > 0 && !sp.IsTooLargeForSecondHouse() && !sp.Lost && !sp.HasStrandedWrites()
	})
	if len(list) == 0 {
		return nil
	}
	n := 0
	for _, sp := range list {
		n += sp.UnreplicatedWrites
	}
	return singleFinding("spaces", s.Translator.Translate("of-is", "n", n, "spaces", status.ListSpaceTitles(s.Translator, list)), "changes", s.Translator.FormatCount(n, "change"))
}

// findSyncingReplicas reports replicas in reachable houses that are still incomplete or not yet
// created.
func findSyncingReplicas(s *ruleContext) []finding {
	var where, details []string
	list := s.spacesWhere(func(sp status.Space) bool {
		if _, missing := s.missingDataStall(sp); missing || !sp.ReplicationKnown || sp.AwaitsBackup {
			return false
		}
		begun, syncing := status.WithoutNames(sp.HousesWithCompleteCopy, slices.Concat(sp.UnwillingHouses, sp.FullHouses)), false
		for _, l := range sp.LaggingReplicas {
			if l.IsOutOfSpace || slices.Contains(sp.UnwillingHouses, l.HouseName) {
				continue
			}
			if begun = append(begun, l.HouseName); l.Offline || l.EntriesBehind == 0 && !l.LacksChunks {
				continue // another fault rule reports offline houses, and a replica with no known lag is not syncing
			}
			syncing = true
			if !slices.Contains(where, l.HouseName) {
				where = append(where, l.HouseName)
			}
			details = append(details, fmt.Sprintf("%s at %s: %d behind, bytes missing: %v", sp.Title, l.BoxName, l.EntriesBehind, l.LacksChunks))
		}
		next := status.WithoutNames(s.index.spaceHosting[sp.ID].WillingHouses, slices.Concat(begun, sp.FullHouses, s.index.offlineHouses()))
		return syncing || len(begun) < sp.PossibleCopies && len(next) > 0
	})
	if len(list) == 0 {
		return nil
	}
	text := ""
	if slices.SortFunc(where, collation.Compare); len(where) > 0 {
		text = " " + s.Translator.Translate("at-houses", "houses", s.Translator.JoinList(where))
	}
	f := newFinding("spaces", status.ListSpaceTitles(s.Translator, list), "where", text)
	f.technicalDetails = details
	return []finding{f}
}

// findNonVotingReplicas reports replicas that are complete but are not voters yet. Other rules
// report the replicas that are offline or still being filled.
func findNonVotingReplicas(s *ruleContext) []finding {
	list := s.spacesWhere(func(sp status.Space) bool {
		return sp.ReplicationKnown && sp.VotingHouseCount < sp.PlannedVotingHouseCount && len(sp.LaggingReplicas) == 0
	})
	if len(list) == 0 {
		return nil
	}
	return singleFinding("spaces", status.ListSpaceTitles(s.Translator, list))
}

// findUnknownReplication reports spaces for which no reachable box could describe the replicas.
func findUnknownReplication(s *ruleContext) []finding {
	if list := s.spacesWhere(func(sp status.Space) bool {
		return !sp.ReplicationKnown && !sp.LacksQuorum && !s.isSpaceReportedUnreachable(sp)
	}); len(list) > 0 && !s.isIsolated() {
		return singleFinding("spaces", status.ListSpaceTitles(s.Translator, list))
	}
	return nil
}

// isSpaceReportedUnreachable reports whether no replica of the space is reachable and another fault rule
// already says so, either as a lost space or as a space whose only replica is in an offline house.
func (c *ruleContext) isSpaceReportedUnreachable(sp status.Space) bool {
	return sp.Lost || sp.SoleHolderHouse != "" && c.index.spaceHosting[sp.ID].NoneReachable
}

// missingDataStall reports whether some data of a space is in no reachable house. It also returns
// the record of the stall, the period in which replication of the space has made no progress. That
// every house is incomplete does not prove that data is missing, because each may lack different
// data and fetch it from the others. The data therefore counts as missing only once no house makes
// progress.
func (c *ruleContext) missingDataStall(sp status.Space) (syncStall, bool) {
	k, ok := c.ReplicationHistory.syncStalls[sp.ID]
	return k, ok && c.Now.Sub(c.StartedAt) >= startupGracePeriod && c.Now.Sub(status.TimeFromMillis(k.since)) >= stallReportDelay
}

// findingsPerBox returns one finding (an occurrence of a fault) for each box that has replicas
// whose status satisfies match. The finding lists the affected spaces, each with the diagnostic
// detail that match returned.
func (c *ruleContext) findingsPerBox(match func(raftnode.ShardStatus) (detail string, ok bool)) (list []finding) {
	for _, st := range c.BoxStatuses {
		var details []string
		var spaces []status.Space
		for i := range c.report.Spaces {
			sp := &c.report.Spaces[i]
			sh := c.index.findShardStatus(st.Box, sp.ID)
			if sh == nil {
				continue
			}
			if detail, ok := match(*sh); ok {
				details = append(details, sp.ID.String()+": "+detail)
				spaces = append(spaces, *sp)
			}
		}
		if len(spaces) > 0 {
			f := c.boxFinding(st.Box, "spaces", status.ListSpaceTitles(c.Translator, spaces))
			f.technicalDetails = details
			list = append(list, f)
		}
	}
	return list
}

// findLowDiskSpace returns a detector for a full disk if full is set, and for a nearly full disk
// otherwise.
func findLowDiskSpace(full bool) func(*ruleContext) []finding {
	return func(s *ruleContext) []finding {
		d := s.DiskSpace
		isFull := d.Free < facts.DiskFullBytes
		isLow := d.Free < min(d.Total/10, nearlyFullDiskFreeBytes)
		if d.Total == 0 || full != isFull || !isFull && !isLow {
			return nil
		}
		f := s.boxFinding(s.LocalBoxID, "free", s.Translator.FormatBytes(max(d.Free-facts.DiskReserveBytes, 0)))
		if slices.ContainsFunc(s.Circle.Boxes, facts.Box.BlocksEarlyPurge) {
			f.messageVariant = "old"
		} else if owners := s.describeRetainedData(); owners != "" {
			f.messageVariant, f.messageArgs["owners"] = "retained", owners
		}
		return []finding{f}
	}
}

// findNoInternetReachableBox reports that offline houses may be unable to connect, because no box
// is reachable from the internet. It omits houses whose outage is unlikely to be due to routers.
func findNoInternetReachableBox(s *ruleContext) []finding {
	if s.AnyBoxInternetReachable {
		return nil
	}
	var names []string
	var advice string
	for _, h := range s.report.Houses {
		asksForKey := slices.ContainsFunc(s.UnlockRequests, func(r facts.UnlockRequest) bool { return r.HouseName == h.Name })
		if h.Connection.IsOutage() && !asksForKey && s.index.mayBeBlockedByRouters(h) { // a box that asks for its key has connected
			names = append(names, h.Name)
			advice = cmp.Or(advice, s.index.adviseOffline(h))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return singleFinding("away", s.Translator.JoinList(names), "advice", advice)
}

// longOutageThreshold is how long a house must be offline before redhen asks whether it is
// permanently lost.
const longOutageThreshold = 7 * 24 * time.Hour

// longOutage returns when a house went offline, and reports whether it is offline and has been for
// at least longOutageThreshold. The result does not depend on restarts of this box.
func (c *ruleContext) longOutage(h status.House) (since time.Time, ok bool) {
	since = c.index.houseOfflineSince(h)
	return since, h.Connection.IsOutage() && c.Now.Sub(since) >= longOutageThreshold
}

// findLongOutages reports houses that have been offline for so long that they may be permanently
// lost.
func findLongOutages(s *ruleContext) (list []finding) {
	for _, h := range s.report.Houses {
		since, ok := s.longOutage(h)
		if !ok {
			continue
		}
		var boxes []string
		for _, b := range h.Boxes {
			boxes = append(boxes, b.Name)
		}
		f := newFinding("house", h.Name, "boxes", s.Translator.JoinList(boxes),
			"days", s.Translator.FormatDuration(s.Now.Sub(since)), "box", boxes[0])
		f.since, f.messageVariant = since, s.repairVariant(h.Boxes...)
		f.relayOutage = h.RelayOutage()
		list = append(list, f)
	}
	return list
}

func findFailedDrill(s *ruleContext) []finding {
	d := s.report.LastDrill
	if d == nil || d.Passed {
		return nil
	}
	f := newFinding("house", d.HouseName, "when", s.Translator.FormatRelativeTime(d.Time, s.Now), "by", d.StartedBy)
	f.since = d.Time
	return []finding{f}
}
