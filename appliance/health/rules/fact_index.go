package rules

import (
	"cmp"
	"slices"
	"time"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/text/collation"
	"redhen/raftnode"
)

// factIndex indexes [Facts] by box and by shard, for the lookups that building a report needs.
type factIndex struct {
	facts        Facts
	houseIDByBox map[ident.BoxID]ident.HouseID
	boxes        map[ident.BoxID]facts.Box
	connections  map[ident.BoxID]status.Connection
	boxStatuses  map[ident.BoxID]raftnode.Status
	spaceHosting map[ident.ShardID]status.SpaceHosting
	// shards holds the reports about each shard, in the order of [Facts.BoxStatuses]. Every album is a
	// shard, so no lookup may read the status of all shards.
	shards map[ident.ShardID][]boxShard
	// boxesByHouseName holds the circle's boxes, sorted by the names of their houses.
	boxesByHouseName []facts.Box
}

// boxShard is the status that one box has reported for one shard.
type boxShard struct {
	box ident.BoxID
	*raftnode.ShardStatus
}

func newFactIndex(f Facts) *factIndex {
	t := &factIndex{facts: f,
		houseIDByBox: map[ident.BoxID]ident.HouseID{}, boxes: map[ident.BoxID]facts.Box{},
		connections: map[ident.BoxID]status.Connection{}, boxStatuses: map[ident.BoxID]raftnode.Status{},
		spaceHosting: map[ident.ShardID]status.SpaceHosting{},
		shards:       make(map[ident.ShardID][]boxShard, len(f.Circle.Spaces)),
	}
	t.boxesByHouseName = slices.SortedStableFunc(slices.Values(f.Circle.Boxes), func(a, b facts.Box) int {
		return collation.Compare(t.houseName(a.HouseID), t.houseName(b.HouseID))
	})
	for _, b := range f.Circle.Boxes {
		t.houseIDByBox[b.ID], t.boxes[b.ID] = b.HouseID, b
	}
	for _, st := range f.BoxStatuses {
		t.boxStatuses[st.Box] = st
		firsts := make([]boxShard, len(st.Shards)) // one allocation for all lists that begin with this box
		for i := range st.Shards {
			sh := &st.Shards[i]
			list := t.shards[sh.Shard]
			if list == nil {
				list = firsts[i : i : i+1]
			}
			t.shards[sh.Shard] = append(list, boxShard{st.Box, sh})
		}
	}
	for _, b := range f.Circle.Boxes {
		t.connections[b.ID] = t.connectionTo(b.ID)
	}
	return t
}

func (fi *factIndex) houseName(id ident.HouseID) string {
	for _, h := range fi.facts.Circle.Houses {
		if h.ID == id {
			return h.Name
		}
	}
	return fi.facts.Translator.Translate("unnamed-house")
}

// connectionTo returns the state of this box's connection to another box. Heartbeats determine
// whether that box is reachable, and the peer-to-peer link determines whether the connection is
// direct or relayed.
func (fi *factIndex) connectionTo(box ident.BoxID) status.Connection {
	if box == fi.facts.LocalBoxID {
		return fi.withDescription(status.Connection{Kind: status.ConnLocal})
	}
	r := status.Connection{Kind: status.ConnOffline}
	local := fi.boxStatuses[fi.facts.LocalBoxID]
	for _, b := range local.OtherBoxes {
		if b.Box == box && b.Online {
			r = status.Connection{Kind: status.ConnHeartbeatOnly, Since: status.TimeFromMillis(b.OnlineSince)}
		} else if b.Box == box {
			r.Since = status.TimeFromMillis(b.LastSeen)
		}
	}
	for _, l := range fi.facts.PeerLinks {
		if l.Box != box {
			continue
		}
		switch {
		case l.State == p2papi.LinkDirect && r.Kind != status.ConnOffline:
			r = status.Connection{Kind: status.ConnDirect, Since: l.StateChangedAt}
		case l.State == p2papi.LinkRelayed && r.Kind != status.ConnOffline:
			r = status.Connection{Kind: status.ConnRelayed, RelayBoxName: fi.boxes[l.RelayBox].Name, Since: l.StateChangedAt}
		case l.State == p2papi.LinkDown && r.Since.IsZero():
			r.Since = l.StateChangedAt
		}
	}
	if r.Kind == status.ConnOffline && fi.awaitsFirstHeartbeat(box) {
		joined := fi.facts.JoinTimes[box]
		r.Since = joined
		r.IsJoining = fi.facts.Now.Sub(joined).Abs() < joinGracePeriod
	}
	return fi.withDescription(r)
}

// awaitsFirstHeartbeat reports whether this box has not heard from a box since one of the two joined
// the circle, and nothing says that the other box is down. A box that joins in place of a lost one
// learns from the others that the lost one is offline.
func (fi *factIndex) awaitsFirstHeartbeat(box ident.BoxID) bool {
	joined := fi.facts.JoinTimes[box]
	if joined.IsZero() {
		return false
	}
	isOnlineElsewhere := false
	for _, st := range fi.facts.BoxStatuses {
		for _, b := range st.OtherBoxes {
			if b.Box == box && st.Box == fi.facts.LocalBoxID && b.LastSeen != 0 {
				return false
			}
			isOnlineElsewhere = isOnlineElsewhere || b.Box == box && b.Online
		}
	}
	isNewer := joined.After(fi.facts.JoinTimes[fi.facts.LocalBoxID])
	hasOtherReports := len(fi.facts.BoxStatuses) > 1
	return isOnlineElsewhere || fi.lastSeen(box).IsZero() && (isNewer || !hasOtherReports)
}

func (fi *factIndex) withDescription(r status.Connection) status.Connection {
	r.Description = status.DescribeConnection(fi.facts.Translator, r, fi.facts.Now)
	return r
}

// lastSeen returns the latest time at which the given box was heard from, according to all boxes
// that answered the status request.
func (fi *factIndex) lastSeen(box ident.BoxID) time.Time {
	var last int64
	for _, st := range fi.facts.BoxStatuses {
		if st.Box == box {
			last = max(last, st.Time)
		}
		for _, b := range st.OtherBoxes {
			if b.Box == box {
				last = max(last, b.LastSeen)
			}
		}
	}
	return status.TimeFromMillis(last)
}

// buildHouses returns the status of all houses. The local house comes first, and the others are
// sorted by name.
func (fi *factIndex) buildHouses(spaces []status.Space) []status.House {
	var list []status.House
	for _, h := range fi.facts.Circle.Houses {
		house := status.House{Name: h.Name, Connection: fi.withDescription(status.Connection{Kind: status.ConnOffline})}
		for _, b := range fi.facts.Circle.Boxes {
			if b.HouseID != h.ID {
				continue
			}
			boxStatus, known := fi.boxStatuses[b.ID]
			box := status.Box{ID: b.ID, Name: b.Name, KeeperName: b.KeeperName, QuotaBytes: b.QuotaBytes, StatusKnown: known, UsedBytes: boxStatus.ChunkBytes,
				OthersBytes: boxStatus.Quota.BytesUsedByOthers, QuotaUnconfirmed: boxStatus.Quota.IsNotYetEnforced,
				Connection: fi.connections[b.ID], LastSeen: fi.lastSeen(b.ID), IsSilent: fi.isSilent(b.ID)}
			if known {
				check := status.NewScrubResult(fi.facts.Translator, boxStatus.Maintenance.Scrub, fi.facts.Now)
				box.ScrubResult = &check
			}
			house.IsLocal = house.IsLocal || b.ID == fi.facts.LocalBoxID
			if len(house.Boxes) == 0 || isBetterConnection(box.Connection, house.Connection) {
				house.Connection = box.Connection
			}
			house.Boxes = append(house.Boxes, box)
		}
		for _, s := range spaces {
			if s.Name != "" && slices.Contains(s.HousesWithCompleteCopy, h.Name) {
				house.CompleteSpaceCount++
			}
		}
		slices.SortFunc(house.Boxes, func(a, b status.Box) int { return collation.Compare(a.Name, b.Name) })
		list = append(list, house)
	}
	slices.SortFunc(list, func(a, b status.House) int {
		if a.IsLocal != b.IsLocal {
			return map[bool]int{true: -1, false: 1}[a.IsLocal]
		}
		return collation.Compare(a.Name, b.Name)
	})
	return list
}

// isBetterConnection reports whether a is a better connection than b. Of two connections of the
// same kind, such as two offline ones, the one that changed later is better.
func isBetterConnection(a, b status.Connection) bool {
	order := []status.ConnectionKind{status.ConnLocal, status.ConnDirect, status.ConnRelayed, status.ConnHeartbeatOnly, status.ConnOffline}
	if a.Kind == b.Kind {
		return a.Since.After(b.Since)
	}
	return slices.Index(order, a.Kind) < slices.Index(order, b.Kind)
}

// buildSpaces returns the replication status of each space, based on what the space's Raft leader
// reports.
func (fi *factIndex) buildSpaces() []status.Space {
	list := slices.Grow([]status.Space(nil), len(fi.facts.Circle.Spaces))
	for _, sf := range fi.facts.Circle.Spaces {
		list = append(list, fi.buildSpace(sf))
	}
	return list
}

func (fi *factIndex) buildSpace(sf facts.Space) status.Space {
	s := status.Space{ID: sf.ID, Name: sf.Name, Title: sf.Title, IsSite: sf.IsSite, IsBucket: sf.IsBucket, WantedCopies: sf.WantedCopies, HousesWithCompleteCopy: []string{}}
	fi.fillHosting(&s, sf)
	if sf.AlbumOwnerName != "" {
		s.Title = fi.facts.Translator.Translate("space.albums", "name", sf.AlbumOwnerName)
	} else if sf.IsBucket {
		s.Title = fi.facts.Translator.Translate("space.bucket", "name", sf.Name)
	} else if sf.IsSite {
		s.Title = fi.facts.Translator.Translate("space.site", "name", sf.Name)
	} else if s.Title == "" {
		s.Title = status.DefaultSpaceTitle(fi.facts.Translator, cmp.Or(sf.OwnerName, sf.Name))
	}
	leader, known := fi.leaderStatus(sf.ID)
	s.ReplicationKnown, s.Repair = known, fi.repairState(sf)
	for _, m := range leader.Members {
		fi.addReplica(&s, m)
	}
	s.VotingHouseCount, s.PlannedVotingHouseCount = fi.countVotingHouses(leader)
	slices.SortFunc(s.HousesWithCompleteCopy, collation.Compare)
	fi.fillEvictions(&s, sf)
	for _, sh := range fi.shards[sf.ID] {
		s.UnreplicatedWrites += sh.JournaledWriteCount
		s.InFlightWrites += sh.PendingWriteCount - sh.JournaledWriteCount
		if sh.Partitioned && !known {
			s.LacksQuorum = true
		}
	}
	fi.fillBacklogs(&s)
	fi.fillLostFiles(&s)
	s.Description = status.DescribeSpace(fi.facts.Translator, s)
	return s
}

// addReplica adds one replica to the status of a space.
func (fi *factIndex) addReplica(s *status.Space, m raftnode.MemberStatus) {
	b, ok := fi.boxes[m.Box]
	if !ok {
		return // the replica's box has left the circle, so the replica is about to be removed
	}
	house := fi.houseName(b.HouseID)
	// A box knows that it lacks chunks before its leader does.
	m.HasMissingChunks = m.HasMissingChunks || fi.shardStatus(m.Box, s.ID).HasMissingChunks
	switch {
	case m.Online && m.IsComplete():
		s.CompleteCopies++
		if !slices.Contains(s.HousesWithCompleteCopy, house) {
			s.HousesWithCompleteCopy = append(s.HousesWithCompleteCopy, house)
		}
	case m.Online || fi.connections[m.Box].IsJoining:
		s.LaggingReplicas = append(s.LaggingReplicas, status.LaggingReplica{BoxName: b.Name, HouseName: house, EntriesBehind: m.EntriesBehind, LacksChunks: m.HasMissingChunks, IsOutOfSpace: fi.isOutOfSpace(m.Box, s.ID)})
	default:
		s.LaggingReplicas = append(s.LaggingReplicas, status.LaggingReplica{BoxName: b.Name, HouseName: house, Offline: true})
	}
}

// countVotingHouses returns the number of houses that have a Raft voter for a shard, and the number
// that should have one. leader is the status that the shard's leader reported. If up to two houses
// have a replica, each should vote. With more, the planned number is odd and at most five.
func (fi *factIndex) countVotingHouses(leader raftnode.ShardStatus) (current, planned int) {
	voting, all := map[ident.HouseID]bool{}, map[ident.HouseID]bool{}
	for _, m := range leader.Members {
		if h, ok := fi.houseIDByBox[m.Box]; ok && (m.IsVoter || !fi.isSilent(m.Box)) {
			all[h], voting[h] = true, voting[h] || m.IsVoter
		}
	}
	for _, v := range voting {
		if v {
			current++
		}
	}
	planned = len(all)
	if planned > 2 {
		planned = min(planned-1+planned%2, 5)
	}
	return current, planned
}

// leaderStatus returns the shard status of the current leader. If several boxes claim to lead, the
// highest term wins.
func (fi *factIndex) leaderStatus(id ident.ShardID) (found raftnode.ShardStatus, ok bool) {
	for _, sh := range fi.shards[id] {
		if sh.IsLeader && (!ok || sh.Term > found.Term) {
			found, ok = *sh.ShardStatus, true
		}
	}
	return found, ok
}

// countJournaledWrites counts the writes to a space that reachable boxes have acknowledged but not
// replicated.
func (fi *factIndex) countJournaledWrites(id ident.ShardID) (n int) {
	for _, st := range fi.facts.BoxStatuses {
		n += fi.shardStatus(st.Box, id).JournaledWriteCount
	}
	return n
}

// offlineHouses returns the sorted names of the unreachable houses, except those that are joining.
func (fi *factIndex) offlineHouses() (names []string) {
	for _, h := range fi.facts.Circle.Houses {
		if !slices.ContainsFunc(fi.facts.Circle.Boxes, func(b facts.Box) bool {
			return b.HouseID == h.ID && !fi.connections[b.ID].IsOutage()
		}) {
			names = append(names, h.Name)
		}
	}
	slices.SortFunc(names, collation.Compare)
	return names
}

// isKnownIncomplete reports whether box provably lacks part of the space id, even if its replica
// was once seen to be complete. That is the case if its disk lost acknowledged writes and it has
// not caught up, if another replica has diverged and holds writes that are not merged back yet, or
// if box does not answer the heartbeats of the local box.
func (fi *factIndex) isKnownIncomplete(id ident.ShardID, box ident.BoxID) bool {
	for _, sh := range fi.shards[id] {
		if sh.box == box && sh.DiskRollback.StillBehind {
			return true
		}
		if sh.box != box && sh.DiskRollback.HasUnmergedBranch {
			return true
		}
	}
	return fi.isIgnoredBy(box)
}

// isIgnoredBy reports whether box accepts connections from the local box but has not answered its
// heartbeats for longer than a simulated outage (a fire drill) can last.
func (fi *factIndex) isIgnoredBy(box ident.BoxID) bool {
	return slices.ContainsFunc(fi.facts.PeerLinks, func(l p2papi.LinkStatus) bool { return l.Box == box && l.UnansweredFor > p2papi.MaxSimulatedOutage })
}
