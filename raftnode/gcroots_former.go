package raftnode

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/storage/chunk"
)

// serviceListChunks is the RPC service through which a box with a replica of a space lists the
// chunks of that space and says which of them it stores. It is available from format level 2 on.
const serviceListChunks = "redhen/keeps/1"

// chunkListing is one row of the list that [serviceListChunks] returns.
type chunkListing struct {
	ChunkHash       chunk.Hash `cbor:"1,keyasint"`
	IsStoredAndKept bool       `cbor:"2,keyasint,omitempty"` // the box has the chunk, is assigned a replica of the space, and intends to keep it
}

// minConfirmingHouses applies to the chunks of a space whose replica this box has given up. At
// least this many houses must confirm that they store such a chunk before this box removes it ahead
// of the one-week grace period of garbage collection.
const minConfirmingHouses = 2

// unconfirmedChunks returns those of the locally unneeded chunks that must stay anyway. They belong
// to a space that this box used to hold, and too few houses currently confirm that they store them.
// The caller must hold diskReclaimer.gcLock.
//
// Invariant: only a box that still holds the space confirms a chunk, and such a box removes none of
// the space's chunks. Two boxes that have both dropped the space can therefore never each delete a
// chunk because the other has it.
func (rs *gcRoots) unconfirmedChunks(ctx context.Context, unneeded []chunk.Hash) (map[chunk.Hash]bool, error) {
	former, err := rs.formerSpaces()
	if err != nil {
		return nil, err
	}
	stay := map[chunk.Hash]bool{}
	for shard, replicaID := range former {
		houses, err := rs.queryHousesStoringChunks(ctx, shard, unneeded)
		if err != nil {
			return nil, err
		}
		if len(houses) == 0 {
			rs.formerReplicasWithoutChunks[shard] = replicaID
		}
		for h, storing := range houses {
			// mutant: delete a former copy before two houses confirm theirs
			if len(storing) < minConfirmingHouses {
				stay[h] = true
				rs.wasLastSurveyIncomplete.Store(rs.wasLastSurveyIncomplete.Load() || len(rs.circleReader.otherReplicaHolders(shard)) >= minConfirmingHouses) // a retry may succeed, because the boxes with a replica may still fetch the chunk
			}
		}
	}
	return stay, nil
}

// formerSpaces returns the spaces of which chunks may be left on this box, each with the last
// replica ID that it had here. It fails if the circle state cannot be read, because the chunks of a
// space that is missing from the result are deleted without confirmation.
func (rs *gcRoots) formerSpaces() (map[ident.ShardID]ident.ReplicaID, error) {
	placements, err := circlestate.ReadChecked(rs.circleReader, func(v circlestate.View) map[ident.ShardID]circlestate.Placement {
		bySpace := map[ident.ShardID]circlestate.Placement{}
		for _, s := range v.Spaces() {
			bySpace[s.ID], _ = v.Placement(s.ID)
		}
		return bySpace
	})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errRootsUnknown, err)
	}
	isOnOtherMember := func(r placement.Replica) bool { return r.Box != rs.cfg.Box && rs.peerTracker.IsMember(r.Box) }
	former := map[ident.ShardID]ident.ReplicaID{}
	for shard, p := range placements {
		if rs.replicas.get(shard) != nil || !slices.ContainsFunc(p.Replicas, isOnOtherMember) {
			continue
		}
		if replicaID := rs.replicaDir.HighestUsedReplicaID(shard); replicaID != rs.formerReplicasWithoutChunks[shard] {
			former[shard] = replicaID
		}
	}
	return former, nil
}

// queryHousesStoringChunks returns, for each chunk in hs that the space needs, the houses that store it.
func (rs *gcRoots) queryHousesStoringChunks(ctx context.Context, shard ident.ShardID, hs []chunk.Hash) (map[chunk.Hash][]ident.HouseID, error) {
	houses, answered := map[chunk.Hash][]ident.HouseID{}, false
	var mu sync.Mutex // guards houses and answered
	var all sync.WaitGroup
	for _, box := range rs.circleReader.otherReplicaHolders(shard) {
		all.Go(func() {
			ctx, cancel := rs.contextWhileBoxOnline(ctx, box)
			defer cancel()
			list, err := callListRPC[chunkListing](ctx, rs.circleReader, box, serviceListChunks, shard)
			mu.Lock()
			defer mu.Unlock()
			answered = answered || err == nil
			addStoringHouse(houses, hs, list, rs.peerTracker.HouseOf(box))
		})
	}
	all.Wait()
	if !answered {
		return nil, fmt.Errorf("%w: no holder of shard %s answers", errRootsUnknown, shard)
	}
	return houses, nil
}

// addStoringHouse records in houses, which maps each chunk to the houses that store it, the chunk
// list that a box in the given house returned. It considers only the chunks in hs, which must be
// sorted. A listed chunk gets an entry in houses even if the box does not store it.
func addStoringHouse(houses map[chunk.Hash][]ident.HouseID, hs []chunk.Hash, list []chunkListing, house ident.HouseID) {
	for _, row := range list {
		if _, asked := slices.BinarySearchFunc(hs, row.ChunkHash, chunk.Hash.Compare); !asked {
			continue
		}
		storing := houses[row.ChunkHash]
		if row.IsStoredAndKept && !slices.Contains(storing, house) {
			storing = append(storing, house)
		}
		houses[row.ChunkHash] = storing
	}
}

// contextWhileBoxOnline returns a context that ends when the box goes offline. A short timeout would not do,
// because listing a large space takes minutes.
func (rs *gcRoots) contextWhileBoxOnline(ctx context.Context, box ident.BoxID) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, remoteReclaimTimeout)
	go func() { // ends with ctx
		for sleepCtx(ctx, boxHeartbeatInterval) && rs.peerTracker.MayBeOnline(box) {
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
	if err := rep.visitCatalogChunks(ctx, func(h chunk.Hash) { list = append(list, chunkListing{ChunkHash: h}) }); err != nil {
		return nil, err
	}
	if rs.isWillingHolder(shard) {
		for i, row := range list {
			list[i].IsStoredAndKept = rs.cfg.ChunkStore.Has(row.ChunkHash)
		}
	}
	return list, nil
}

// isWillingHolder reports whether the circle state assigns a replica of the space to this box and
// the box intends to keep it: the box is not retiring, and its keeper does not refuse to host the
// space's owner.
func (rs *gcRoots) isWillingHolder(shard ident.ShardID) bool {
	return circlestate.Read(rs.circleReader, func(v circlestate.View) bool { // without a circle, the box keeps nothing
		s, _ := v.Space(shard)
		p, _ := v.Placement(shard)
		set := v.BoxSettings(rs.cfg.Box)
		return p.ReplicaIDOnBox(rs.cfg.Box) != 0 && !set.IsRetiring && !slices.Contains(set.RefusedAccounts, s.OwnerID)
	})
}
