package status

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode"
)

// History is what a box remembers of how spaces are kept: when each house had everything last.
// It lets a box that was restarted, or is cut off, say what it knew. The zero value knows
// nothing. It is never changed: see after.
type History struct {
	replicas        map[replicaKey]replicaHistory
	unreplicated    map[shardBoxKey]int          // acknowledged writes that only one box has; not stored
	leaderlessSince map[ident.ShardID]int64      // since when no leader answers, in milliseconds; not stored
	stalls          map[ident.ShardID]syncStall  // not stored
	syncStarts      map[ident.BoxID]syncBaseline // not stored
}

// replicaKey names one copy of a space: a number is never given twice, so a house with a new
// disk begins at nothing.
type replicaKey struct {
	Shard   ident.ShardID
	Replica ident.ReplicaID
}

type replicaHistory struct {
	House         ident.HouseID
	LastComplete  int64 // when it had everything last, in milliseconds
	StillComplete bool  // it had when somebody could tell last
	// targetIndex is the leader's applied index when the copy was last seen to trail it. It is not stored.
	targetIndex uint64
}

// shardBoxKey names the writes that one box accepted for one space.
type shardBoxKey struct {
	shard ident.ShardID
	box   ident.BoxID
}

// syncStall is a space of which every house in reach lacks something, while nothing moves.
type syncStall struct {
	since          int64
	applied, bytes uint64
	allReachable   bool // are in reach
}

// isDataLost reports whether what they lack will not come.
func (s syncStall) isDataLost(now time.Time) bool {
	return s.allReachable && now.Sub(timeFromMillis(s.since)) >= stallLossTimeout
}

// syncBaseline is how a box is being filled: what it had when that was seen first.
type syncBaseline struct{ since, bytes int64 }

// stallLossTimeout is how long nothing may move before what every house lacks is lost: a box asks all
// others for it every few seconds.
const stallLossTimeout = 10 * time.Minute

// stallReportDelay is when it is first told: the slowest line has brought a chunk by then.
const stallReportDelay = 90 * time.Second

// advance is the past once f was seen. It is pure, and the same for facts seen twice.
func (p History) advance(f Facts, t *factIndex) History {
	next := History{map[replicaKey]replicaHistory{}, p.countUnreplicated(f, t), map[ident.ShardID]int64{}, map[ident.ShardID]syncStall{}, map[ident.BoxID]syncBaseline{}}
	old := map[ident.ShardID][]replicaKey{}
	for k := range p.replicas {
		old[k.Shard] = append(old[k.Shard], k)
	}
	for _, sp := range f.Circle.Spaces {
		for _, k := range old[sp.ID] {
			next.replicas[k] = p.replicas[k]
		}
		leader, known := t.leaderStatus(sp.ID)
		if known {
			next.recordLeaderView(f, t, leader)
		} else {
			next.recordLeaderless(f, sp.ID)
			next.leaderlessSince[sp.ID] = cmp.Or(p.leaderlessSince[sp.ID], f.Now.UnixMilli())
		}
		s, ok := detectStall(f, t, leader)
		if !known {
			s, ok = detectLeaderlessStall(f, t, sp.ID)
		}
		if ok {
			if prev, ok := p.stalls[sp.ID]; ok && prev.applied == s.applied && prev.bytes == s.bytes && prev.allReachable == s.allReachable {
				s.since = prev.since
			}
			next.stalls[sp.ID] = s
		}
	}
	for _, st := range f.BoxStatuses {
		next.syncStarts[st.Box] = syncBaseline{f.Now.UnixMilli(), st.ChunkBytes}
		if prev, ok := p.syncStarts[st.Box]; ok && prev.bytes <= st.ChunkBytes && lacksChunks(st) {
			next.syncStarts[st.Box] = prev
		}
	}
	return next
}

// recordLeaderView notes what the box that leads a space knows of its copies.
func (p History) recordLeaderView(f Facts, t *factIndex, leader raftnode.ShardStatus) {
	complete, members := map[ident.HouseID]bool{}, map[ident.ReplicaID]bool{}
	for _, m := range leader.Members {
		house, ok := t.houseOf[m.Box]
		members[m.Replica] = ok
		key := replicaKey{leader.Shard, m.Replica}
		switch prev, seen := p.replicas[key]; {
		case ok && m.Online && m.IsComplete():
			complete[house] = true
			p.replicas[key] = replicaHistory{House: house, LastComplete: f.Now.UnixMilli(), StillComplete: true}
		case seen && m.Online && prev.isKeepingUp(m, leader.Applied):
			p.replicas[key] = replicaHistory{House: house, LastComplete: f.Now.UnixMilli(), StillComplete: true, targetIndex: leader.Applied}
		case seen && m.Online && m.ProgressKnown && f.Now.Sub(timeFromMillis(prev.LastComplete)).Abs() >= backupGracePeriod:
			prev.StillComplete = false
			p.replicas[key] = prev
		}
	}
	if len(complete) < 2 {
		return
	}
	for k := range p.replicas { // what was in other houses before is no matter any more
		if k.Shard == leader.Shard && !members[k.Replica] {
			delete(p.replicas, k)
		}
	}
}

// isKeepingUp reports whether a copy lacks only entries that are in flight: it has all bytes, and all
// entries that the leader had at the previous look. Under steady writes no look finds it complete.
func (c replicaHistory) isKeepingUp(m raftnode.MemberStatus, applied uint64) bool {
	return c.StillComplete && m.ProgressKnown && !m.MissingChunks && applied >= c.targetIndex+m.EntriesBehind
}

// countUnreplicated counts the writes that each box acknowledged alone. A box that does not answer is
// assumed to have what it reported last.
func (p History) countUnreplicated(f Facts, t *factIndex) map[shardBoxKey]int {
	next := map[shardBoxKey]int{}
	for key, n := range p.unreplicated {
		_, member := t.boxes[key.box]
		if _, answered := t.statuses[key.box]; member && !answered {
			next[key] = n
		}
	}
	for _, st := range f.BoxStatuses {
		for _, sh := range st.Shards {
			if sh.JournaledWrites > 0 {
				next[shardBoxKey{sh.Shard, st.Box}] = sh.JournaledWrites
			}
		}
	}
	return next
}

// recordLeaderless notes, while nobody leads a space, which copies in reach are still as they were.
func (p History) recordLeaderless(f Facts, shard ident.ShardID) {
	for _, st := range f.BoxStatuses {
		for _, sh := range st.Shards {
			key := replicaKey{shard, sh.Replica}
			if prev, ok := p.replicas[key]; ok && sh.Shard == shard && prev.StillComplete && !sh.MissingChunks && sh.FailureReason == "" {
				prev.LastComplete = f.Now.UnixMilli()
				p.replicas[key] = prev
			}
		}
	}
}

// detectStall tells of a space of which every house in reach lacks bytes, one that has room among them.
func detectStall(f Facts, t *factIndex, leader raftnode.ShardStatus) (s syncStall, ok bool) {
	s = syncStall{since: f.Now.UnixMilli(), applied: leader.Applied, allReachable: len(t.offlineHouses()) == 0}
	for _, m := range leader.Members {
		if !m.Online {
			s.allReachable = false
			continue
		}
		if !m.ProgressKnown || m.EntriesBehind > 0 || !m.MissingChunks {
			return s, false
		}
		ok = ok || !t.isOutOfSpace(m.Box, leader.Shard)
		s.bytes += uint64(t.statuses[m.Box].ChunkBytes)
	}
	return s, ok
}

// hasPendingTransfers reports whether a box lacks something, or has what others lack.
func hasPendingTransfers(st raftnode.Status) bool {
	return slices.ContainsFunc(st.Shards, func(sh raftnode.ShardStatus) bool { return sh.MissingChunks || sh.JournaledWrites > 0 })
}

func lacksChunks(st raftnode.Status) bool {
	for _, sh := range st.Shards {
		if sh.MissingChunks {
			return true
		}
	}
	return false
}

// historyFile is the file of a Past.
type historyFile struct {
	Replicas    []storedReplica         `cbor:"1,keyasint"`
	LegacyFresh map[ident.ShardID]int64 `cbor:"2,keyasint,omitempty"` // written by earlier releases, and ignored
}

type storedReplica struct {
	Shard         ident.ShardID   `cbor:"1,keyasint"`
	Replica       ident.ReplicaID `cbor:"2,keyasint"`
	House         ident.HouseID   `cbor:"3,keyasint"`
	LastComplete  int64           `cbor:"4,keyasint"`
	StillComplete bool            `cbor:"5,keyasint,omitempty"`
}

const maxHistoryFileBytes = 8 << 20 // bytes: some 100,000 copies

// loadHistory reads what write wrote; without a file nothing is known.
func loadHistory(path string) (p History, err error) {
	b, err := atomicfile.ReadWithBackup(path, maxHistoryFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	var s historyFile
	if err == nil {
		err = wire.Unmarshal(b, &s)
	}
	if err != nil {
		return p, fmt.Errorf("how copies were: %w", err)
	}
	p.replicas = map[replicaKey]replicaHistory{}
	for _, c := range s.Replicas {
		p.replicas[replicaKey{c.Shard, c.Replica}] = replicaHistory{House: c.House, LastComplete: c.LastComplete, StillComplete: c.StillComplete}
	}
	return p, nil
}

func (p History) save(path string) error {
	var s historyFile
	for k, c := range p.replicas {
		s.Replicas = append(s.Replicas, storedReplica{k.Shard, k.Replica, c.House, c.LastComplete, c.StillComplete})
	}
	if err := atomicfile.WriteWithBackup(path, wire.MustMarshal(s)); err != nil {
		return fmt.Errorf("how copies were: %w", err)
	}
	return nil
}

// hasDifferentReplicas reports whether a copy is whole here for the first time, or is forgotten.
func (p History) hasDifferentReplicas(old History) bool {
	return !maps.EqualFunc(p.replicas, old.replicas, func(replicaHistory, replicaHistory) bool { return true })
}
