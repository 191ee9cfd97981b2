package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"log/slog"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/watermark"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// diskReclaimer frees space on full disks. It first removes garbage immediately, and then purges
// files from the trash and old versions that are no longer protected; see [Config.ProtectionPeriod].
type diskReclaimer struct {
	cfg              *Config
	log              *slog.Logger
	watermarkTracker *watermark.Tracker
	replicas         *replicaSet
	circleReader     *circleReader
	contentStore     *contentStore
	quotaEnforcer    *quotaEnforcer
	activitySignal   *activitySignal
	eventLog         *eventLogger
	spaces           *spaceRegistry
	gcRoots          *gcRoots
	maintenance      *maintenanceRunner
	surplus          *surplusReleaser

	gcLock                  *semaphore.Weighted // held while garbage is removed; acquired after localReclaimLock and remoteReclaimLock
	localReclaimLock        *semaphore.Weighted // held while space is reclaimed on this box
	remoteReclaimLock       *semaphore.Weighted // held while space is reclaimed on other boxes; guards recentFailures
	ledgerLock              *semaphore.Weighted // held while the quota ledger is updated; guards usage.chunkUsageCacheKeys and usage.removedChunkCount
	usageCache              usageCache
	recentFailures          map[ident.ShardID]reclaimFailure
	wake                    chan struct{}             // signals that garbage should be collected; sent by requestReclaim
	lastReclaimTime         atomic.Pointer[time.Time] // when space was last reclaimed for a write
	hasDiscardedObjects     atomic.Bool               // set by reclaimDiscardedObjects
	smallFileGraceBytesUsed atomic.Int64              // bytes used so far of smallFileGraceBytes, the allowance for storing small files on a full disk
}

func newDiskReclaimer(b *nodeCore, d *eventLogger, s *spaceRegistry, r *gcRoots, u *maintenanceRunner) *diskReclaimer {
	return &diskReclaimer{
		cfg: &b.cfg, log: b.log, watermarkTracker: b.watermarkTracker, replicas: &b.replicas, circleReader: b.circleReader, contentStore: b.contentStore, quotaEnforcer: b.quotaEnforcer, activitySignal: &b.activitySignal,
		eventLog: d, spaces: s, gcRoots: r, maintenance: u,
		gcLock: semaphore.NewWeighted(1), localReclaimLock: semaphore.NewWeighted(1), remoteReclaimLock: semaphore.NewWeighted(1),
		ledgerLock: semaphore.NewWeighted(1), usageCache: usageCache{chunkUsageCacheKeys: map[ident.AccountID]string{}, sharedBytesCacheKeys: map[ident.AccountID]string{}},
		recentFailures: map[ident.ShardID]reclaimFailure{}, wake: make(chan struct{}, 1),
	}
}

// serviceReclaim is the RPC service that asks a box to collect its garbage to make room for a
// file's content. If that does not free enough, the reply lists the trash items that would also
// have to be purged. Boxes offer the service from format level 2 on.
const serviceReclaim = "redhen/room/1"

const (
	maxReclaimAttempts         = 16               // rounds of reclaiming for the same bytes
	remoteReclaimTimeout       = 10 * time.Minute // how long another box may search for space
	reclaimedSpaceHoldDuration = 15 * time.Second // for this long, reclaimed space is kept for the write that needed it, and retried chunk fetches may not use it
	reclaimFailureBackoff      = time.Minute      // after other boxes fail to free a number of bytes, they are not asked for that many or more for this long
)

// ErrCannotReclaimNow means that no space can be reclaimed now, because houses are offline or
// copies are being moved.
var ErrCannotReclaimNow = errors.New("no disk space can be reclaimed now")

// ErrReclaimedTooLittle means that files were purged from the trash for an upload that still did
// not fit.
var ErrReclaimedTooLittle = errors.New("too little disk space was reclaimed")

var errTrashTooSmall = errors.New("purging the trash would not free enough space")

// reclaimFailure records that the houses of a space had no free space for size bytes.
type reclaimFailure struct {
	size int64
	at   time.Time
}

// isFreeSpaceReserved reports whether the free space was just reclaimed for a write.
func (rm *diskReclaimer) isFreeSpaceReserved() bool {
	at := rm.lastReclaimTime.Load()
	return at != nil && time.Since(*at) < reclaimedSpaceHoldDuration
}

// reclaimGoal is the disk space that a write asks for. The write needs immediateBytes now, and
// totalBytes to complete. No files should be purged from the trash unless totalBytes can be freed,
// because the write would fail anyway.
type reclaimGoal struct {
	space                      ident.ShardID
	immediateBytes, totalBytes int64
}

// planReclaim collects garbage to free the disk space in want. If that is not enough, it returns
// the items in author's trash that must be purged in addition.
func (rm *diskReclaimer) planReclaim(ctx context.Context, author ident.AccountID, want reclaimGoal) (items []purgeableFile, err error) {
	if err := rm.clearGarbageFor(ctx, want.space, want.immediateBytes); err != nil {
		return nil, err
	}
	if rm.quotaEnforcer.remainingStorageFor(want.space).Shortfall(want.immediateBytes) > 0 {
		if items, err = rm.choosePurgeableFiles(ctx, author, want); err != nil {
			return nil, err
		}
	}
	rm.lastReclaimTime.Store(new(time.Now()))
	return items, nil
}

// reclaimLocal frees space on the local disk, and reports whether it purged files from the trash to
// do so.
func (rm *diskReclaimer) reclaimLocal(ctx context.Context, author ident.AccountID, want reclaimGoal) (purged bool, err error) {
	if err := rm.localReclaimLock.Acquire(ctx, 1); err != nil {
		return false, err
	}
	defer rm.localReclaimLock.Release(1)
	items, err := rm.planReclaim(ctx, author, want)
	if err != nil || len(items) == 0 {
		return false, err
	}
	if err := rm.purgeTrashItems(ctx, author, items); err != nil {
		return false, err
	}
	return true, rm.clearGarbageFor(ctx, want.space, want.immediateBytes)
}

// diskFullError combines full, the original disk-full error, with why, the reason why no space
// could be reclaimed.
func (rm *diskReclaimer) diskFullError(full, why error) error {
	return fmt.Errorf("%w: %w", full, rm.toUserFacingError(why))
}

// toUserFacingError converts an error from reclaimLocal into one that a user can act on.
func (rm *diskReclaimer) toUserFacingError(err error) error {
	switch {
	case rm.circleReader.CircleFormatLevel() < 2:
		return ErrOutdatedBox
	case errors.Is(err, errTrashTooSmall), errors.Is(err, chunk.ErrDiskFull):
		return err
	}
	return fmt.Errorf("%w: %v", ErrCannotReclaimNow, err)
}

// purgeTrashItems deletes trash items permanently and lists them in the event log.
func (rm *diskReclaimer) purgeTrashItems(ctx context.Context, author ident.AccountID, items []purgeableFile) error {
	for len(items) > 0 && ctx.Err() == nil {
		space, op := items[0].Space, catalog.Op{Kind: catalog.Purge}
		var names []string
		for ; len(items) > 0 && items[0].Space == space && len(op.PurgeRefs) < catalog.MaxPurgeRefs; items = items[1:] {
			op.PurgeRefs, names = append(op.PurgeRefs, items[0].TrashKey), append(names, items[0].Name)
		}
		out, _, err := rm.spaces.Space(space).Write(context.WithoutCancel(ctx), author, op, 0)
		if err != nil || out.Status != catalog.Done {
			return cmp.Or(err, errTrashTooSmall)
		}
		if names = slices.DeleteFunc(names, func(name string) bool { return name == "" }); len(names) > 0 {
			rm.eventLog.pendingFileEvents.add(fileEventKey{circlestate.TrashPurgedEarly, author}, names...)
		}
	}
	return ctx.Err()
}

// reclaimRequest asks a box to free space for a user's content.
type reclaimRequest struct {
	Author  ident.AccountID  `cbor:"1,keyasint"`
	Content manifest.Content `cbor:"2,keyasint"`
	Space   ident.ShardID    `cbor:"3,keyasint"`
}

// reclaimOnVoters frees disk space for the content of w on enough other voters that a majority can
// store it. It picks the voters on which the fewest items must be purged from the author's trash.
// It reports whether it has made room.
func (s *Space) reclaimOnVoters(ctx context.Context, w catalog.Write) bool {
	r, size := s.reclaimer, w.Op.Content.Size
	if r.remoteReclaimLock.Acquire(ctx, 1) != nil {
		return false
	}
	defer r.remoteReclaimLock.Release(1)
	if last := r.recentFailures[s.id]; size >= last.size && time.Since(last.at) < reclaimFailureBackoff {
		return false
	}
	items, err := s.planRemoteReclaim(ctx, reclaimRequest{w.Author, *w.Op.Content, s.id})
	if err == nil {
		err = s.reclaimer.purgeTrashItems(ctx, w.Author, items)
	}
	if err != nil {
		s.core.log.Debug("cannot reclaim space in other houses", "shard", s.id, "err", err)
		r.recentFailures[s.id] = reclaimFailure{size, time.Now()}
	}
	return err == nil
}

// planRemoteReclaim returns the trash items that must be purged so that a majority of the voters
// has free space.
func (s *Space) planRemoteReclaim(ctx context.Context, call reclaimRequest) (items []purgeableFile, err error) {
	m := s.membership()
	var holders []ident.ReplicaID
	if s.core.contentStore.hasContent(&call.Content) {
		holders = m.ReplicasOnBox(s.core.cfg.Box)
	}
	chosen := map[purgeableFile]bool{}
	for _, o := range s.reclaimer.collectReclaimOffers(ctx, s.otherVoterBoxes(m), call) {
		for _, item := range o.trashItemsToPurge {
			if !chosen[item] {
				chosen[item], items = true, append(items, item)
			}
		}
		if holders = append(holders, m.ReplicasOnBox(o.box)...); m.IsMajority(holders) {
			return items, nil
		}
	}
	return nil, errTrashTooSmall
}

// reclaimOffer says that a box will have enough free space once the items are purged.
type reclaimOffer struct {
	box               ident.BoxID
	trashItemsToPurge []purgeableFile
}

// collectReclaimOffers asks each box which items must be purged from the trash to make room there. It
// returns the answers sorted so that the one with the fewest items is first.
func (rm *diskReclaimer) collectReclaimOffers(ctx context.Context, boxes []ident.BoxID, call reclaimRequest) []reclaimOffer {
	ctx, cancel := context.WithTimeout(ctx, remoteReclaimTimeout)
	defer cancel()
	offers := make([]reclaimOffer, len(boxes))
	var all sync.WaitGroup
	for i, box := range boxes {
		all.Go(func() {
			offered, err := callListRPC[purgeableFile](ctx, rm.circleReader, box, serviceReclaim, call)
			if items, ok := rm.checkOffer(box, offered); ok && err == nil {
				offers[i] = reclaimOffer{box, items}
			}
		})
	}
	all.Wait()
	slices.SortStableFunc(offers, func(a, b reclaimOffer) int { return len(a.trashItemsToPurge) - len(b.trashItemsToPurge) })
	return slices.DeleteFunc(offers, func(o reclaimOffer) bool { return o.box == "" })
}

func (rm *diskReclaimer) handleReclaimRequest(ctx context.Context, _ ident.BoxID, call reclaimRequest) ([]purgeableFile, error) {
	rest, missing := call.Content.Size, map[chunk.Hash]bool{}
	if call.Content.HashListDepth > 0 { // add the size of its index chunks
		rest += (rest/chunk.MaxSize + 1) * int64(len(chunk.Hash{}))
	}
	err := rm.contentStore.walkChunks(ctx, &call.Content, func(h chunk.Hash) {
		size := rm.cfg.ChunkStore.SizeOf(h)
		if rest -= size; size == 0 {
			missing[h] = true
		}
	})
	if err != nil || len(missing) == 0 {
		return nil, err
	}
	rest = min(rest, int64(len(missing))*chunk.MaxSize)
	return rm.planReclaim(ctx, call.Author, reclaimGoal{call.Space, rest, rest})
}
