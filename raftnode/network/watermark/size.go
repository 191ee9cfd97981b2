package watermark

import (
	"maps"
	"slices"

	"redhen/provision/ident"
)

// storeIn stores the report in reports, with its sizes clamped to a valid range. Only replicas of
// spaces are stored. If the report is for a removed replica or for the Raft group that holds the
// circle's own state, the method deletes that group's entry instead.
func (r ReplicaReport) storeIn(reports map[ident.ShardID]ReplicaReport) {
	if r.Watermark.ReplicaID == 0 || r.Watermark.Shard == ident.CircleShard {
		delete(reports, r.Watermark.Shard)
		return
	}
	r.SpaceSizeBytes = min(max(r.SpaceSizeBytes, 0), maxSpaceBytes)
	r.SharedBytes = min(max(r.SharedBytes, 0), r.SpaceSizeBytes)
	reports[r.Watermark.Shard] = r
}

// maxSpaceBytes caps a reported size so that sums of sizes cannot overflow.
const maxSpaceBytes = 1 << 50

// SpaceSize is the size of a space in bytes, including its files, older versions and trash.
type SpaceSize struct {
	Bytes       int64
	SharedBytes int64 // the part that is also in another space of the same owner
}

// SetSharedBytes records how many bytes of a space on this box are also in other spaces of the same
// owner.
func (t *Tracker) SetSharedBytes(shard ident.ShardID, bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sharedBytesByShard[shard] = bytes; bytes == 0 {
		delete(t.sharedBytesByShard, shard)
	}
	if report, ok := t.localReports[shard]; ok && report.SharedBytes != bytes {
		t.seq++
		report.SharedBytes, report.seq = bytes, t.seq
		t.localReports[shard] = report
		t.onChange()
	}
}

// SpaceSizes returns the size of each space that this box or one of the given boxes holds. Each
// size comes from the most up-to-date replica. The result is nil if the circle's data format
// version (format level) is below 2, because boxes then do not exchange sizes.
func (t *Tracker) SpaceSizes(others []ident.BoxID) map[ident.ShardID]SpaceSize {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.isFormatLevel2 {
		return nil
	}
	best := make(map[ident.ShardID]ReplicaReport, len(t.localReports))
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
		sizes[shard] = SpaceSize{report.SpaceSizeBytes, report.SharedBytes}
	}
	return sizes
}

// mergeNewerReports merges the replica sizes that this peer has reported into best, which holds one
// report per space. A report replaces the one in best if its replica is more up to date, or is
// equally up to date and has a larger SharedBytes.
func (p *peerState) mergeNewerReports(best map[ident.ShardID]ReplicaReport) {
	for shard, report := range p.reports {
		if old, ok := best[shard]; !ok || !old.Watermark.Position.IsAtLeast(report.Watermark.Position) || old.Watermark.Position == report.Watermark.Position && old.SharedBytes < report.SharedBytes {
			best[shard] = report
		}
	}
}

// BoxCapacity holds the facts about a box's storage that the placement planner needs and cannot
// read from the box's settings.
type BoxCapacity struct {
	// DiskCapacity is the number of bytes that the box's chunks use or could use, or zero if it is
	// unknown. KeeperReservedBytes is the part of it that only the keeper may use.
	DiskCapacity        int64 `cbor:"1,keyasint,omitempty"`
	KeeperReservedBytes int64 `cbor:"2,keyasint,omitempty"`
	// EnforcedCircleQuota is the limit on the disk space offered to the circle
	// ([circlestate.BoxSettings.CircleQuota]) that the box enforces, whether or not the keeper has
	// confirmed that replicas may be evicted to meet it.
	EnforcedCircleQuota int64 `cbor:"3,keyasint,omitempty"`
	// UnreferencedBytes is the number of bytes stored for other users that no space references yet. It
	// is reported only while the enforced quota is used up.
	UnreferencedBytes int64 `cbor:"4,keyasint,omitempty"`
	// AccountsAtQuota lists the accounts that have filled their individual quota on the box,
	// sorted.
	AccountsAtQuota []ident.AccountID `cbor:"5,keyasint,omitempty"`
}

// isApproxEqual reports whether c is so close to o that the difference is not worth sending. The
// disk capacity is compared with a tolerance, because it changes constantly if other programs use
// the disk.
func (c BoxCapacity) isApproxEqual(o BoxCapacity) bool {
	return max(c.DiskCapacity-o.DiskCapacity, o.DiskCapacity-c.DiskCapacity) <= o.DiskCapacity/64 &&
		max(c.KeeperReservedBytes-o.KeeperReservedBytes, o.KeeperReservedBytes-c.KeeperReservedBytes) <= o.DiskCapacity/128 &&
		c.EnforcedCircleQuota == o.EnforcedCircleQuota && c.UnreferencedBytes == o.UnreferencedBytes && slices.Equal(c.AccountsAtQuota, o.AccountsAtQuota)
}

// SetLocalCapacity records the capacity of this box.
func (t *Tracker) SetLocalCapacity(r BoxCapacity) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !r.isApproxEqual(t.localCapacity) {
		t.seq++
		t.localCapacity, t.capacitySeq = r, t.seq
		t.onChange()
	}
}

// BoxCapacities returns the storage capacity of this box and of every box that has reported one.
// The result is nil if the circle's data format version (format level) is below 2, because boxes
// then do not exchange capacities.
func (t *Tracker) BoxCapacities(self ident.BoxID) map[ident.BoxID]BoxCapacity {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.isFormatLevel2 {
		return nil
	}
	capacities := maps.Clone(t.peerCapacities)
	capacities[self] = t.localCapacity
	return capacities
}
