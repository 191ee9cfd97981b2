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

// A space that was ended is removed for good after Config.EndedSpaceRetention, and then every box gives up what it has of it.
// Its chunks are garbage from then on, unless another space names them.

const endedSpaceCheckInterval = time.Minute

// endedSpaceRecord says since when this box has known of the end of a space, in its own running time: no wrong clock
// shortens the days in which people can undo it.
type endedSpaceRecord struct {
	Version      uint64 `cbor:"1,keyasint"` // of the space
	UptimeMillis int64  `cbor:"2,keyasint"` // milliseconds
}

const maxEndedSpaceRecordBytes = 64 // bytes

// watchEndedSpaces counts the days of ended spaces at every box, since any may lead when they are over.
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
		_ = sw.circle.ViewCircleState(func(v circlestate.View) error { // without a circle there are none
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
	path, now := sw.replicaDir.ShardPath(s.ID, statedir.SuffixSpaceEnded), sw.maintenance.uptimeClock.Now()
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
	return err // it is refused where somebody undid the end just now
}

// cleanUpPurgedSpaces takes a step for each space that was removed for good. No branch may fill a journal meanwhile.
func (sw *replicaReconciler) cleanUpPurgedSpaces(ctx context.Context) (again bool) {
	var purged []ident.ShardID
	_ = sw.circle.ViewCircleState(func(v circlestate.View) error { // without a circle there are none
		purged = v.PurgedSpaces()
		return nil
	})
	next := map[ident.ShardID]bool{}
	for _, shard := range purged {
		next[shard] = sw.cleanedUp[shard] && sw.replicas.get(shard) == nil || sw.cleanUpSpace(ctx, shard)
		again = again || !next[shard]
	}
	sw.cleanedUp = next
	return again
}

func (sw *replicaReconciler) cleanUpSpace(ctx context.Context, shard ident.ShardID) (done bool) {
	held, err := callOn(ctx, sw.loopQueue, func() (bool, error) { return sw.removeReplica(shard), nil })
	if err != nil || held || len(sw.spaces.Space(shard).outbox.PendingIDs()) > 0 { // each write ends at its next offer
		return false
	}
	err = errors.Join(sw.spaces.Space(shard).removeJournal(), sw.removeShardFiles(shard))
	sw.health.setError(shard, err)
	return err == nil
}

// removeReplica ends the replica of a removed space, and reports whether there was one; on the loop. One that is between
// two numbers or eras is left for the next time.
func (sw *replicaReconciler) removeReplica(shard ident.ShardID) (held bool) {
	delete(sw.loop.failedCreates, shard)
	rep := sw.replicas.get(shard)
	if rep != nil {
		sw.lifecycle.endReplica(rep, endOptions{disposition: dispositionDelete})
	}
	return rep != nil
}

// removeJournal removes a journal in which nothing waits.
func (s *Space) removeJournal() error {
	s.mu.Lock()
	s.recentWrites, s.seenIndex = nil, 0
	s.mu.Unlock()
	return s.outbox.RemoveJournal()
}

// removeShardFiles removes the notes of a shard and all that was kept aside of it. The note of its used numbers stays: after
// a power cut the circle's records here may show the space again for a moment.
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
