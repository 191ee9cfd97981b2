package raftnode

import (
	"context"
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// keepTidy has the spaces that this box leads do what nobody's write asks for: switch to the
// circle's level, convert their names, let their time pass, and purge. They take turns, a step
// each, and people's writes come between the steps.
func (ss *spaces) keepTidy(ctx context.Context) {
	last := map[ident.ShardID]catalog.WriteID{}
	ss.stir.keepLooking(ctx, tidyEvery, func() bool {
		for ss.tidyAll(ctx, last) {
		}
		return ss.leadsUntidy()
	})
}

// leadsUntidy reports whether a space waits for a step that this box cannot take now.
func (ss *spaces) leadsUntidy() bool {
	for shard, rep := range ss.replicas.all() {
		if shard != ident.CircleShard && rep.leads() && rep.untidy() {
			return true
		}
	}
	return false
}

// tidyAll takes one step in each space that waits for it, and reports whether any was taken.
func (ss *spaces) tidyAll(ctx context.Context, last map[ident.ShardID]catalog.WriteID) (stepped bool) {
	reps := ss.replicas.all()
	delete(reps, ident.CircleShard)
	for _, shard := range slices.Sorted(maps.Keys(reps)) {
		rep, id := reps[shard], last[shard]
		if !rep.leads() || !rep.untidy() || rep.apart() || rep.failure() != nil || ss.cfg.Log.Full() || ss.Space(shard).level() < catalog.Level {
			continue
		}
		if era := rep.Members().Era; id.IsZero() || !entry.OfEra(id.Inc, era) {
			id = catalog.WriteID{Box: ss.cfg.Box, Inc: entry.NewIncarnation(era)}
		}
		id.Seq++
		last[shard] = id
		if err := ss.tidy(ctx, shard, id); err != nil {
			ss.log.Debug("tidy", "shard", shard, "err", err)
			delete(last, shard) // no floor passes a write that was not decided
		} else {
			stepped = true
		}
	}
	return stepped && ctx.Err() == nil
}

// tidy has one step decided. No journal keeps it: whoever leads next sees what is left.
func (ss *spaces) tidy(ctx context.Context, shard ident.ShardID, id catalog.WriteID) error {
	w := catalog.Write{ID: id, Floor: id.Seq, Time: max(ss.now().UnixMilli(), 0), Op: catalog.Op{Kind: catalog.Tidy}}
	body, err := catalog.EncodeWrite(w.For(catalog.Level))
	if err != nil {
		return err
	}
	ctx, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	_, err = ss.settler.settle(ctx, shard, entry.WriteKey(id), entry.Entry{Kind: entry.Write, Body: body})
	return err
}
