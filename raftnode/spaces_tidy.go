package raftnode

import (
	"context"
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// runCatalogTidy performs the catalog housekeeping that no user write triggers, in the spaces that
// this box leads: upgrading to the circle's format level, converting names, advancing the catalog's
// time, and purging. The spaces take turns, one step each, and users' writes are interleaved with
// the steps.
func (ss *spaceRegistry) runCatalogTidy(ctx context.Context) {
	last := map[ident.ShardID]catalog.WriteID{}
	ss.activity.poll(ctx, catalogTidyInterval, func() bool {
		for ss.tidyAll(ctx, last) {
		}
		return ss.hasPendingTidy()
	})
}

// hasPendingTidy reports whether a space that this box leads is waiting for a step that cannot be
// taken now.
func (ss *spaceRegistry) hasPendingTidy() bool {
	for shard, rep := range ss.replicas.all() {
		if shard != ident.CircleShard && rep.isLeader() && rep.needsTidy() {
			return true
		}
	}
	return false
}

// tidyAll takes one step in each space that needs one, and reports whether it took any.
func (ss *spaceRegistry) tidyAll(ctx context.Context, last map[ident.ShardID]catalog.WriteID) (stepped bool) {
	reps := ss.replicas.all()
	delete(reps, ident.CircleShard)
	for _, shard := range slices.Sorted(maps.Keys(reps)) {
		rep, id := reps[shard], last[shard]
		if !rep.isLeader() || !rep.needsTidy() || rep.isPartitioned() || rep.failure() != nil || ss.cfg.RaftLog.IsDiskFull() || ss.Space(shard).level() < catalog.Level {
			continue
		}
		if era := rep.Membership().Era; id.IsZero() || !entry.IsIncarnationOfEra(id.Incarnation, era) {
			id = catalog.WriteID{Box: ss.cfg.Box, Incarnation: entry.NewIncarnation(era)}
		}
		id.Seq++
		last[shard] = id
		if err := ss.proposeTidy(ctx, shard, id); err != nil {
			ss.log.Debug("tidy", "shard", shard, "err", err)
			delete(last, shard) // use a new incarnation, so that no floor passes an uncommitted write
		} else {
			stepped = true
		}
	}
	return stepped && ctx.Err() == nil
}

// proposeTidy commits one housekeeping step. The step is not journaled, because the next leader
// sees what remains to be done.
func (ss *spaceRegistry) proposeTidy(ctx context.Context, shard ident.ShardID, id catalog.WriteID) error {
	w := catalog.Write{ID: id, DedupFloor: id.Seq, Time: max(ss.now().UnixMilli(), 0), Op: catalog.Op{Kind: catalog.Cleanup}}
	body, err := catalog.EncodeWrite(w.ForLevel(catalog.Level))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitAttemptTimeout)
	defer cancel()
	_, err = ss.proposer.proposeAndWait(ctx, shard, entry.WriteKey(id), entry.Entry{Kind: entry.KindWrite, Body: body})
	return err
}
