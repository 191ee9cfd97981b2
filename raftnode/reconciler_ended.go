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

// A space that a user has ended is deleted permanently after [Config.EndedSpaceRetention]. Every
// box then discards what it has of that space. Its chunks become garbage, unless another space
// refers to them.

const endedSpaceCheckInterval = time.Minute

// endedSpaceRecord is a state file that records since when this box has known that a space was
// ended. It uses the box's own uptime, so that a wrong clock cannot shorten the period in which
// users can undo the deletion.
type endedSpaceRecord struct {
	Version      uint64 `cbor:"1,keyasint"` // version of the space
	UptimeMillis int64  `cbor:"2,keyasint"` // uptime in milliseconds
}

const maxEndedSpaceRecordBytes = 64

// watchEndedSpaces counts the retention period of ended spaces. It runs on every box, because any
// of them may be the leader when the period expires.
func (sw *replicaReconciler) watchEndedSpaces(ctx context.Context) {
	tick := time.NewTicker(endedSpaceCheckInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		var ended []circlestate.Space
		_ = sw.circle.ViewCircleState(func(v circlestate.View) error { // without a circle, there are no spaces
			ended = slices.DeleteFunc(v.Spaces(), func(s circlestate.Space) bool { return s.DeletedAt == 0 })
			return nil
		})
		for _, s := range ended {
			if err := sw.purgeIfDue(ctx, s); err != nil && ctx.Err() == nil {
				sw.log.Warn("ended space", "shard", s.ID, "err", err)
			}
		}
	}
}

func (sw *replicaReconciler) purgeIfDue(ctx context.Context, s circlestate.Space) error {
	path, now := sw.replicaDir.ShardPath(s.ID, statedir.SuffixSpaceEnded), sw.maintenance.uptimeClock.UptimeMillis()
	var record endedSpaceRecord
	if b, ok := atomicfile.ReadVerified(path, maxEndedSpaceRecordBytes); !ok || wire.Unmarshal(b, &record) != nil || record.Version != s.Version || record.UptimeMillis > now {
		return atomicfile.WriteWithBackup(path, wire.MustMarshal(endedSpaceRecord{s.Version, now}))
	}
	if rep := sw.replicas.get(ident.CircleShard); rep == nil || !rep.isLeader() || now-record.UptimeMillis < sw.cfg.EndedSpaceRetention.Milliseconds() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	_, err := sw.proposer.ProposeCommand(ctx, circlestate.Command{PurgeSpace: &circlestate.PurgeSpace{Space: s.ID, IfVersion: s.Version}})
	return err // the command is rejected if a user has just restored the space
}

// cleanUpPurgedSpaces takes one cleanup step for each space that was deleted permanently. No branch
// may write to a journal in the meantime.
func (sw *replicaReconciler) cleanUpPurgedSpaces(ctx context.Context) (again bool) {
	var purged []ident.ShardID
	_ = sw.circle.ViewCircleState(func(v circlestate.View) error { // without a circle, there are no spaces
		purged = v.PurgedSpaces()
		return nil
	})
	next := map[ident.ShardID]bool{}
	for _, shard := range purged {
		next[shard] = sw.cleanedUpSpaces[shard] && sw.replicas.get(shard) == nil || sw.cleanUpSpace(ctx, shard)
		again = again || !next[shard]
	}
	sw.cleanedUpSpaces = next
	return again
}

func (sw *replicaReconciler) cleanUpSpace(ctx context.Context, shard ident.ShardID) (done bool) {
	held, err := callOn(ctx, sw.loopQueue, func() (bool, error) { return sw.removeReplica(shard), nil })
	if err != nil || held || len(sw.spaces.Space(shard).outbox.PendingIDs()) > 0 { // each pending write ends the next time that it is proposed
		return false
	}
	err = errors.Join(sw.spaces.Space(shard).removeJournal(), sw.removeShardFiles(shard))
	sw.health.setError(shard, err)
	return err == nil
}

// removeReplica ends the replica of a permanently deleted space, and reports whether there was one.
// A replica that is changing its ID or era is left for the next round. It runs on the Raft loop.
func (sw *replicaReconciler) removeReplica(shard ident.ShardID) (held bool) {
	delete(sw.loop.failedReplicaCreations, shard)
	rep := sw.replicas.get(shard)
	if rep != nil {
		sw.lifecycle.endReplica(rep, endReplicaOptions{disposition: dispositionDelete})
	}
	return rep != nil
}

// removeJournal deletes a journal that has no pending writes.
func (s *Space) removeJournal() error {
	s.mu.Lock()
	s.recentWrites, s.seenIndex = nil, 0
	s.mu.Unlock()
	return s.outbox.RemoveJournal()
}

// removeShardFiles deletes the auxiliary state files of a shard and everything of it that was
// quarantined. It keeps the record of used replica IDs, because after a power cut the local circle
// state may briefly show the space again.
func (sw *replicaReconciler) removeShardFiles(shard ident.ShardID) error {
	for _, d := range sw.health.QuarantinedJournals() {
		if d.Space != shard {
			continue
		}
		if err := sw.spaces.deleteQuarantined(d); err != nil {
			return err
		}
	}
	files, err := statedir.Glob(sw.replicaDir.Path(shard.String() + `[.\-]*`))
	for _, f := range files {
		if f != sw.replicaDir.ShardPath(shard, statedir.SuffixUsedReplicaID) {
			err = errors.Join(err, atomicfile.Remove(f))
		}
	}
	return err
}
