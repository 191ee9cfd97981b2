package watermark

import (
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/entry"
)

// Rollback says that a replica began this run with less than it once had on its disk.
type Rollback struct {
	Shard           ident.ShardID
	LogEndAtStart   entry.Position // where its log ended at the start; zero: it was not there
	LastKnownCommit entry.Position // the last committed entry that it is known to have had
	ReportedBy      ident.BoxID    // who knows that

	LostEverywhere bool // no box of the circle has that entry any more

	WaitAbandoned bool // none that could lead has it
}

type replicaKey struct {
	shard ident.ShardID
	id    ident.ReplicaID
}

// detectRollbacks takes what a friend remembers of this box. It is held against the logs as they
// were found: they may have grown since, and with other entries.
func (t *Tracker) detectRollbacks(by ident.BoxID, remembered []Watermark) (detected bool) {
	for _, c := range remembered {
		key, f := replicaKey{c.Shard, c.Replica}, Rollback{Shard: c.Shard, LastKnownCommit: c.Position, ReportedBy: by}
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

// IsAwaitingReportFrom reports whether a box has yet to tell what it remembers of this one.
func (t *Tracker) IsAwaitingReportFrom(box ident.BoxID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.heartbeatsToWait[box] > 0
}

// RollbackOf returns what a replica is known to have forgotten.
func (t *Tracker) RollbackOf(shard ident.ShardID, id ident.ReplicaID) (Rollback, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f, ok := t.rollbacks[replicaKey{shard, id}]
	return f, ok
}

// AbandonRecoveryWait ends the wait for it.
func (t *Tracker) AbandonRecoveryWait(shard ident.ShardID, id ident.ReplicaID, lost bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.rollbacks[replicaKey{shard, id}]
	f.WaitAbandoned, f.LostEverywhere = true, lost
	t.rollbacks[replicaKey{shard, id}] = f
}

// storePeerWatermark remembers a count of another box; false when there is no room. Under one number it
// never falls: a box that forgot hears of it at every start, until it has caught up.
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

// watermarksFromEarlierRuns returns the counts that a box told in other runs than this one.
func (t *Tracker) watermarksFromEarlierRuns(box ident.BoxID, boot uint64) (list []Watermark) {
	for _, shard := range slices.Sorted(maps.Keys(t.peerWatermarks[box])) {
		if c := t.peerWatermarks[box][shard]; c.BootID != boot {
			c.BootID = 0
			list = append(list, c)
		}
	}
	return list
}
