package raftnode

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/quota"
	"redhen/raftnode/network/watermark"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// usageCountPauseFactor is the pause between two counts of the users' disk usage, as a multiple of
// the time that the last count took.
const usageCountPauseFactor = 20

// ownerReplicas is the local replicas of one user's spaces. The user's personal space is first.
type ownerReplicas []*replica

// cacheKey returns a string that stays the same for as long as none of the replicas changes.
func (r ownerReplicas) cacheKey() string {
	key := make([]byte, 0, 16*len(r))
	for _, rep := range r {
		key = binary.BigEndian.AppendUint64(key, uint64(rep.Shard))
		key = binary.BigEndian.AppendUint64(key, rep.AppliedIndex())
	}
	return string(key)
}

// usageCache remembers for which versions of the replicas each user's disk usage was last counted,
// so that it is counted again only after a change.
type usageCache struct {
	chunkUsageCacheKeys  map[ident.AccountID]string // each user's ownerReplicas.cacheKey when their chunks were last counted
	sharedBytesCacheKeys map[ident.AccountID]string
	removedChunkCount    int // number of chunks that the garbage collector had removed
}

// replicasByOwner returns the local replicas, grouped by the owner of their space.
func (rs *quotaEnforcer) replicasByOwner() map[ident.AccountID]ownerReplicas {
	all, reps := map[ident.AccountID]ownerReplicas{}, rs.replicas.all()
	circlestate.Inspect(rs.circleReader, func(v circlestate.View) {
		index := peekSpaces(v)
		for _, shard := range slices.Sorted(maps.Keys(reps)) {
			owner, ok := index.owners[shard]
			if !ok {
				continue
			}
			at := len(all[owner])
			if index.isPersonal[shard] {
				at = 0
			}
			all[owner] = slices.Insert(all[owner], at, reps[shard])
		}
	})
	return all
}

// estimateUsage gives the quota ledger, which tracks each user's disk usage, the sizes of the
// users' spaces as an estimate. The ledger uses the estimate until the exact count is done, which
// takes minutes on a large disk.
func (rs *quotaEnforcer) estimateUsage() {
	sizes := map[ident.AccountID]int64{}
	for who, h := range rs.replicasByOwner() {
		for _, rep := range h {
			size, _ := rep.usedBytes() // a replica that is being repaired has no size
			sizes[who] += size
		}
	}
	rs.ledger.SetUsageEstimates(sizes)
}

// runUsageCounter keeps the quota ledger (each user's disk usage) up to date, along with the
// capacity that this box reports for replica placement. If free space is short after the keeper
// changed a quota or a replica left this box, it triggers garbage collection.
func (rm *diskReclaimer) runUsageCounter(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-rm.maintenance.chunksCounted:
	}
	var before string
	for ctx.Err() == nil {
		began, activity := time.Now(), rm.activitySignal.nextActivity()
		t, _ := rm.quotaEnforcer.policyAndOwnerOf(0)
		rm.updateQuotaLedger(ctx, t)
		rm.countBytesSharedAcrossSpaces(ctx)
		rest := usageCountPauseFactor * time.Since(began)
		rm.watermarkTracker.SetLocalCapacity(rm.capacityReport(t))
		now := fmt.Sprint(t, slices.Sorted(maps.Keys(rm.replicas.all())))
		if now != before && rm.quotaEnforcer.isAnyUserShortOfSpace(chunk.MaxSize) {
			rm.requestReclaim()
		}
		before = now
		rm.reclaimDiscardedObjects()
		sleepCtx(ctx, rest)
		rm.activitySignal.wait(ctx, boxHeartbeatInterval, activity, nil)
	}
}

// updateQuotaLedger recounts each user's disk usage in the quota ledger. If the keeper's quota settings
// t need no accounting, it resets the ledger instead.
func (rm *diskReclaimer) updateQuotaLedger(ctx context.Context, t quota.Policy) {
	if rm.ledgerLock.Acquire(ctx, 1) != nil {
		return
	}
	defer rm.ledgerLock.Release(1)
	ledger := rm.quotaEnforcer.ledger
	if !t.NeedsAccounting() {
		ledger.Reset()
		clear(rm.usageCache.chunkUsageCacheKeys)
		return
	}
	if _, counted := ledger.UsageByOthers(t); !counted {
		rm.quotaEnforcer.estimateUsage()
		clear(rm.usageCache.chunkUsageCacheKeys)
		rm.cfg.ChunkStore.ScanUsage(ctx)
	}
	if removed := rm.maintenance.garbageCollector.Status().RemovedChunkCount; removed != rm.usageCache.removedChunkCount {
		rm.usageCache.removedChunkCount = removed
		ledger.PrunePendingChunks()
	}
	all := rm.quotaEnforcer.replicasByOwner()
	for who, h := range all {
		rm.countUserUsage(ctx, who, h)
	}
	if ctx.Err() == nil {
		maps.DeleteFunc(rm.usageCache.chunkUsageCacheKeys, func(who ident.AccountID, _ string) bool { return all[who] == nil })
		ledger.FinishUsageMeasurement(t, slices.Collect(maps.Keys(all)))
	}
}

// countUserUsage counts the disk usage of the user who, whose local replicas are h. It keeps the
// previous figure if the state of one of the replicas cannot be read.
func (rm *diskReclaimer) countUserUsage(ctx context.Context, who ident.AccountID, h ownerReplicas) {
	version := h.cacheKey()
	if slices.ContainsFunc(h, func(rep *replica) bool { return rep.missingChunks.mayHaveMissing() }) { // fetching a missing chunk raises the usage without changing the cache key, so add the chunk store's size to the key
		_, bytes := rm.cfg.ChunkStore.CachedUsage()
		version += fmt.Sprint(bytes)
	}
	if version == rm.usageCache.chunkUsageCacheKeys[who] {
		return
	}
	err := rm.quotaEnforcer.ledger.MeasureAccountUsage(who, func(visit func(chunk.Hash)) (inline int64, err error) {
		for _, rep := range h {
			size, err := rep.visitLocalChunks(ctx, visit)
			if err != nil {
				return 0, err
			}
			inline += size
		}
		return inline, nil
	})
	if err == nil {
		rm.usageCache.chunkUsageCacheKeys[who] = version
	}
}

// visitLocalChunks calls visit for each chunk that the replica's files refer to. It skips chunks
// that are listed only in an index chunk that this box lacks. It returns the total size of the
// small files that are stored inline, without chunks.
func (r *replica) visitLocalChunks(ctx context.Context, visit func(chunk.Hash)) (inline int64, err error) {
	var chunked []manifest.Content // walked afterwards, to keep the read transaction short
	err = r.forEachContent(ctx, func(c manifest.Content) {
		if inline += int64(len(c.Inline)); len(c.Chunks) > 0 {
			chunked = append(chunked, c)
		}
	})
	for _, c := range chunked {
		for h, err := range manifest.Walk(ctx, c, r.core.contentStore.getLocalChunk) {
			if err == nil {
				visit(h)
			}
		}
	}
	return inline, cmp.Or(err, ctx.Err())
}

func (r *replica) forEachContent(ctx context.Context, visit func(manifest.Content)) error {
	return r.StateStore.View(func(rd kv.Reader) error {
		for c := range (catalog.View{Reader: rd}).RetainedContents() {
			if visit(c); ctx.Err() != nil {
				break
			}
		}
		return ctx.Err()
	})
}

// countBytesSharedAcrossSpaces records for each space how many of its bytes are in files that another space of
// the same owner also has. Each such file is attributed to the first of the owner's spaces that has
// it, and counts as shared in the others.
func (rm *diskReclaimer) countBytesSharedAcrossSpaces(ctx context.Context) {
	if !rm.watermarkTracker.IsEnabled() {
		return
	}
	for who, h := range rm.quotaEnforcer.replicasByOwner() {
		uploads := &h[0].uploads
		uploaded := uploads.bytes.Load()
		version := h[0].versionApartFromUploads() + h[1:].cacheKey()
		if version == rm.usageCache.sharedBytesCacheKeys[who] {
			continue
		}
		notInFirst, err := rm.recordSharedBytes(ctx, h)
		if err != nil {
			continue
		}
		uploads.watch(notInFirst)
		if uploads.bytes.Load() != uploaded { // the count may have missed a content that was not watched yet
			version = ""
		}
		rm.usageCache.sharedBytesCacheKeys[who] = version
	}
}

// recordSharedBytes counts the spaces of one owner, and returns the contents that the first space lacks.
// No other upload to that space changes the result.
func (rm *diskReclaimer) recordSharedBytes(ctx context.Context, h ownerReplicas) (notInFirst map[manifest.Fingerprint]bool, _ error) {
	if len(h) == 1 {
		rm.watermarkTracker.SetSharedBytes(h[0].Shard, 0)
		return nil, nil
	}
	first := map[manifest.Fingerprint]*replica{}
	notInFirst = map[manifest.Fingerprint]bool{}
	for _, rep := range h {
		var shared int64
		err := rep.forEachContent(ctx, func(c manifest.Content) {
			fingerprint := c.Fingerprint()
			if first[fingerprint] == nil {
				first[fingerprint] = rep
			}
			if first[fingerprint] != rep {
				shared += c.Size
			} else if rep != h[0] && len(notInFirst) <= maxWatchedContents {
				notInFirst[fingerprint] = true
			}
		})
		if err != nil {
			return nil, err
		}
		rm.watermarkTracker.SetSharedBytes(rep.Shard, shared)
	}
	return notInFirst, nil
}

// capacityReport returns the capacity that this box reports to the other boxes.
func (rm *diskReclaimer) capacityReport(t quota.Policy) (r watermark.BoxCapacity) {
	ledger := rm.quotaEnforcer.ledger
	r.DiskCapacity, r.KeeperReservedBytes = ledger.DiskCapacity(t)
	r.KeeperReservedBytes = rm.quotaEnforcer.reserveForPlanner(t, r.DiskCapacity, r.KeeperReservedBytes)
	use, counted := ledger.UsageByOthers(t)
	if !counted {
		return r
	}
	if !use.QuotaUnconfirmed {
		r.EnforcedCircleQuota = t.OthersQuota
	}
	if r.EnforcedCircleQuota > 0 && use.UsedBytes+chunk.MaxSize > r.EnforcedCircleQuota {
		r.UnreferencedBytes = use.UnreferencedBytes
	}
	for _, who := range slices.Sorted(maps.Keys(t.AccountQuotas)) {
		if remaining := ledger.RemainingSpaceFor(t, who); remaining.LimitedBy == quota.LimitAccountQuota && remaining.Shortfall(min(chunk.MaxSize, t.AccountQuotas[who]/16)) > 0 {
			r.AccountsAtQuota = append(r.AccountsAtQuota, who)
		}
	}
	return r
}
