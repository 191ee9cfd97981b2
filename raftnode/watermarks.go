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

// watermarkUpdater keeps the sizes and counts of package tally up to date, and looks after replicas that are behind theirs.
type watermarkUpdater struct {
	*nodeCore
	stateTransfer *stateTransfer
}

// run does what the loop must not wait for: it reads the states.
func (ct *watermarkUpdater) run(ctx context.Context) {
	ct.refresh()
	ct.activity.poll(ctx, heartbeatInterval, ct.refresh)
}

// runSaver saves the counts from time to time, and at the end.
func (ct *watermarkUpdater) runSaver(ctx context.Context) {
	ct.activity.poll(ctx, watermarkSaveInterval, func() bool {
		ct.save()
		return true
	})
	ct.save()
}

// refresh brings this box's own rows up to date, and reports whether one is left out.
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
			if ok = err == nil; ok { // else it is being mended, or given up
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

// commitWatermark returns the last entry applied, if the log has it on disk.
// Invariant: it is committed, so this replica's log never again ends before it. The end of
// the log would not do: a leader may take that back.
func (r *replica) commitWatermark() (watermark.Watermark, bool) {
	index, term := r.State.Applied()
	logged, err := r.Log.Term(index)
	c := watermark.Watermark{Shard: r.Shard, Replica: r.ID, Position: entry.Position{Term: term, Index: index}}
	return c, err == nil && logged == term && index > 0 && r.failure() == nil
}

// open notes where the logs end, and reads what is remembered of the others.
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
		ct.log.Warn("save counts", "err", err) // tried again when one changes
	}
}

// watchLaggingReplicas ends the wait for a count that no box of the circle reaches any more.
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

// probeHolders asks the other holders. mayLead: the log of one reaches a count, or one does not say. kept: a branch
// has as much, or a replica that waits to be healed, perhaps for a leader.
func (ct *watermarkUpdater) probeHolders(ctx context.Context, rep *replica, watermarkPos entry.Position) (mayLead, preserved bool) {
	holders, m := ct.circle.boxesToAsk(rep.Shard), rep.Members()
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
