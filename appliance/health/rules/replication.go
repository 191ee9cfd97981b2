package rules

import (
	"slices"
	"time"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/appliance/media/filetype"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// buildReplication collects the facts about the replicas of one space from which its status summary
// for users is written.
func (fi *factIndex) buildReplication(sp status.Space, houses []status.House, history History) status.Replication {
	f := &fi.facts
	k := status.Replication{Now: f.Now, WantedCopies: sp.WantedCopies, SoleHolderHouse: sp.SoleHolderHouse, NoReplicaLeft: sp.Lost, NoSecondHouseFits: sp.IsTooLargeForSecondHouse(), SingleHouse: len(f.Circle.Houses) == 1, LocalDiskFull: f.DiskSpace.IsFull()}
	k.FullHouses, k.FullHouseKeepers = sp.FullHouses, fi.listKeepers(sp.FullHouses...)
	k.LastEviction, k.StayingHouses, k.AllEvicted = sp.LatestPendingEviction(), sp.StayingHouses, sp.AllEvicted
	k.Repair, k.LastEncryptedBackup = sp.Repair, status.LastBackupTime(f.Backups)
	nearby := f.SuspectedSameHouseBoxes()
	members := fi.withoutReplacedMembers(fi.shardMembers(sp.ID))
	for _, h := range f.Circle.Houses {
		if replica, ok := fi.houseReplica(sp.ID, h, members, houses, history); ok {
			replica.IsLost = slices.Contains(sp.FullHouses, h.Name) || slices.ContainsFunc(sp.LaggingReplicas, func(l status.LaggingReplica) bool { return l.IsOutOfSpace && l.HouseName == h.Name })
			replica.IsOnLocalNetwork = slices.ContainsFunc(nearby, func(b facts.Box) bool { return b.HouseID == h.ID })
			k.HouseReplicas = append(k.HouseReplicas, replica)
		}
	}
	if k.SingleHouse && len(k.HouseReplicas) == 1 && k.HouseReplicas[0].LastCompleteAt.IsZero() {
		k.HouseReplicas[0].LastCompleteAt = f.Now // in a circle of one house, assume that this house has all data
	}
	for _, key := range history.keysByShard[sp.ID] { // add houses that left the circle or dropped the space
		c := history.replicas[key]
		gone := func(h status.HouseReplica) bool { return h.House == fi.houseName(c.HouseID) }
		if !slices.ContainsFunc(k.HouseReplicas, gone) {
			k.HouseReplicas = append(k.HouseReplicas, status.HouseReplica{House: fi.houseName(c.HouseID), LastCompleteAt: status.TimeFromMillis(c.LastComplete), IsLost: true})
		}
	}
	k.BoxJustStarted = !k.SingleHouse && f.Now.Sub(f.StartedAt) < startupGracePeriod && !slices.ContainsFunc(fi.boxStatuses[f.LocalBoxID].OtherBoxes, func(b raftnode.BoxStatus) bool { return b.LastSeen != 0 })
	k.UnreplicatedWrites, k.Backlogs = sp.UnreplicatedWrites, sp.Backlogs
	if since, leaderless := history.leaderlessSince[sp.ID]; leaderless && !k.SingleHouse {
		k.UnconfirmedByLeader = sp.LacksQuorum || f.Now.Sub(status.TimeFromMillis(since)).Abs() >= status.BackupGracePeriod
	}
	if history.syncStalls[sp.ID].isDataLost(f.Now) && !sp.AwaitsBackup {
		k.LostFileCount = status.UnknownFileCount
	}
	if files, counted := f.LostFiles[sp.ID]; counted { // prefer the exact list of lost files where there is one; it does not include lost old versions of files
		k.LostFileCount, k.OnlyPhotosLost = len(files), len(files) > 0 && !slices.ContainsFunc(files, isNotImage)
	}
	here := fi.shardStatus(f.LocalBoxID, sp.ID)
	k.LocalCopyIncomplete = here.HasMissingChunks
	k.LocalCopyDamaged = here.FailureReason != "" || here.DiskRollback.StillBehind
	k.CatalogDamaged = IsCatalogLossRecord(here.QuarantinedJournalName) || len(f.Circle.Boxes) == 1 && here.Failure() == raftnode.FailureStateCorrupt
	return k
}

func lostFilesForReport(files []facts.LostFile) (list []status.LostFile) {
	for _, f := range files {
		list = append(list, status.LostFile{Path: f.Path, Node: f.Node})
	}
	return list
}

func isNotImage(f facts.LostFile) bool {
	k, _ := filetype.FromName(f.Path)
	return k.Category != filetype.Image
}

// countLeaderlessSpace increments CompleteSpaceCount for each reachable house that still has all
// data of sp, provided that sp currently has no Raft leader. Spaces that have a leader are counted
// elsewhere, from the leader's status.
func countLeaderlessSpace(houses []status.House, sp status.Space, k status.Replication) {
	if sp.ReplicationKnown || sp.Name == "" {
		return
	}
	for i, house := range houses {
		has := func(h status.HouseReplica) bool { return h.House == house.Name && h.CountsAsBackup(k.Now) }
		if slices.ContainsFunc(k.HouseReplicas, has) {
			houses[i].CompleteSpaceCount++
		}
	}
}

// shardMembers returns the replicas of a space as its Raft leader reports them. If there is no
// leader, it uses the list from the box with the highest Raft term among those that report one.
func (fi *factIndex) shardMembers(id ident.ShardID) []raftnode.MemberStatus {
	last, _ := fi.leaderStatus(id)
	for _, sh := range fi.shards[id] {
		isNewer := !last.IsLeader && sh.Term > last.Term
		if len(sh.Members) > 0 && (len(last.Members) == 0 || isNewer) {
			last = *sh.ShardStatus
		}
	}
	return last.Members
}

// houseReplica returns the state of a space in one house. It returns false if the house has no
// replica.
func (fi *factIndex) houseReplica(id ident.ShardID, h facts.House, members []raftnode.MemberStatus, houses []status.House, history History) (k status.HouseReplica, ok bool) {
	k.House = h.Name
	reachable := false
	for _, m := range members {
		if fi.houseIDByBox[m.Box] != h.ID {
			continue
		}
		k.IsSilent, ok = (k.IsSilent || !ok) && fi.isSilent(m.Box), true
		if r := fi.connections[m.Box]; !r.IsOutage() {
			reachable = true
		} else if r.Since.After(k.OfflineSince) {
			k.OfflineSince = r.Since
		}
		if lastComplete := status.TimeFromMillis(history.replicas[replicaKey{id, m.ReplicaID}].LastComplete); lastComplete.After(k.LastCompleteAt) && !fi.isKnownIncomplete(id, m.Box) {
			k.LastCompleteAt = lastComplete
		}
		if k.LastCompleteAt.IsZero() {
			k.PercentDone, k.TimeLeft = fi.syncProgress(m.Box, history)
		}
	}
	for _, house := range houses {
		if house.Name != h.Name {
			continue
		}
		k.IsLocal = house.IsLocal
		k.OfflineReason = house.RelayOutage().Reason
		switch {
		case reachable:
			k.OfflineSince = time.Time{}
		case house.Connection.Kind == status.ConnOffline || k.OfflineSince.IsZero(): // use the house's outage time, unless only the replica's box is offline
			k.OfflineSince = fi.houseOfflineSince(house)
		}
	}
	return k, ok
}

// houseOfflineSince returns when an offline house went offline, according to this box or the event log,
// whichever is earlier. It falls back to the startup time.
func (fi *factIndex) houseOfflineSince(h status.House) time.Time {
	since := h.Connection.Since
	if noted, known := fi.facts.Circle.HouseOfflineSince[h.Name]; known && (since.IsZero() || noted.Before(since)) {
		since = noted
	}
	if since.IsZero() {
		return fi.facts.StartedAt
	}
	return since
}

// syncProgress estimates what percentage of its data a syncing box has received and how long the
// rest will take. It assumes that the box will end up as large as the largest fully synced box that
// has the same number of spaces. A result of zero means unknown.
func (fi *factIndex) syncProgress(box ident.BoxID, history History) (percent int, left time.Duration) {
	own, ok := fi.boxStatuses[box]
	if !ok {
		return 0, 0
	}
	most := int64(0)
	for _, st := range fi.boxStatuses {
		if len(st.Shards) == len(own.Shards) && !lacksChunks(st) {
			most = max(most, st.ChunkBytes)
		}
	}
	if own.ChunkBytes >= most || most < 100<<20 { // nothing is left to fetch, or the sync is too short to need a progress estimate
		return 0, 0
	}
	percent = int(100 * own.ChunkBytes / most)
	start := history.syncBaselines[box]
	if elapsed, received := fi.facts.Now.Sub(status.TimeFromMillis(start.since)), own.ChunkBytes-start.bytes; elapsed > time.Minute && received > 0 {
		left = time.Duration(float64(elapsed) * float64(most-own.ChunkBytes) / float64(received))
	}
	return percent, left
}
