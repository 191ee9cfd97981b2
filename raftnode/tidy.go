package raftnode

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/catalog"
	"redhen/raftnode/directory"
	"redhen/raftnode/entry"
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
	reps := n.held()
	delete(reps, ident.CircleShard)
	for _, shard := range slices.Sorted(maps.Keys(reps)) {
		rep, id := reps[shard], last[shard]
		if !rep.leads() || !rep.untidy() || rep.apart() || rep.failure() != nil || n.cfg.Log.Full() || n.Space(shard).level() < catalog.Level {
			continue
		}
		if era := rep.Members().Era; id.IsZero() || !entry.OfEra(id.Inc, era) {
			id = catalog.WriteID{Box: n.cfg.Box, Inc: entry.NewIncarnation(era)}
		}
		id.Seq++
		last[shard] = id
		if err := n.tidy(ctx, shard, id); err != nil {
			n.log.Debug("tidy", "shard", shard, "err", err)
			delete(last, shard) // no floor passes a write that was not decided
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
	_, err = n.settle(ctx, shard, entry.WriteKey(id), entry.Entry{Kind: entry.Write, Body: body})
	return err
}

// switched is told that a space has converted all its names, and has the diary tell its owner which got a
// number. Every replica says so, under one ID.
func (n *Node) switched(shard ident.ShardID, v catalog.View) {
	n.log.Info("space has switched", "shard", shard)
	var row directory.Numbered
	if row.Paths, row.More = v.Numbered(directory.MaxNumbered); len(row.Paths) == 0 {
		return
	}
	id := catalog.Digest{}.And(fmt.Append(nil, shard, row.Paths))
	n.untilTold(func(ctx context.Context) error { return n.tellNumbered(ctx, shard, id, row) })
}

func (n *Node) tellNumbered(ctx context.Context, shard ident.ShardID, id [16]byte, row directory.Numbered) (err error) {
	row.Whose, err = n.whose(ctx, shard)
	if err == nil && row.Whose != "" {
		_, err = n.Command(ctx, directory.Command{ID: id, Diary: row.Entry()})
	}
	return err
}
