package watermark

import (
	"maps"
	"slices"

	"redhen/provision/ident"
)

func (r ReplicaReport) storeIn(reports map[ident.ShardID]ReplicaReport) {
	if r.Watermark.Replica == 0 || r.Watermark.Shard == ident.CircleShard {
		delete(reports, r.Watermark.Shard)
		return
	}
	r.Bytes = min(max(r.Bytes, 0), maxSpaceBytes)
	r.SharedBytes = min(max(r.SharedBytes, 0), r.Bytes)
	reports[r.Watermark.Shard] = r
}

// maxSpaceBytes keeps sums of sizes from running over.
const maxSpaceBytes = 1 << 50

// SpaceSize is the bytes of a space: files, older versions and what was removed.
type SpaceSize struct {
	Bytes       int64
	SharedBytes int64 // of them are in another space of its owner, too
}

// SetSharedBytes takes what a space here shares with others.
func (t *Tracker) SetSharedBytes(shard ident.ShardID, bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sharedBytes[shard] = bytes; bytes == 0 {
		delete(t.sharedBytes, shard)
	}
	if report, ok := t.localReports[shard]; ok && report.SharedBytes != bytes {
		t.seq++
		report.SharedBytes, report.seq = bytes, t.seq
		t.localReports[shard] = report
		t.onChange()
	}
}

// SpaceSizes returns the sizes of the spaces that this box or those others hold, each by the box that is furthest; nil below level 2.
func (t *Tracker) SpaceSizes(others []ident.BoxID) map[ident.ShardID]SpaceSize {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.enabled {
		return nil
	}
	best := map[ident.ShardID]ReplicaReport{}
	for _, report := range t.localReports {
		report.storeIn(best)
	}
	for _, box := range others {
		if p := t.peers[box]; p != nil {
			p.mergeNewerReports(best)
		}
	}
	sizes := make(map[ident.ShardID]SpaceSize, len(best))
	for shard, report := range best {
		sizes[shard] = SpaceSize{report.Bytes, report.SharedBytes}
	}
	return sizes
}

// mergeNewerReports takes the friend's rows where they are further, or as far and know of more that is shared.
func (p *peerState) mergeNewerReports(best map[ident.ShardID]ReplicaReport) {
	for shard, report := range p.reports {
		if old, ok := best[shard]; !ok || !old.Watermark.Position.IsAtLeast(report.Watermark.Position) || old.Watermark.Position == report.Watermark.Position && old.SharedBytes < report.SharedBytes {
			best[shard] = report
		}
	}
}

// BoxCapacity is what a plan cannot read in the settings of a box.
type BoxCapacity struct {
	// DiskCapacity is the bytes that its chunks have and may have, zero when not known; Reserved of them are its keeper's alone.
	DiskCapacity  int64 `cbor:"1,keyasint,omitempty"`
	KeeperReserve int64 `cbor:"2,keyasint,omitempty"`
	// EnforcedQuota is the figure of BoxSettings.Given that the box keeps to, confirmed or not.
	EnforcedQuota int64 `cbor:"3,keyasint,omitempty"`
	// PendingBytes is the bytes of others that no space names yet, told while that figure leaves no room.
	PendingBytes int64 `cbor:"4,keyasint,omitempty"`
	// AccountsAtQuota are those who have filled a room of their own there, sorted.
	AccountsAtQuota []ident.AccountID `cbor:"5,keyasint,omitempty"`
}

// isApproxEqual reports whether it is no news. A disk that other programs use is never the same twice.
func (r BoxCapacity) isApproxEqual(o BoxCapacity) bool {
	return max(r.DiskCapacity-o.DiskCapacity, o.DiskCapacity-r.DiskCapacity) <= o.DiskCapacity/64 && r.EnforcedQuota == o.EnforcedQuota && r.PendingBytes == o.PendingBytes && slices.Equal(r.AccountsAtQuota, o.AccountsAtQuota)
}

// SetLocalCapacity takes the room of this box.
func (t *Tracker) SetLocalCapacity(r BoxCapacity) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !r.isApproxEqual(t.localCapacity) {
		t.seq++
		t.localCapacity, t.capacitySeq = r, t.seq
		t.onChange()
	}
}

// BoxCapacities returns the room of this box and of those that have told; nil below level 2.
func (t *Tracker) BoxCapacities(self ident.BoxID) map[ident.BoxID]BoxCapacity {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.enabled {
		return nil
	}
	capacities := maps.Clone(t.peerCapacities)
	capacities[self] = t.localCapacity
	return capacities
}
