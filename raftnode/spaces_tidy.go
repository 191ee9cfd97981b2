package raftnode

import (
	"context"
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// runCatalogTidy has the spaces that this box leads do what nobody's write asks for: switch to the
// circle's level, convert their names, let their time pass, and purge. They take turns, a step
// each, and people's writes come between the steps.
func (ss *spaceRegistry) runCatalogTidy(ctx context.Context) {
	last := map[ident.ShardID]catalog.WriteID{}
	ss.activity.poll(ctx, tidyInterval, func() bool {
		for ss.tidyAll(ctx, last) {
		}
		return ss.hasPendingTidy()
	})
}

// hasPendingTidy reports whether a space waits for a step that this box cannot take now.
func (ss *spaceRegistry) hasPendingTidy() bool {
	for shard, rep := range ss.replicas.all() {
		if shard != ident.CircleShard && rep.isLeader() && rep.needsTidy() {
			return true
		}
	}
	return false
}

// tidyAll takes one step in each space that waits for it, and reports whether any was taken.
func (ss *spaceRegistry) tidyAll(ctx context.Context, last map[ident.ShardID]catalog.WriteID) (stepped bool) {
	reps := ss.replicas.all()
	delete(reps, ident.CircleShard)
	for _, shard := range slices.Sorted(maps.Keys(reps)) {
		rep, id := reps[shard], last[shard]
		if !rep.isLeader() || !rep.needsTidy() || rep.isPartitioned() || rep.failure() != nil || ss.cfg.RaftLog.IsDiskFull() || ss.Space(shard).level() < catalog.Level {
			continue
		}
		if era := rep.Members().Era; id.IsZero() || !entry.IsIncarnationOfEra(id.Incarnation, era) {
			id = catalog.WriteID{Box: ss.cfg.Box, Incarnation: entry.NewIncarnation(era)}
		}
		id.Seq++
		last[shard] = id
		if err := ss.proposeTidy(ctx, shard, id); err != nil {
			ss.log.Debug("tidy", "shard", shard, "err", err)
			delete(last, shard) // no floor passes a write that was not decided
		} else {
			stepped = true
		}
	}
	return stepped && ctx.Err() == nil
}

// proposeTidy has one step decided. No journal keeps it: whoever leads next sees what is left.
func (ss *spaceRegistry) proposeTidy(ctx context.Context, shard ident.ShardID, id catalog.WriteID) error {
	w := catalog.Write{ID: id, DedupFloor: id.Seq, Time: max(ss.now().UnixMilli(), 0), Op: catalog.Op{Kind: catalog.Cleanup}}
	body, err := catalog.EncodeWrite(w.ForLevel(catalog.Level))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	_, err = ss.proposer.proposeAndWait(ctx, shard, entry.WriteKey(id), entry.Entry{Kind: entry.KindWrite, Body: body})
	return err
}
