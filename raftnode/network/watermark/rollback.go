package watermark

import (
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/entry"
)

// DetectedRollback records that a local replica started with fewer log entries than it had on disk
// before the box restarted.
type DetectedRollback struct {
	Shard           ident.ShardID
	LogEndAtStart   entry.Position // end of the log at startup; zero if the replica was missing
	LastKnownCommit entry.Position // the last committed entry that the replica is known to have had
	ReportedBy      ident.BoxID    // the box that remembered the watermark

	IsLostOnAllBoxes bool // no box in the circle has LastKnownCommit any more

	IsRecoveryAbandoned bool // no replica that could become leader has LastKnownCommit
}

// replicaKey identifies a replica across shards.
type replicaKey struct {
	shard ident.ShardID
	id    ident.ReplicaID
}

// detectRollbacks checks the watermarks that a peer remembers for this box, and reports whether it
// found a new rollback. It compares them with the ends of the logs at startup, because the logs may
// have grown since then, possibly with different entries.
func (t *Tracker) detectRollbacks(by ident.BoxID, remembered []Watermark) (detected bool) {
	for _, c := range remembered {
		key, f := replicaKey{c.Shard, c.Replica}, DetectedRollback{Shard: c.Shard, LastKnownCommit: c.Position, ReportedBy: by}
		if start := t.logEndsAtStart[c.Shard]; start.Replica == c.Replica {
			f.LogEndAtStart = start.Position
		}
		if !f.LogEndAtStart.IsAtLeast(c.Position) && !t.rollbacks[key].LastKnownCommit.IsAtLeast(c.Position) && len(t.rollbacks) < maxReportsPerBox {
			t.rollbacks[key], detected = f, true
			t.onChange()
		}
	}
	return detected
}

// IsAwaitingReportFrom reports whether a box has yet to report the watermarks that it remembers for
// this box.
func (t *Tracker) IsAwaitingReportFrom(box ident.BoxID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.heartbeatsLeftToReport[box] > 0
}

// RollbackOf returns the rollback that was detected for a replica, if any.
func (t *Tracker) RollbackOf(shard ident.ShardID, id ident.ReplicaID) (DetectedRollback, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f, ok := t.rollbacks[replicaKey{shard, id}]
	return f, ok
}

// AbandonRecoveryWait stops waiting for a rolled-back replica to recover its entries, because no
// replica that could become leader has them. The lost argument is true if no box has them at all.
func (t *Tracker) AbandonRecoveryWait(shard ident.ShardID, id ident.ReplicaID, lost bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.rollbacks[replicaKey{shard, id}]
	f.IsRecoveryAbandoned, f.IsLostOnAllBoxes = true, lost
	t.rollbacks[replicaKey{shard, id}] = f
}

// storePeerWatermark stores a watermark of another box. It returns false if the limit of
// maxReportsPerBox is reached. The watermark of a replica ID never decreases, so a box that lost
// entries is reminded at every start until it has caught up.
func (t *Tracker) storePeerWatermark(box ident.BoxID, boot uint64, c Watermark) bool {
	if t.peerWatermarks[box] == nil {
		t.peerWatermarks[box] = map[ident.ShardID]Watermark{}
	}
	watermarks := t.peerWatermarks[box]
	switch old, known := watermarks[c.Shard]; {
	case c.Replica == old.Replica && old.Position.IsAtLeast(c.Position):
		return true
	case c.Replica == 0:
		delete(watermarks, c.Shard)
	case !known && len(watermarks) >= maxReportsPerBox:
		return false
	default:
		c.BootID = boot
		watermarks[c.Shard] = c
	}
	t.dirty = true
	return true
}

// watermarksFromEarlierRuns returns the watermarks that a box reported in runs other than the one
// with the given boot ID.
func (t *Tracker) watermarksFromEarlierRuns(box ident.BoxID, boot uint64) (list []Watermark) {
	for _, shard := range slices.Sorted(maps.Keys(t.peerWatermarks[box])) {
		if c := t.peerWatermarks[box][shard]; c.BootID != boot {
			c.BootID = 0
			list = append(list, c)
		}
	}
	return list
}
