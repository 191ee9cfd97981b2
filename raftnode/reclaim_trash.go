package raftnode

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/gc"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// purgeableFile is a file in the trash, a file in a folder in the trash, or an old version, that may
// be purged to free space.
type purgeableFile struct {
	Space     ident.ShardID    `cbor:"1,keyasint"`
	TrashKey  catalog.TrashRef `cbor:"2,keyasint"`
	Name      string           `cbor:"3,keyasint"` // empty for an old version
	TrashedAt int64            `cbor:"4,keyasint"` // when it was moved to the trash
}

// choosePurgeableFiles returns the oldest items in a user's trash that free enough space on this
// box. It loads more items only while those loaded are not enough, because the whole trash may not
// fit in memory.
func (rm *diskReclaimer) choosePurgeableFiles(ctx context.Context, author ident.AccountID, want reclaimGoal) ([]purgeableFile, error) {
	if rm.circleReader.CircleFormatLevel() < 2 {
		return nil, ErrOutdatedBox
	}
	if t, owner := rm.quotaEnforcer.policyAndOwnerOf(want.space); author != owner && rm.quotaEnforcer.ledger.RemainingSpaceFor(t, owner).LimitedBy.IsQuota() {
		return nil, errTrashTooSmall // the limit is the space owner's quota, which purging the author's trash may not relieve
	}
	if err := rm.gcLock.Acquire(ctx, 1); err != nil { // block garbage collection, so that the free space does not grow while the items are chosen
		return nil, err
	}
	defer rm.gcLock.Release(1)
	for limit := 1024; rm.quotaEnforcer.remainingStorageFor(want.space).Shortfall(want.immediateBytes) > 0; limit *= 8 {
		items, err := rm.oldestTrashItems(author, limit)
		if err != nil || len(items) == 0 {
			return nil, cmp.Or(err, errTrashTooSmall)
		}
		chosen, err := rm.chooseItemsToPurge(ctx, items, want)
		if len(items) < limit || !errors.Is(err, errTrashTooSmall) && !errors.Is(err, ErrCannotReclaimNow) {
			return chosen, err
		}
	}
	return nil, nil
}

// chooseItemsToPurge returns the earliest of the given trash items whose purging together frees the disk
// space in want.
func (rm *diskReclaimer) chooseItemsToPurge(ctx context.Context, items []purgeableFile, want reclaimGoal) (chosen []purgeableFile, err error) {
	var estimator gc.ReclaimEstimator
	reps := rm.replicas.all()
	for _, item := range items {
		rep := reps[item.Space]
		if rep == nil {
			return nil, errNoReplica
		}
		data, err := rep.dataReleasedByPurging(ctx, item.TrashKey, func(manifest.Content) {})
		if err != nil {
			return nil, err
		}
		estimator.AddCandidate(data)
	}
	silent, err := rm.gcRoots.listChunksInUse(ctx, estimator.RecordReference)
	if err != nil {
		return nil, err
	}
	var leased int64
	first, frees := estimator.SelectCandidates(rm.quotaEnforcer.remainingStorageFor(want.space).Shortfall(want.immediateBytes), func(h chunk.Hash) int64 {
		if rm.cfg.ChunkStore.LeaseHolders(h)&silent != 0 {
			leased += rm.cfg.ChunkStore.SizeOf(h)
			return 0
		}
		return rm.cfg.ChunkStore.SizeOf(h)
	})
	switch shortfall := rm.quotaEnforcer.remainingStorageFor(want.space).Shortfall(want.totalBytes); {
	case frees+leased < shortfall:
		return nil, errTrashTooSmall
	case frees < shortfall:
		return nil, ErrCannotReclaimNow
	}
	for _, i := range first {
		chosen = append(chosen, items[i])
	}
	return chosen, nil
}

// oldestTrashItems returns the oldest trash items and old versions of the local spaces that a user
// owns and does not share. It leaves out those that are still protected.
func (rm *diskReclaimer) oldestTrashItems(author ident.AccountID, limit int) (items []purgeableFile, err error) {
	var spaces []circlestate.Space
	err = rm.circleReader.ViewCircleState(func(v circlestate.View) error {
		spaces = v.Spaces()
		return nil
	})
	for _, space := range spaces {
		rep := rm.replicas.get(space.ID)
		if err != nil || rep == nil || space.OwnerID != author || len(space.Members) > 0 {
			continue
		}
		until := rep.protectionStart()
		err = rep.StateStore.View(func(rd kv.Reader) error {
			v := catalog.View{Reader: rd}
			for _, p := range append(v.TrashFiles(until, limit), v.OldVersionsUntil(until, limit)...) {
				items = append(items, purgeableFile{space.ID, p.Ref, p.Name, p.RemovedAt})
			}
			return nil
		})
	}
	slices.SortStableFunc(items, func(a, b purgeableFile) int { return cmp.Compare(a.TrashedAt, b.TrashedAt) })
	return items[:min(limit, len(items))], err
}

// protectionStart returns the catalog time after which anything that was removed or replaced must
// survive a full disk.
func (r *replica) protectionStart() int64 {
	// mutant: let a full disk purge recently deleted files
	return r.catalogClock().CatalogTime - r.core.cfg.ProtectionPeriod.Milliseconds()
}

// checkOffer reports whether no item in another box's offer is still protected. A box with older
// software offers the whole trash, so the items are checked against the local replica, and those
// that have been purged meanwhile are dropped. Without a replica, only a box that applies the
// protection itself is trusted.
func (rm *diskReclaimer) checkOffer(box ident.BoxID, offered []purgeableFile) (items []purgeableFile, ok bool) {
	if rm.circleReader.boxFormatLevel(box) >= catalog.RetentionMinFormatLevel {
		return offered, true
	}
	for _, item := range offered {
		exists, hasEnded := true, false
		if rep := rm.replicas.get(item.Space); rep != nil {
			until := rep.protectionStart()
			_ = rep.StateStore.View(func(rd kv.Reader) error { // on error, the item counts as protected
				v := catalog.View{Reader: rd}
				exists, _ = v.NodeState(item.TrashKey.Node)
				hasEnded = v.EndedBy(item.TrashKey, until)
				return nil
			})
		}
		if hasEnded {
			items = append(items, item)
		} else if exists {
			return nil, false
		}
	}
	return items, true
}

// dataReleasedByPurging returns the chunks and inline bytes that purging a file or directory would release. It
// calls visit for each file content that would be deleted.
func (r *replica) dataReleasedByPurging(ctx context.Context, ref catalog.TrashRef, visit func(manifest.Content)) (t gc.DeletionCandidate, err error) {
	var chunked []manifest.Content // walked afterwards, to keep the read transaction short
	err = r.StateStore.View(func(rd kv.Reader) error {
		for c := range (catalog.View{Reader: rd}).ContentsOf(ref) {
			if visit(c); len(c.Chunks) > 0 {
				chunked = append(chunked, c)
			} else if !r.trimFailed.Load() {
				t.InlineBytes += c.Size
			}
		}
		return nil
	})
	for i := 0; i < len(chunked) && err == nil; i++ {
		err = r.core.contentStore.walkKnownChunks(ctx, &chunked[i], func(h chunk.Hash) { t.Chunks = append(t.Chunks, h) })
	}
	return t, err
}
