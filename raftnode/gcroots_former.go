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

// serviceListChunks is the service, of level 2, by which a holder lists the chunks of a space, and says which of them it keeps.
const serviceListChunks = "redhen/keeps/1"

// chunkListing is one row of that list.
type chunkListing struct {
	Chunk  chunk.Hash `cbor:"1,keyasint"`
	Stored bool       `cbor:"2,keyasint,omitempty"` // it is on the disk of a box that is willing, and that the plan counts
}

// minConfirmingHouses is how many houses must keep a chunk of a copy that was given up here, for it to go before its week.
const minConfirmingHouses = 2

// unconfirmedChunks returns those of the chunks, which nothing here needs, that stay all the same: they are of a space that this
// box held, and too few houses say now that they keep them. The caller holds room.clearing.
//
// Invariant: only a box that holds the space confirms, and it clears none of its chunks. So two boxes that have both
// given it up never go by each other's word.
func (rs *gcRoots) unconfirmedChunks(ctx context.Context, unneeded []chunk.Hash) (map[chunk.Hash]bool, error) {
	stay := map[chunk.Hash]bool{}
	for shard, replicaID := range rs.formerSpaces() {
		houses, err := rs.queryChunkHolders(ctx, shard, unneeded)
		if err != nil {
			return nil, err
		}
		if len(houses) == 0 {
			rs.clearedReplicas[shard] = replicaID
		}
		for h, storing := range houses {
			// mutant: a copy that was given up goes unconfirmed
			if len(storing) < minConfirmingHouses {
				stay[h] = true
				rs.surveyIncomplete.Store(rs.surveyIncomplete.Load() || len(rs.circle.holders(shard)) >= minConfirmingHouses) // they may yet fetch it
			}
		}
	}
	return stay, nil
}

// formerSpaces returns the spaces of which chunks may be left here, each with the last number that it had here.
func (rs *gcRoots) formerSpaces() map[ident.ShardID]ident.ReplicaID {
	var spaces []circlestate.Space
	_ = rs.circle.ViewCircleState(func(v circlestate.View) error { // the survey has read it a moment ago
		spaces = v.Spaces()
		return nil
	})
	former := map[ident.ShardID]ident.ReplicaID{}
	for _, s := range spaces {
		if rs.replicas.get(s.ID) != nil || !slices.ContainsFunc(rs.circle.holders(s.ID), rs.peers.IsMember) {
			continue
		}
		if replicaID := rs.replicaDir.HighestUsedID(s.ID); replicaID != rs.clearedReplicas[s.ID] {
			former[s.ID] = replicaID
		}
	}
	return former
}

// queryChunkHolders returns which houses keep each of some chunks, of those that a space needs.
func (rs *gcRoots) queryChunkHolders(ctx context.Context, shard ident.ShardID, hs []chunk.Hash) (map[chunk.Hash][]ident.HouseID, error) {
	houses, answered := map[chunk.Hash][]ident.HouseID{}, false
	var mu sync.Mutex // guards both
	var all sync.WaitGroup
	for _, box := range rs.circle.holders(shard) {
		all.Go(func() {
			ctx, cancel := rs.whileOnline(ctx, box)
			defer cancel()
			list, err := callList[chunkListing](ctx, rs.circle, box, serviceListChunks, shard)
			mu.Lock()
			defer mu.Unlock()
			answered = answered || err == nil
			addStoringHouse(houses, hs, list, rs.peers.HouseOf(box))
		})
	}
	all.Wait()
	if !answered {
		return nil, fmt.Errorf("%w: no holder of shard %s answers", errRootsUnknown, shard)
	}
	return houses, nil
}

// addStoringHouse adds what one house says of some chunks, which are sorted.
func addStoringHouse(houses map[chunk.Hash][]ident.HouseID, hs []chunk.Hash, list []chunkListing, house ident.HouseID) {
	for _, row := range list {
		if _, asked := slices.BinarySearchFunc(hs, row.Chunk, chunk.Hash.Compare); !asked {
			continue
		}
		storing := houses[row.Chunk]
		if row.Stored && !slices.Contains(storing, house) {
			storing = append(storing, house)
		}
		houses[row.Chunk] = storing
	}
}

// whileOnline ends when a box falls silent: to list a large space takes minutes.
func (rs *gcRoots) whileOnline(ctx context.Context, box ident.BoxID) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, reclaimTimeout)
	go func() { // ends with ctx
		for sleepCtx(ctx, heartbeatInterval) && rs.peers.MayBeOnline(box) {
		}
		cancel()
	}()
	return ctx, cancel
}

func (rs *gcRoots) serveListChunks(ctx context.Context, _ ident.BoxID, shard ident.ShardID) (list []chunkListing, err error) {
	rep := rs.replicas.get(shard)
	if rep == nil || shard == ident.CircleShard {
		return nil, errNoReplica
	}
	if err := rs.waitUntilUpToDate(ctx, map[ident.ShardID]*replica{shard: rep}); err != nil {
		return nil, err
	}
	if err := rep.visitCatalogChunks(ctx, func(h chunk.Hash) { list = append(list, chunkListing{Chunk: h}) }); err != nil {
		return nil, err
	}
	if rs.isWillingHolder(shard) {
		for i, row := range list {
			list[i].Stored = rs.cfg.Chunks.Has(row.Chunk)
		}
	}
	return list, nil
}

// isWillingHolder reports whether the plan counts a copy here, and the keeper has nothing against it.
func (rs *gcRoots) isWillingHolder(shard ident.ShardID) (willing bool) {
	_ = rs.circle.ViewCircleState(func(v circlestate.View) error { // without a circle it keeps nothing
		s, _ := v.Space(shard)
		p, _ := v.Placement(shard)
		set := v.BoxSettings(rs.cfg.Box)
		willing = p.ReplicaIDAt(rs.cfg.Box) != 0 && !set.Retiring && !slices.Contains(set.RefusedAccounts, s.Owner)
		return nil
	})
	return willing
}
