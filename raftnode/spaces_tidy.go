package raftnode

import (
	"context"
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// runSpaceCleanup proposes Cleanup writes in the spaces that this box leads, for the housekeeping
// that no user write triggers: upgrading to the circle's format level, converting the keys of file
// names, advancing the space's replicated clock, and purging expired data. The spaces take turns,
// one write each, and users' writes are interleaved with them.
func (ss *spaceRegistry) runSpaceCleanup(ctx context.Context) {
	last := map[ident.ShardID]catalog.WriteID{}
	ss.core.activitySignal.poll(ctx, spaceCleanupPollInterval, func() bool {
		for ss.proposeDueCleanups(ctx, last) {
		}
		return ss.hasPendingCleanup()
	})
}

// hasPendingCleanup reports whether a space that this box leads still needs a Cleanup write, so that
// the caller must try again later.
func (ss *spaceRegistry) hasPendingCleanup() bool {
	level := ss.core.circleReader.CircleFormatLevel()
	for shard, rep := range ss.core.replicas.all() {
		if shard != ident.CircleShard && rep.isLeader() && rep.needsCleanupWrite(level) {
			return true
		}
	}
	return false
}

// proposeDueCleanups proposes one Cleanup write in each space that this box leads and that needs one, and
// reports whether any was committed. last holds the ID of the previous Cleanup write of each space.
func (ss *spaceRegistry) proposeDueCleanups(ctx context.Context, last map[ident.ShardID]catalog.WriteID) (stepped bool) {
	reps := ss.core.replicas.all()
	delete(reps, ident.CircleShard)
	level := ss.core.circleReader.CircleFormatLevel()
	maps.DeleteFunc(reps, func(_ ident.ShardID, rep *replica) bool { return !rep.needsCleanupWrite(level) })
	for _, shard := range slices.Sorted(maps.Keys(reps)) {
		rep, id := reps[shard], last[shard]
		if !rep.isLeader() || rep.isPartitioned() || rep.failure() != nil {
			continue
		}
		if ss.core.cfg.RaftLog.IsDiskFull() || ss.Space(shard).formatLevel() < 2 {
			continue
		}
		if era := rep.Membership().Era; id.IsZero() || !entry.IsIncarnationOfEra(id.Incarnation, era) {
			id = catalog.WriteID{Box: ss.core.cfg.Box, Incarnation: entry.NewIncarnation(era)}
		}
		id.Seq++
		last[shard] = id
		if err := ss.proposeCleanupWrite(ctx, shard, id); err != nil {
			ss.core.log.Debug("cannot propose catalog cleanup", "shard", shard, "err", err)
			delete(last, shard) // start a new ID sequence: the next write in this one would claim, through DedupFloor, that the failed write was committed
		} else {
			stepped = true
		}
	}
	return stepped && ctx.Err() == nil
}

// proposeCleanupWrite commits one Cleanup write with the given ID. Unlike a user's write, it is not saved
// for a retry after a crash, because the next leader sees what remains to be done.
func (ss *spaceRegistry) proposeCleanupWrite(ctx context.Context, shard ident.ShardID, id catalog.WriteID) error {
	w := catalog.Write{ID: id, DedupFloor: id.Seq, Time: max(ss.core.now().UnixMilli(), 0), Op: catalog.Op{Kind: catalog.Cleanup}}
	body, err := catalog.EncodeWrite(w.ForLevel(ss.Space(shard).formatLevel()))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitAttemptTimeout)
	defer cancel()
	_, err = ss.proposer.proposeAndWait(ctx, shard, entry.WriteResultKey(id), entry.Entry{Kind: entry.KindWrite, Body: body})
	return err
}
