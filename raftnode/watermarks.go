package raftnode

import (
	"context"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/network/watermark"
	"redhen/raftnode/storage/kv"
)

// watermarkUpdater keeps the sizes and commit watermarks in package watermark up to date. It also
// monitors replicas that are behind their watermark.
type watermarkUpdater struct {
	*nodeCore
	stateTransfer *stateTransfer
}

// run refreshes the local watermarks until ctx ends. That requires reading the states, which the
// Raft loop must not wait for.
func (ct *watermarkUpdater) run(ctx context.Context) {
	ct.refresh()
	ct.activity.poll(ctx, heartbeatInterval, ct.refresh)
}

// runSaver saves the watermarks periodically, and once more when ctx ends.
func (ct *watermarkUpdater) runSaver(ctx context.Context) {
	ct.activity.poll(ctx, watermarkSaveInterval, func() bool {
		ct.save()
		return true
	})
	ct.save()
}

// refresh updates the rows of this box's own replicas, and reports whether it had to skip one.
func (ct *watermarkUpdater) refresh() (again bool) {
	if ct.circle.Level() < 2 {
		ct.watermarks.UpdateLocalReports(nil, false)
		return false
	}
	rows, again := ct.changedRows(ct.watermarks.LocalWatermarks())
	ct.watermarks.UpdateLocalReports(rows, true)
	return again
}

func (ct *watermarkUpdater) changedRows(since map[ident.ShardID]watermark.Watermark) (rows []watermark.ReplicaReport, skipped bool) {
	replicas := ct.replicas.all()
	for shard, rep := range replicas {
		c, ok := rep.commitWatermark()
		if ok && c != since[shard] {
			size, err := rep.usedBytes()
			if ok = err == nil; ok { // otherwise the replica is being repaired or removed
				rows = append(rows, watermark.ReplicaReport{Watermark: c, Bytes: size})
			}
		}
		skipped = skipped || !ok
	}
	for shard, c := range since {
		if replicas[shard] == nil && c.Replica != 0 {
			rows = append(rows, watermark.ReplicaReport{Watermark: watermark.Watermark{Shard: shard}})
		}
	}
	return rows, skipped
}

func (r *replica) usedBytes() (size int64, err error) {
	if r.Shard == ident.CircleShard {
		return 0, nil
	}
	err = r.State.View(func(rd kv.Reader) error {
		stats := catalog.View{Reader: rd}.Stats()
		size = stats.Bytes + stats.RetainedBytes
		return nil
	})
	return size, err
}

// commitWatermark returns the last applied entry, provided that the log has that entry on disk.
//
// Invariant: the entry is committed, so this replica's log never again ends before it. The end of
// the log could not serve as a watermark, because a leader may truncate it.
func (r *replica) commitWatermark() (watermark.Watermark, bool) {
	index, term := r.State.AppliedPosition()
	logged, err := r.Log.Term(index)
	c := watermark.Watermark{Shard: r.Shard, Replica: r.ID, Position: entry.Position{Term: term, Index: index}}
	return c, err == nil && logged == term && index > 0 && r.failure() == nil
}

// open records where the local logs end at startup, and loads the saved watermarks of the other
// boxes.
func (ct *watermarkUpdater) open() {
	var found []watermark.Watermark
	for shard, rep := range ct.replicas.all() {
		found = append(found, watermark.Watermark{Shard: shard, Replica: rep.ID, Position: rep.LastLogPosition()})
	}
	ct.watermarks.Init(found, ct.circle.Level() >= 2, ct.circle.allOtherBoxes())
	ct.watermarks.Load(ct.replicaDir.Path(statedir.WatermarksFile))
}

func (ct *watermarkUpdater) save() {
	if err := ct.watermarks.Save(ct.replicaDir.Path(statedir.WatermarksFile), ct.peers.OtherMembers()); err != nil {
		ct.log.Warn("save counts", "err", err) // retried when a watermark changes
	}
}

// watchLaggingReplicas stops replicas from waiting for a watermark that no box of the circle
// reaches any more.
func (ct *watermarkUpdater) watchLaggingReplicas(ctx context.Context) {
	ct.activity.poll(ctx, slowRetryDelay, func() (again bool) {
		for _, rep := range ct.replicas.all() {
			watermarkPos, behind := rep.unreachedWatermark()
			if !behind {
				continue
			}
			again = true
			if mayLead, preserved := ct.probeHolders(ctx, rep, watermarkPos); !mayLead {
				ct.log.Warn("nobody who could lead has what the disk forgot", "shard", rep.Shard, "index", watermarkPos.Index, "lost", !preserved)
				ct.watermarks.AbandonRecoveryWait(rep.Shard, rep.ID, !preserved)
			}
		}
		return again
	})
}

// probeHolders asks the other holders whether they have the entry at watermark. mayLead is true if
// the log of one of them reaches it, or if one of them does not answer. Otherwise, preserved
// reports whether the entry survives in a branch, or in a replica that awaits repair and may need a
// leader for that.
func (ct *watermarkUpdater) probeHolders(ctx context.Context, rep *replica, watermarkPos entry.Position) (mayLead, preserved bool) {
	holders, m := ct.circle.boxesToAsk(rep.Shard), rep.Membership()
	for _, box := range ct.peers.OtherMembers() {
		if m.ReplicaOnBox(box) == 0 && !slices.Contains(holders, box) {
			continue
		}
		r, err := ct.stateTransfer.requestLogEnd(ctx, box, rep.Shard)
		reaches := r.LogEnd.IsAtLeast(watermarkPos)
		if err != nil || reaches && r.Available {
			return true, true
		}
		preserved = preserved || reaches || r.BranchEnd.IsAtLeast(watermarkPos)
	}
	return false, preserved
}
