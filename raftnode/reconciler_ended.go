package raftnode

import (
	"context"
	"errors"
	"slices"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// A space that a user has soft-deleted is deleted permanently after [Config.EndedSpaceRetention].
// Every box then discards what it has of that space. Its chunks become garbage, unless another
// space refers to them.

const softDeletedSpaceCheckInterval = time.Minute

// spaceSoftDeletionRecord is the content of a file that records since when this box has known that a space
// is soft-deleted. It uses the box's own uptime, so that a wrong clock cannot shorten the period in
// which users can undo the deletion.
type spaceSoftDeletionRecord struct {
	SpaceVersion uint64 `cbor:"1,keyasint"` // version of the space's record in the circle state
	UptimeMillis int64  `cbor:"2,keyasint"` // the box's uptime when it learned of the deletion
}

const maxSoftDeletionRecordBytes = 64

// watchSoftDeletedSpaces times the retention period of soft-deleted spaces, and has them deleted
// permanently when it expires. Only the leader of the circle shard proposes the deletion, but every
// box keeps its own timer, because any of them may be the leader at that time.
func (sw *replicaReconciler) watchSoftDeletedSpaces(ctx context.Context) {
	tick := time.NewTicker(softDeletedSpaceCheckInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		ended := circlestate.Read(sw.circleReader, func(v circlestate.View) []circlestate.Space {
			return slices.DeleteFunc(v.Spaces(), func(s circlestate.Space) bool { return s.DeletedAt == 0 })
		})
		for _, s := range ended {
			if err := sw.purgeSpaceIfDue(ctx, s); err != nil && ctx.Err() == nil {
				sw.log.Warn("cannot purge deleted space", "shard", s.ID, "err", err)
			}
		}
	}
}

func (sw *replicaReconciler) purgeSpaceIfDue(ctx context.Context, s circlestate.Space) error {
	path, now := sw.replicaDir.ShardPath(s.ID, statedir.SuffixSpaceEndedSince), sw.maintenance.uptimeClock.UptimeMillis()
	var record spaceSoftDeletionRecord
	if b, ok := atomicfile.ReadVerified(path, maxSoftDeletionRecordBytes); !ok || wire.Unmarshal(b, &record) != nil || record.SpaceVersion != s.ModifiedAtIndex || record.UptimeMillis > now {
		return atomicfile.WriteWithBackup(path, wire.MustMarshal(spaceSoftDeletionRecord{s.ModifiedAtIndex, now}))
	}
	if rep := sw.replicas.get(ident.CircleShard); rep == nil || !rep.isLeader() || now-record.UptimeMillis < sw.cfg.EndedSpaceRetention.Milliseconds() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	_, err := sw.proposer.ProposeCommand(ctx, circlestate.Command{PurgeSpace: &circlestate.PurgeSpace{Space: s.ID, IfVersion: s.ModifiedAtIndex}})
	return err // the command is rejected if a user has just restored the space
}

// cleanUpPurgedSpaces takes one step toward removing the local replica, journal and files of each
// permanently deleted space. again is true if more steps are needed. It must not run while the
// writes of a diverged replica are being merged back, because that merge writes to the journals.
func (sw *replicaReconciler) cleanUpPurgedSpaces(ctx context.Context) (again bool) {
	purged := circlestate.Read(sw.circleReader, circlestate.View.PurgedSpaces)
	next := map[ident.ShardID]bool{}
	for _, shard := range purged {
		next[shard] = sw.cleanedUpSpaces[shard] && sw.replicas.get(shard) == nil || sw.cleanUpPurgedSpace(ctx, shard)
		again = again || !next[shard]
	}
	sw.cleanedUpSpaces = next
	return again
}

func (sw *replicaReconciler) cleanUpPurgedSpace(ctx context.Context, shard ident.ShardID) (done bool) {
	held, err := callOnQueue(ctx, sw.loopQueue, func() (bool, error) { return sw.removePurgedSpaceReplica(shard), nil })
	if err != nil || held || len(sw.spaces.Space(shard).outbox.PendingIDs()) > 0 { // pending writes to a deleted space fail at their next attempt
		return false
	}
	err = errors.Join(sw.spaces.Space(shard).removeJournal(), sw.removeShardFiles(shard))
	sw.healthTracker.setError(shard, err)
	return err == nil
}

// removePurgedSpaceReplica ends the local replica of a permanently deleted space, and reports whether there
// was one. A replica that is in the middle of restarting under a new ID or era is left for a later
// call. It runs on the Raft loop.
func (sw *replicaReconciler) removePurgedSpaceReplica(shard ident.ShardID) (held bool) {
	delete(sw.loop.failedReplicaCreations, shard)
	rep := sw.replicas.get(shard)
	if rep != nil {
		sw.lifecycle.endReplica(rep, endReplicaOptions{disposition: dispositionDelete})
	}
	return rep != nil
}

// removeJournal deletes the space's journal, the file that stores this box's pending writes. No
// write may be pending.
func (s *Space) removeJournal() error {
	s.mu.Lock()
	s.recentWrites, s.seenLogIndex = nil, 0
	s.mu.Unlock()
	return s.outbox.RemoveJournal()
}

// removeShardFiles deletes the auxiliary state files of a shard and everything of it that was
// quarantined. It keeps the record of used replica IDs, because after a power cut the local circle
// state may briefly show the space again.
func (sw *replicaReconciler) removeShardFiles(shard ident.ShardID) error {
	for _, d := range sw.healthTracker.QuarantinedJournals() {
		if d.Space != shard {
			continue
		}
		if err := sw.spaces.deleteQuarantinedJournal(d); err != nil {
			return err
		}
	}
	files, err := statedir.Glob(sw.replicaDir.Path(shard.String() + `[.\-]*`))
	for _, f := range files {
		if f != sw.replicaDir.ShardPath(shard, statedir.SuffixHighestRetiredReplicaID) {
			err = errors.Join(err, atomicfile.Remove(f))
		}
	}
	return err
}
