package raftnode

import (
	"context"
	"slices"

	"log/slog"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/network/watermark"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/kv"
)

// watermarkUpdater keeps the sizes and commit watermarks of the local replicas up to date in
// package watermark. A commit watermark is the last committed log position that a replica had on
// disk. The updater also monitors replicas that are behind their watermark because their disk lost
// data.
type watermarkUpdater struct {
	log              *slog.Logger
	replicaDir       *replicadir.Folder
	peerTracker      *peer.Tracker
	watermarkTracker *watermark.Tracker
	replicas         *replicaSet
	circleReader     *circleReader
	activitySignal   *activitySignal
	stateTransfer    *stateTransfer
}

// run refreshes the commit watermarks (last committed log positions) of the local replicas until
// ctx ends. It has its own goroutine, because it reads the replicas' states, and the Raft loop must
// not wait for that.
func (u *watermarkUpdater) run(ctx context.Context) {
	u.refresh()
	u.activitySignal.poll(ctx, boxHeartbeatInterval, u.refresh)
}

// runSaver saves the commit watermarks (last committed log positions) that other boxes reported. It
// does so periodically, and once more when ctx ends.
func (u *watermarkUpdater) runSaver(ctx context.Context) {
	u.activitySignal.poll(ctx, watermarkSaveInterval, func() bool {
		u.save()
		return true
	})
	u.save()
}

// refresh updates the size and last committed log position that this box reports for each of its
// replicas. again is true if it had to skip a replica and should be called again.
func (u *watermarkUpdater) refresh() (again bool) {
	if u.circleReader.CircleFormatLevel() < 2 {
		u.watermarkTracker.UpdateLocalReports(nil, false)
		return false
	}
	rows, again := u.changedWatermarks(u.watermarkTracker.LocalWatermarks())
	u.watermarkTracker.UpdateLocalReports(rows, true)
	return again
}

func (u *watermarkUpdater) changedWatermarks(since map[ident.ShardID]watermark.Watermark) (rows []watermark.ReplicaReport, skipped bool) {
	replicas := u.replicas.all()
	for shard, rep := range replicas {
		c, ok := rep.commitWatermark()
		if ok && c != since[shard] {
			size, err := rep.usedBytes()
			if ok = err == nil; ok { // the size is unreadable while the replica is being repaired or removed
				rows = append(rows, watermark.ReplicaReport{Watermark: c, SpaceSizeBytes: size})
			}
		}
		skipped = skipped || !ok
	}
	for shard, c := range since {
		if replicas[shard] == nil && c.ReplicaID != 0 {
			rows = append(rows, watermark.ReplicaReport{Watermark: watermark.Watermark{Shard: shard}})
		}
	}
	return rows, skipped
}

func (r *replica) usedBytes() (size int64, err error) {
	if r.Shard == ident.CircleShard {
		return 0, nil
	}
	if last := r.lastUsedBytes.Load(); last != nil && last.version == r.StateStore.Version() {
		return last.bytes, nil
	}
	err = r.StateStore.ViewWithVersion(func(rd kv.Reader, version kv.Version) error {
		stats := catalog.View{Reader: rd}.Stats()
		size = stats.TotalBytes + stats.RetainedBytes
		r.lastUsedBytes.Store(&versionedSize{version, size})
		return nil
	})
	return size, err
}

// versionedSize is a result of usedBytes, which every status report needs for every space.
type versionedSize struct {
	version kv.Version
	bytes   int64
}

// commitWatermark returns the position of the last applied entry, provided that the Raft log has
// that entry on disk. Other boxes remember this position in order to detect a disk that has lost
// data.
//
// Invariant: the entry is committed, so this replica's log never again ends before it. The end of
// the log could not serve this purpose, because a leader may truncate it.
func (r *replica) commitWatermark() (watermark.Watermark, bool) {
	index, term := r.StateStore.AppliedPosition()
	logged, err := r.RaftLog.Term(index)
	c := watermark.Watermark{Shard: r.Shard, ReplicaID: r.ID, Position: entry.Position{Term: term, Index: index}}
	return c, err == nil && logged == term && index > 0 && r.failure() == nil
}

// loadAtStartup records where the local Raft logs end at startup, so that lost entries can be detected. It
// also loads the saved commit watermarks (last committed log positions) of the other boxes.
func (u *watermarkUpdater) loadAtStartup() {
	var found []watermark.Watermark
	for shard, rep := range u.replicas.all() {
		found = append(found, watermark.Watermark{Shard: shard, ReplicaID: rep.ID, Position: rep.LastLogPosition()})
	}
	u.watermarkTracker.Init(found, u.circleReader.CircleFormatLevel() >= 2, u.circleReader.allOtherBoxes())
	u.watermarkTracker.Load(u.replicaDir.Path(statedir.WatermarksFile))
}

func (u *watermarkUpdater) save() {
	if err := u.watermarkTracker.Save(u.replicaDir.Path(statedir.WatermarksFile), u.peerTracker.OtherMembers()); err != nil {
		u.log.Warn("cannot save commit watermarks", "err", err) // the save is retried when a watermark changes
	}
}

// watchRolledBackReplicas monitors the replicas whose disk lost committed entries, and that are
// waiting to get those entries back. It ends the wait of a replica if no box that could become
// leader has the entries.
func (u *watermarkUpdater) watchRolledBackReplicas(ctx context.Context) {
	u.activitySignal.poll(ctx, slowRetryDelay, func() (again bool) {
		for _, rep := range u.replicas.all() {
			watermarkPos, behind := rep.unreachedWatermark()
			if !behind {
				continue
			}
			again = true
			if mayLead, preserved := u.askPeersForLostEntry(ctx, rep, watermarkPos); !mayLead {
				u.log.Warn("no box that could lead has the entries that the disk lost", "shard", rep.Shard, "index", watermarkPos.Index, "lost", !preserved)
				u.watermarkTracker.AbandonRecoveryWait(rep.Shard, rep.ID, !preserved)
			}
		}
		return again
	})
}

// askPeersForLostEntry asks the other boxes with a replica of rep's shard whether they have the committed
// entry at watermarkPos, which rep has lost. The result mayLead is true if a box that could become
// leader has the entry, or if a box does not answer, so that rep should keep waiting for the entry.
//
// If mayLead is false, preserved reports whether the entry still exists elsewhere: in a diverged
// copy of the state that a box has set aside, or in a replica that cannot lead until it is
// repaired, which may itself require a leader.
func (u *watermarkUpdater) askPeersForLostEntry(ctx context.Context, rep *replica, watermarkPos entry.Position) (mayLead, preserved bool) {
	holders, m := u.circleReader.boxesToAskAboutShard(rep.Shard), rep.Membership()
	for _, box := range u.peerTracker.OtherMembers() {
		if m.ReplicaOnBox(box) == 0 && !slices.Contains(holders, box) {
			continue
		}
		r, err := u.stateTransfer.requestLogEnd(ctx, box, rep.Shard)
		reaches := r.LogEnd.IsAtLeast(watermarkPos)
		if err != nil || reaches && r.Available {
			return true, true
		}
		preserved = preserved || reaches || r.BranchEnd.IsAtLeast(watermarkPos)
	}
	return false, preserved
}
