package raftnode

import (
	"context"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/maintenance/gc"
	"redhen/raftnode/storage/manifest"
)

// servicePurgeEstimate is the RPC service, from format level 2 on, through which a box without a
// replica calls [Space.EstimatePurge] on another box.
const servicePurgeEstimate = "redhen/weigh/1"

// maxPurgeEstimateNodes is the maximum number of nodes in one [purgeEstimateRequest].
const maxPurgeEstimateNodes = 4096

type purgeEstimateRequest struct {
	Shard          ident.ShardID    `cbor:"1,keyasint"`
	CatalogNodeIDs []catalog.NodeID `cbor:"2,keyasint"`
}

// purgeEstimateRow is one row of the reply to a [purgeEstimateRequest]. It holds either the
// fingerprint of a file content that the purge would delete, or a number of bytes that it would
// free.
type purgeEstimateRow struct {
	ContentFingerprint *manifest.Fingerprint `cbor:"1,keyasint,omitempty"`
	FreedBytes         int64                 `cbor:"2,keyasint,omitempty"`
}

// EstimatePurge returns the contents that would be released by purging the given files or folders,
// and how many of their bytes nothing else in this space uses. It ignores other spaces, so that no
// user can learn what other users store.
func (s *Space) EstimatePurge(ctx context.Context, nodes []catalog.NodeID) (contents []manifest.Fingerprint, freed int64, err error) {
	var list []purgeEstimateRow
	if rep := s.localReplica(); rep != nil {
		list, err = rep.estimatePurge(ctx, nodes)
	} else {
		list, err = s.estimatePurgeRemotely(ctx, nodes)
	}
	for _, w := range list {
		if freed += w.FreedBytes; w.ContentFingerprint != nil {
			contents = append(contents, *w.ContentFingerprint)
		}
	}
	return contents, freed, err
}

func (r *replica) estimatePurge(ctx context.Context, nodes []catalog.NodeID) (list []purgeEstimateRow, err error) {
	var estimator gc.ReclaimEstimator
	for _, node := range nodes {
		data, err := r.dataReleasedByPurging(ctx, catalog.TrashRef{Node: node}, func(c manifest.Content) {
			list = append(list, purgeEstimateRow{ContentFingerprint: new(c.Fingerprint())})
		})
		if err != nil {
			return nil, err
		}
		estimator.AddCandidate(data)
	}
	// A lost hash list must not fail the estimate, which users have to confirm before any purge.
	if err := walkStateChunksWith(ctx, r.StateStore, r.core.contentStore.walkKnownChunks, estimator.RecordReference); err != nil {
		return nil, err
	}
	_, freed := estimator.SelectCandidates(0, r.core.cfg.ChunkStore.SizeOf)
	return append(list, purgeEstimateRow{FreedBytes: freed}), nil
}

func (s *Space) estimatePurgeRemotely(ctx context.Context, nodes []catalog.NodeID) (all []purgeEstimateRow, err error) {
	ctx, cancel := context.WithTimeout(ctx, remoteReclaimTimeout)
	defer cancel()
	for part := range slices.Chunk(nodes, maxPurgeEstimateNodes) {
		var list []purgeEstimateRow
		err = ErrSpaceNotFound
		for _, box := range s.core.peerTracker.SortByRTT(s.core.circleReader.otherReplicaHolders(s.id)) {
			if list, err = callListRPC[purgeEstimateRow](ctx, s.core.circleReader, box, servicePurgeEstimate, purgeEstimateRequest{s.id, part}); err == nil {
				break
			}
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrPartitioned, err)
		}
		all = append(all, list...)
	}
	return all, nil
}

func (ss *spaceRegistry) servePurgeEstimate(ctx context.Context, _ ident.BoxID, call purgeEstimateRequest) ([]purgeEstimateRow, error) {
	rep := ss.core.replicas.get(call.Shard)
	if rep == nil || call.Shard == ident.CircleShard || ss.Space(call.Shard).localReplica() != rep {
		return nil, errNoReplica
	}
	return rep.estimatePurge(ctx, call.CatalogNodeIDs)
}
