package rules

import (
	"cmp"
	"maps"
	"time"

	"slices"

	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode"
)

// History is what a box remembers about the replication of spaces, chiefly when each house last had
// all data. It lets a box that has restarted or is partitioned report what it knew before. The zero
// value is an empty history. A History is immutable: [History.Advance] returns a new one.
type History struct {
	replicas        map[replicaKey]replicaHistory
	leaderlessSince map[ident.ShardID]int64      // when each shard was first seen without a Raft leader, in Unix ms; not persisted
	syncStalls      map[ident.ShardID]syncStall  // the spaces whose replication makes no progress; not persisted
	syncBaselines   map[ident.BoxID]syncBaseline // when each box was first seen syncing, and its size then; not persisted
	// keysByShard holds the keys of replicas, sorted by replica ID.
	keysByShard map[ident.ShardID][]replicaKey
}

// withKeysByShard returns h with keysByShard set from its replicas.
func (h History) withKeysByShard() History {
	h.keysByShard = make(map[ident.ShardID][]replicaKey, len(h.replicas))
	for k := range h.replicas {
		h.keysByShard[k.Shard] = append(h.keysByShard[k.Shard], k)
	}
	for _, keys := range h.keysByShard {
		slices.SortFunc(keys, func(a, b replicaKey) int { return cmp.Compare(a.ReplicaID, b.ReplicaID) })
	}
	return h
}

// replicaKey identifies one replica of a space. Replica IDs are never reused, so a house with a new
// disk starts without history.
type replicaKey struct {
	Shard     ident.ShardID
	ReplicaID ident.ReplicaID
}

// replicaHistory is the history of one replica.
type replicaHistory struct {
	HouseID       ident.HouseID
	LastComplete  int64 // when the replica last had all data, in Unix milliseconds
	StillComplete bool  // the replica had all data the last time that it could be checked
	// catchUpTargetIndex is the Raft index that the leader had applied when the replica was last seen
	// slightly behind it. A replica that reaches this index by the next poll counts as keeping up.
	// It is not persisted.
	catchUpTargetIndex uint64
}

// syncStall records that every reachable house lacks some data of a space and that none is making
// progress.
type syncStall struct {
	since               int64
	appliedIndex, bytes uint64
	allHousesReachable  bool // every house is reachable
}

// isDataLost reports whether the data that every replica lacks must be considered lost. That is the
// case if all houses are reachable and none has made progress for stallLossTimeout.
func (s syncStall) isDataLost(now time.Time) bool {
	return s.allHousesReachable && now.Sub(status.TimeFromMillis(s.since)) >= stallLossTimeout
}

// syncBaseline is the starting point for measuring how fast a box downloads its replicas. It holds
// when the box was first seen syncing, in Unix milliseconds, and how many bytes it had then.
type syncBaseline struct{ since, bytes int64 }

// stallLossTimeout is how long replication must make no progress before the data that every house
// lacks counts as lost. A box requests missing data from all other boxes every few seconds, so data
// that still existed would have been found by then.
const stallLossTimeout = 10 * time.Minute

// stallReportDelay is how long replication must make no progress before missing data is first
// reported. Even the slowest uplink transfers a chunk of file content in that time, so a slow
// transfer is not mistaken for a stall.
const stallReportDelay = 90 * time.Second

// Advance returns a new History that is h updated with the facts f. It is a pure function, and
// applying the same facts twice gives the same result.
func (h History) Advance(f Facts) History { return h.advance(f, newFactIndex(f)) }

// advance is like [History.Advance] for a caller that already has t, the index of f.
func (h History) advance(f Facts, t *factIndex) History {
	next := History{
		replicas:        make(map[replicaKey]replicaHistory, len(h.replicas)),
		leaderlessSince: map[ident.ShardID]int64{},
		syncStalls:      map[ident.ShardID]syncStall{},
		syncBaselines:   map[ident.BoxID]syncBaseline{},
	}
	for _, sp := range f.Circle.Spaces {
		for _, k := range h.keysByShard[sp.ID] {
			next.replicas[k] = h.replicas[k]
		}
		leader, known := t.leaderStatus(sp.ID)
		if known {
			next.recordReplicasFromLeader(f, t, leader, h.keysByShard[sp.ID])
		} else {
			next.recordReplicasWithoutLeader(t, sp.ID)
			next.leaderlessSince[sp.ID] = cmp.Or(h.leaderlessSince[sp.ID], f.Now.UnixMilli())
		}
		s, ok := detectStall(f, t, leader)
		if !known {
			s, ok = detectLeaderlessStall(f, t, sp.ID)
		}
		if ok && !f.isCopyingPausedByRelay() { // each house may lack chunks that another has
			if prev, ok := h.syncStalls[sp.ID]; ok && prev.appliedIndex == s.appliedIndex && prev.bytes == s.bytes && prev.allHousesReachable == s.allHousesReachable {
				s.since = prev.since
			}
			next.syncStalls[sp.ID] = s
		}
	}
	for _, st := range f.BoxStatuses {
		next.syncBaselines[st.Box] = syncBaseline{f.Now.UnixMilli(), st.ChunkBytes}
		if prev, ok := h.syncBaselines[st.Box]; ok && prev.bytes <= st.ChunkBytes && lacksChunks(st) {
			next.syncBaselines[st.Box] = prev
		}
	}
	if next.HasDifferentReplicas(h) {
		return next.withKeysByShard()
	}
	next.keysByShard = h.keysByShard
	return next
}

// recordReplicasFromLeader records in the history which replicas of a space have all data, according to
// leader, the status that the space's Raft leader reported. earlier lists the replicas that the history knew.
func (h History) recordReplicasFromLeader(f Facts, t *factIndex, leader raftnode.ShardStatus, earlier []replicaKey) {
	complete, members := map[ident.HouseID]bool{}, map[ident.ReplicaID]bool{}
	for _, m := range leader.Members {
		house, ok := t.houseIDByBox[m.Box]
		members[m.ReplicaID] = ok
		key := replicaKey{leader.Shard, m.ReplicaID}
		switch prev, seen := h.replicas[key]; {
		case ok && m.Online && m.IsComplete():
			complete[house] = true
			h.replicas[key] = replicaHistory{HouseID: house, LastComplete: f.Now.UnixMilli(), StillComplete: true}
		case seen && m.Online && prev.isKeepingUp(m, leader.AppliedIndex):
			h.replicas[key] = replicaHistory{HouseID: house, LastComplete: f.Now.UnixMilli(), StillComplete: true, catchUpTargetIndex: leader.AppliedIndex}
		case seen && m.Online && m.ProgressKnown && f.Now.Sub(status.TimeFromMillis(prev.LastComplete)).Abs() >= status.BackupGracePeriod:
			prev.StillComplete = false
			h.replicas[key] = prev
		}
	}
	if len(complete) < 2 {
		return
	}
	for _, k := range earlier { // two houses have all data, so forget the replicas that were removed
		if !members[k.ReplicaID] {
			delete(h.replicas, k)
		}
	}
}

// isKeepingUp reports whether the replica m, which was complete before, lacks only Raft entries
// that are still in flight. Such a replica has all chunks of file content, and all entries that the
// leader had at the previous poll. applied is the leader's current applied index. Without this
// allowance, a replica that receives a steady stream of writes would never be seen as complete.
func (h replicaHistory) isKeepingUp(m raftnode.MemberStatus, applied uint64) bool {
	return h.StillComplete && m.ProgressKnown && !m.HasMissingChunks && applied >= h.catchUpTargetIndex+m.EntriesBehind
}

// recordReplicasWithoutLeader records which reachable replicas of a space are still complete while the space
// has no leader.
func (h History) recordReplicasWithoutLeader(t *factIndex, shard ident.ShardID) {
	for _, sh := range t.shards[shard] {
		key := replicaKey{shard, sh.LocalReplicaID}
		if prev, ok := h.replicas[key]; ok && prev.StillComplete && !sh.HasMissingChunks && sh.FailureReason == "" {
			prev.LastComplete = t.facts.Now.UnixMilli()
			h.replicas[key] = prev
		}
	}
}

// detectStall reports whether replication of a space may be stalled: every reachable replica lacks
// chunks of file content, although at least one has free disk space for them. leader is the status
// from the space's Raft leader. The result s holds progress counters, which the caller compares
// between polls.
func detectStall(f Facts, t *factIndex, leader raftnode.ShardStatus) (s syncStall, ok bool) {
	s = syncStall{since: f.Now.UnixMilli(), appliedIndex: leader.AppliedIndex, allHousesReachable: len(t.offlineSources()) == 0}
	for _, m := range leader.Members {
		if !m.Online {
			s.allHousesReachable = false
			continue
		}
		if !m.ProgressKnown || m.EntriesBehind > 0 || !m.HasMissingChunks {
			return s, false
		}
		ok = ok || !t.isOutOfSpace(m.Box, leader.Shard)
		s.bytes += uint64(t.boxStatuses[m.Box].ChunkBytes)
	}
	return s, ok
}

func lacksChunks(st raftnode.Status) bool {
	return slices.ContainsFunc(st.Shards, func(sh raftnode.ShardStatus) bool { return sh.HasMissingChunks })
}

// historyFile is the on-disk format of a [History].
type historyFile struct {
	Replicas    []storedReplica         `cbor:"1,keyasint"`
	LegacyFresh map[ident.ShardID]int64 `cbor:"2,keyasint,omitempty"` // written by earlier releases, and ignored
}

type storedReplica struct {
	Shard         ident.ShardID   `cbor:"1,keyasint"`
	ReplicaID     ident.ReplicaID `cbor:"2,keyasint"`
	HouseID       ident.HouseID   `cbor:"3,keyasint"`
	LastComplete  int64           `cbor:"4,keyasint"`
	StillComplete bool            `cbor:"5,keyasint,omitempty"`
}

// DecodeHistory parses the result of [History.Encode]. It returns an empty history on an error.
func DecodeHistory(b []byte) (p History, err error) {
	var s historyFile
	if err := wire.Unmarshal(b, &s); err != nil {
		return p, err
	}
	p.replicas = map[replicaKey]replicaHistory{}
	for _, c := range s.Replicas {
		p.replicas[replicaKey{c.Shard, c.ReplicaID}] = replicaHistory{HouseID: c.HouseID, LastComplete: c.LastComplete, StillComplete: c.StillComplete}
	}
	return p.withKeysByShard(), nil
}

// Encode returns the part of the history that survives a restart, in its on-disk format.
func (h History) Encode() []byte {
	var s historyFile
	for k, c := range h.replicas {
		s.Replicas = append(s.Replicas, storedReplica{k.Shard, k.ReplicaID, c.HouseID, c.LastComplete, c.StillComplete})
	}
	return wire.MustMarshal(s)
}

// HasDifferentReplicas reports whether the two histories cover different replicas, because a
// replica was seen complete for the first time or was forgotten.
func (h History) HasDifferentReplicas(old History) bool {
	return !maps.EqualFunc(h.replicas, old.replicas, func(replicaHistory, replicaHistory) bool { return true })
}

// detectLeaderlessStall reports whether replication of a space that has no Raft leader may be
// stalled: every reachable replica lacks file content, although at least one has disk space for it.
// Unlike detectStall, it uses the status that each replica reports about itself.
func detectLeaderlessStall(f Facts, t *factIndex, shard ident.ShardID) (s syncStall, ok bool) {
	s.since = f.Now.UnixMilli()
	for _, sh := range t.shards[shard] {
		if sh.LocalReplicaID == 0 {
			continue
		}
		if !sh.HasMissingChunks || sh.FailureReason != "" { // a stopped replica is reported as a separate fault, not as a stall
			return s, false
		}
		ok = ok || !t.isOutOfSpace(sh.box, shard)
		s.bytes += uint64(t.boxStatuses[sh.box].ChunkBytes)
	}
	return s, ok
}
