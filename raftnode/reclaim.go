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

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// diskReclaimer makes room on full disks: garbage goes at once, and then what people have removed.
type diskReclaimer struct {
	*nodeCore
	eventLog    *eventLogger
	spaces      *spaceRegistry
	gcRoots     *gcRoots
	maintenance *maintenanceRunner

	gcLock             *semaphore.Weighted // held while garbage is cleared away; after the two below
	localLock          *semaphore.Weighted // held while room is made at this box
	remoteLock         *semaphore.Weighted // held while it is made at others; guards refused
	ledgerLock         *semaphore.Weighted // held while the ledger is brought up to date; guards census.chunks and census.removed
	usage              usageCache
	recentFailures     map[ident.ShardID]reclaimFailure
	wake               chan struct{}             // see requestReclaim
	lastReclaim        atomic.Pointer[time.Time] // when a write found room last
	smallFileGraceUsed atomic.Int64              // bytes that were taken of smallFileGraceBytes
}

func newDiskReclaimer(b *nodeCore, d *eventLogger, s *spaceRegistry, r *gcRoots, u *maintenanceRunner) *diskReclaimer {
	return &diskReclaimer{
		nodeCore: b, eventLog: d, spaces: s, gcRoots: r, maintenance: u,
		gcLock: semaphore.NewWeighted(1), localLock: semaphore.NewWeighted(1), remoteLock: semaphore.NewWeighted(1),
		ledgerLock: semaphore.NewWeighted(1), usage: usageCache{chunkVersions: map[ident.AccountID]string{}, sharedVersions: map[ident.AccountID]string{}},
		recentFailures: map[ident.ShardID]reclaimFailure{}, wake: make(chan struct{}, 1),
	}
}

// serviceReclaim is the service, of level 2, by which a box clears its garbage away for a content,
// and says what else would have to go.
const serviceReclaim = "redhen/room/1"

const (
	maxReclaimAttempts     = 16               // rounds of making room for the same bytes
	reclaimTimeout         = 10 * time.Minute // another box may look so long for it
	reclaimReservationTime = 15 * time.Second // chunks that are missing for long leave it to the write for which it was made
	reclaimFailureBackoff  = time.Minute      // houses that had none are not asked for as much again
)

// ErrCannotReclaimNow says that no room can be made now: houses are away, or copies on the move.
var ErrCannotReclaimNow = errors.New("no room can be made now")

// ErrReclaimedTooLittle says that removed files went for an upload that did not fit in the end.
var ErrReclaimedTooLittle = errors.New("the room that was made is too little")

var errTrashTooSmall = errors.New("what was removed would not make enough room")

// reclaimFailure says that the houses of a space had no room for so many bytes.
type reclaimFailure struct {
	size int64
	at   time.Time
}

// isFreeSpaceReserved reports whether what is free was just made so for a write.
func (rm *diskReclaimer) isFreeSpaceReserved() bool {
	at := rm.lastReclaim.Load()
	return at != nil && time.Since(*at) < reclaimReservationTime
}

// reclaimGoal is the room that a write asks for, in bytes: step now, and none unless all can be had.
type reclaimGoal struct {
	space            ident.ShardID
	immediate, total int64
}

// planReclaim clears garbage away, and returns what of a person's removed files must go besides.
func (rm *diskReclaimer) planReclaim(ctx context.Context, author ident.AccountID, want reclaimGoal) (items []purgeCandidate, err error) {
	if err := rm.clearGarbageFor(ctx, want.space, want.immediate); err != nil {
		return nil, err
	}
	if rm.quotas.remaining(want.space).Shortfall(want.immediate) > 0 {
		if items, err = rm.choosePurgeCandidates(ctx, author, want); err != nil {
			return nil, err
		}
	}
	rm.lastReclaim.Store(new(time.Now()))
	return items, nil
}

// reclaimLocal makes room on the disk here, and reports whether removed files went for it.
func (rm *diskReclaimer) reclaimLocal(ctx context.Context, author ident.AccountID, want reclaimGoal) (purged bool, err error) {
	if err := rm.localLock.Acquire(ctx, 1); err != nil {
		return false, err
	}
	defer rm.localLock.Release(1)
	items, err := rm.planReclaim(ctx, author, want)
	if err != nil || len(items) == 0 {
		return false, err
	}
	if err := rm.purge(ctx, author, items); err != nil {
		return false, err
	}
	return true, rm.clearGarbageFor(ctx, want.space, want.immediate)
}

// diskFullError is the error of a full disk on which none could be made.
func (rm *diskReclaimer) diskFullError(full, why error) error {
	return fmt.Errorf("%w: %w", full, rm.explainFailure(why))
}

// explainFailure turns an error of make into what people can do something about.
func (rm *diskReclaimer) explainFailure(err error) error {
	switch {
	case rm.circle.Level() < 2:
		return ErrOutdatedBox
	case errors.Is(err, errTrashTooSmall), errors.Is(err, chunk.ErrDiskFull):
		return err
	}
	return fmt.Errorf("%w: %v", ErrCannotReclaimNow, err)
}

// purge removes rows for good, and has the diary name them.
func (rm *diskReclaimer) purge(ctx context.Context, author ident.AccountID, items []purgeCandidate) error {
	for len(items) > 0 && ctx.Err() == nil {
		space, op := items[0].Space, catalog.Op{Kind: catalog.Purge}
		var names []string
		for ; len(items) > 0 && items[0].Space == space && len(names) < catalog.MaxPurgeRefs; items = items[1:] {
			op.PurgeRefs, names = append(op.PurgeRefs, items[0].TrashKey), append(names, items[0].Name)
		}
		out, _, err := rm.spaces.Space(space).Write(context.WithoutCancel(ctx), author, op, 0)
		if err != nil || out.Status != catalog.Done {
			return cmp.Or(err, errTrashTooSmall)
		}
		rm.eventLog.pending.add(fileEventKey{circlestate.TrashPurgedEarly, author}, names...)
	}
	return ctx.Err()
}

// reclaimRequest asks for room for a person's content.
type reclaimRequest struct {
	Author  ident.AccountID  `cbor:"1,keyasint"`
	Content manifest.Content `cbor:"2,keyasint"`
	Space   ident.ShardID    `cbor:"3,keyasint"`
}

// reclaimOnVoters makes room for a write at as many voters as a majority needs: those where least must go.
func (s *Space) reclaimOnVoters(ctx context.Context, w catalog.Write) {
	r, size := s.reclaimer, w.Op.Content.Size
	if r.remoteLock.Acquire(ctx, 1) != nil {
		return
	}
	defer r.remoteLock.Release(1)
	if last := r.recentFailures[s.id]; size >= last.size && time.Since(last.at) < reclaimFailureBackoff {
		return
	}
	items, err := s.planRemoteReclaim(ctx, reclaimRequest{w.Author, *w.Op.Content, s.id})
	if err == nil {
		err = s.reclaimer.purge(ctx, w.Author, items)
	}
	if err != nil {
		s.log.Debug("no room in other houses", "shard", s.id, "err", err)
		r.recentFailures[s.id] = reclaimFailure{size, time.Now()}
	}
}

// planRemoteReclaim returns what must go for a majority of the voters to have room.
func (s *Space) planRemoteReclaim(ctx context.Context, call reclaimRequest) (items []purgeCandidate, err error) {
	m := s.membership()
	var holders []ident.ReplicaID
	if s.contents.hasContent(&call.Content) {
		holders = m.ReplicasOnBox(s.cfg.Box)
	}
	chosen := map[purgeCandidate]bool{}
	for _, o := range s.reclaimer.collectOffers(ctx, s.otherVoterBoxes(m), call) {
		for _, item := range o.items {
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

// reclaimOffer says that a box has room once the rows are gone.
type reclaimOffer struct {
	box   ident.BoxID
	items []purgeCandidate
}

// collectOffers returns the offers of boxes, the shortest first.
func (rm *diskReclaimer) collectOffers(ctx context.Context, boxes []ident.BoxID, call reclaimRequest) []reclaimOffer {
	ctx, cancel := context.WithTimeout(ctx, reclaimTimeout)
	defer cancel()
	offers := make([]reclaimOffer, len(boxes))
	var all sync.WaitGroup
	for i, box := range boxes {
		all.Go(func() {
			if items, err := callList[purgeCandidate](ctx, rm.circle, box, serviceReclaim, call); err == nil {
				offers[i] = reclaimOffer{box, items}
			}
		})
	}
	all.Wait()
	slices.SortStableFunc(offers, func(a, b reclaimOffer) int { return len(a.items) - len(b.items) })
	return slices.DeleteFunc(offers, func(o reclaimOffer) bool { return o.box == "" })
}

func (rm *diskReclaimer) serve(ctx context.Context, _ ident.BoxID, call reclaimRequest) ([]purgeCandidate, error) {
	rest, missing := call.Content.Size, map[chunk.Hash]bool{}
	if call.Content.Depth > 0 { // its listings
		rest += (rest/chunk.MaxSize + 1) * int64(len(chunk.Hash{}))
	}
	err := rm.contents.walkChunks(ctx, &call.Content, func(h chunk.Hash) {
		size := rm.cfg.Chunks.SizeOf(h)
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
