package raftnode

import (
	"context"
	"maps"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/catalog"
)

// keepTidy has the spaces that this box leads do what nobody's write asks for: switch to the
// circle's level, convert their names, let their time pass, and purge. They take turns, a step
// each, and people's writes come between the steps.
func (n *Node) keepTidy(ctx context.Context) {
	tick := time.NewTicker(tidyEvery)
	defer tick.Stop()
	last := map[ident.ShardID]catalog.WriteID{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for n.tidyAll(ctx, last) {
		}
	}
}

// tidyAll takes one step in each space that waits for it, and reports whether any was taken.
func (n *Node) tidyAll(ctx context.Context, last map[ident.ShardID]catalog.WriteID) (stepped bool) {
	n.mu.Lock()
	reps := maps.Clone(n.replicas)
	n.mu.Unlock()
	delete(reps, ident.CircleShard)
	for _, shard := range slices.Sorted(maps.Keys(reps)) {
		rep, id := reps[shard], last[shard]
		if !rep.leads() || !rep.untidy() || rep.apart() || rep.failure() != nil || n.cfg.Log.Full() || n.Space(shard).level() < catalog.Level {
			continue
		}
		if era := rep.members.Load().era; id.IsZero() || !ofEra(id.Inc, era) {
			id = catalog.WriteID{Box: n.cfg.Box, Inc: newIncarnation(era)}
		}
		id.Seq++
		last[shard] = id
		if err := n.tidy(ctx, shard, id); err != nil {
			n.log.Debug("tidy", "shard", shard, "err", err)
		} else {
			stepped = true
		}
	}
	return stepped && ctx.Err() == nil
}

// tidy has one step decided. No journal keeps it: whoever leads next sees what is left.
func (n *Node) tidy(ctx context.Context, shard ident.ShardID, id catalog.WriteID) error {
	w := catalog.Write{ID: id, Floor: id.Seq, Time: max(n.now().UnixMilli(), 0), Op: catalog.Op{Kind: catalog.Tidy}}
	body, err := catalog.EncodeWrite(w.For(catalog.Level))
	if err != nil {
		return err
	}
	ctx, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	_, err = n.settle(ctx, shard, writeKey(id), entry{Kind: entryWrite, Body: body})
	return err
}
