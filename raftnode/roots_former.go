package raftnode

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
)

// serviceKeeps is the service, of level 2, by which a holder lists the chunks of a space, and says which of them it keeps.
const serviceKeeps = "redhen/keeps/1"

// keptChunk is one row of that list.
type keptChunk struct {
	Chunk chunk.Hash `cbor:"1,keyasint"`
	Kept  bool       `cbor:"2,keyasint,omitempty"` // it is on the disk of a box that is willing, and that the plan counts
}

// witnesses is how many houses must keep a chunk of a copy that was given up here, for it to go before its week.
const witnesses = 2

// unconfirmed returns those of the chunks, which nothing here needs, that stay all the same: they are of a space that this
// box held, and too few houses say now that they keep them. The caller holds room.clearing.
//
// Invariant: only a box that holds the space confirms, and it clears none of its chunks. So two boxes that have both
// given it up never go by each other's word.
func (rs *roots) unconfirmed(ctx context.Context, unneeded []chunk.Hash) (map[chunk.Hash]bool, error) {
	stay := map[chunk.Hash]bool{}
	for shard, number := range rs.former() {
		houses, err := rs.askKeeps(ctx, shard, unneeded)
		if err != nil {
			return nil, err
		}
		if len(houses) == 0 {
			rs.bygone[shard] = number
		}
		for h, keeping := range houses {
			// mutant: a copy that was given up goes unconfirmed
			if len(keeping) < witnesses {
				stay[h] = true
				rs.missed.Store(rs.missed.Load() || len(rs.circle.holders(shard)) >= witnesses) // they may yet fetch it
			}
		}
	}
	return stay, nil
}

// former returns the spaces of which chunks may be left here, each with the last number that it had here.
func (rs *roots) former() map[ident.ShardID]ident.ReplicaID {
	var spaces []circlestate.Space
	_ = rs.circle.Directory(func(v circlestate.View) error { // the survey has read it a moment ago
		spaces = v.Spaces()
		return nil
	})
	former := map[ident.ShardID]ident.ReplicaID{}
	for _, s := range spaces {
		if rs.replicas.get(s.ID) != nil || !slices.ContainsFunc(rs.circle.holders(s.ID), rs.peers.Active) {
			continue
		}
		if number := rs.folder.Used(s.ID); number != rs.bygone[s.ID] {
			former[s.ID] = number
		}
	}
	return former
}

// askKeeps returns which houses keep each of some chunks, of those that a space needs.
func (rs *roots) askKeeps(ctx context.Context, shard ident.ShardID, hs []chunk.Hash) (map[chunk.Hash][]ident.HouseID, error) {
	houses, answered := map[chunk.Hash][]ident.HouseID{}, false
	var mu sync.Mutex // guards both
	var all sync.WaitGroup
	for _, box := range rs.circle.holders(shard) {
		all.Go(func() {
			ctx, end := rs.whileHeard(ctx, box)
			defer end()
			list, err := askList[keptChunk](ctx, rs.circle, box, serviceKeeps, shard)
			mu.Lock()
			defer mu.Unlock()
			answered = answered || err == nil
			noteKept(houses, hs, list, rs.peers.HouseOf(box))
		})
	}
	all.Wait()
	if !answered {
		return nil, fmt.Errorf("%w: no holder of shard %s answers", errUnsettled, shard)
	}
	return houses, nil
}

// noteKept adds what one house says of some chunks, which are sorted.
func noteKept(houses map[chunk.Hash][]ident.HouseID, hs []chunk.Hash, list []keptChunk, house ident.HouseID) {
	for _, row := range list {
		if _, asked := slices.BinarySearchFunc(hs, row.Chunk, chunk.Hash.Compare); !asked {
			continue
		}
		keeping := houses[row.Chunk]
		if row.Kept && !slices.Contains(keeping, house) {
			keeping = append(keeping, house)
		}
		houses[row.Chunk] = keeping
	}
}

// whileHeard ends when a box falls silent: to list a large space takes minutes.
func (rs *roots) whileHeard(ctx context.Context, box ident.BoxID) (context.Context, context.CancelFunc) {
	ctx, end := context.WithTimeout(ctx, roomFor)
	go func() { // ends with ctx
		for pause(ctx, beatEvery) && rs.peers.MayBeThere(box) {
		}
		end()
	}()
	return ctx, end
}

func (rs *roots) serveKeeps(ctx context.Context, _ ident.BoxID, shard ident.ShardID) (list []keptChunk, err error) {
	rep := rs.replicas.get(shard)
	if rep == nil || shard == ident.CircleShard {
		return nil, errNoReplica
	}
	if err := rs.upToDate(ctx, map[ident.ShardID]*replica{shard: rep}); err != nil {
		return nil, err
	}
	if err := rep.neededByCatalog(ctx, func(h chunk.Hash) { list = append(list, keptChunk{Chunk: h}) }); err != nil {
		return nil, err
	}
	if rs.keepsWillingly(shard) {
		for i, row := range list {
			list[i].Kept = rs.cfg.Chunks.Has(row.Chunk)
		}
	}
	return list, nil
}

// keepsWillingly reports whether the plan counts a copy here, and the keeper has nothing against it.
func (rs *roots) keepsWillingly(shard ident.ShardID) (keeps bool) {
	_ = rs.circle.Directory(func(v circlestate.View) error { // without a circle it keeps nothing
		s, _ := v.Space(shard)
		p, _ := v.Placement(shard)
		set := v.BoxSettings(rs.cfg.Box)
		keeps = p.NumberAt(rs.cfg.Box) != 0 && !set.Leaving && !slices.Contains(set.Refuses, s.Owner)
		return nil
	})
	return keeps
}
