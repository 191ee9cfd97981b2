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

// room makes room on full disks: garbage goes at once, and then what people have removed.
type room struct {
	*base
	diary  *diary
	spaces *spaces
	roots  *roots
	upkeep *upkeep

	clearing *semaphore.Weighted // held while garbage is cleared away; after the two below
	here     *semaphore.Weighted // held while room is made at this box
	there    *semaphore.Weighted // held while it is made at others; guards refused
	counting *semaphore.Weighted // held while the ledger is brought up to date; guards census.chunks and census.removed
	census   census
	refused  map[ident.ShardID]refusal
	wanted   chan struct{}             // see clearSoon
	made     atomic.Pointer[time.Time] // when a write found room last
	small    atomic.Int64              // bytes that were taken of smallGrace
}

func newRoom(b *base, d *diary, s *spaces, r *roots, u *upkeep) *room {
	return &room{
		base: b, diary: d, spaces: s, roots: r, upkeep: u,
		clearing: semaphore.NewWeighted(1), here: semaphore.NewWeighted(1), there: semaphore.NewWeighted(1),
		counting: semaphore.NewWeighted(1), census: census{chunks: map[ident.AccountID]string{}, shared: map[ident.AccountID]string{}},
		refused: map[ident.ShardID]refusal{}, wanted: make(chan struct{}, 1),
	}
}

// serviceRoom is the service, of level 2, by which a box clears its garbage away for a content,
// and says what else would have to go.
const serviceRoom = "redhen/room/1"

const (
	roomTries   = 16               // rounds of making room for the same bytes
	roomFor     = 10 * time.Minute // another box may look so long for it
	roomKept    = 15 * time.Second // chunks that are missing for long leave it to the write for which it was made
	roomRefused = time.Minute      // houses that had none are not asked for as much again
)

// ErrRoomLater says that no room can be made now: houses are away, or copies on the move.
var ErrRoomLater = errors.New("no room can be made now")

// ErrTooLittle says that removed files went for an upload that did not fit in the end.
var ErrTooLittle = errors.New("the room that was made is too little")

var errNoRoom = errors.New("what was removed would not make enough room")

// refusal says that the houses of a space had no room for so many bytes.
type refusal struct {
	size int64
	at   time.Time
}

// promised reports whether what is free was just made so for a write.
func (rm *room) promised() bool {
	at := rm.made.Load()
	return at != nil && time.Since(*at) < roomKept
}

// need is the room that a write asks for, in bytes: step now, and none unless all can be had.
type need struct {
	space     ident.ShardID
	step, all int64
}

// find clears garbage away, and returns what of a person's removed files must go besides.
func (rm *room) find(ctx context.Context, author ident.AccountID, want need) (rows []leaving, err error) {
	if err := rm.clearAway(ctx, want.space, want.step); err != nil {
		return nil, err
	}
	if rm.rations.left(want.space).Lacks(want.step) > 0 {
		if rows, err = rm.choose(ctx, author, want); err != nil {
			return nil, err
		}
	}
	rm.made.Store(new(time.Now()))
	return rows, nil
}

// make makes room on the disk here, and reports whether removed files went for it.
func (rm *room) make(ctx context.Context, author ident.AccountID, want need) (went bool, err error) {
	if err := rm.here.Acquire(ctx, 1); err != nil {
		return false, err
	}
	defer rm.here.Release(1)
	rows, err := rm.find(ctx, author, want)
	if err != nil || len(rows) == 0 {
		return false, err
	}
	if err := rm.letGo(ctx, author, rows); err != nil {
		return false, err
	}
	return true, rm.clearAway(ctx, want.space, want.step)
}

// noRoom is the error of a full disk on which none could be made.
func (rm *room) noRoom(full, why error) error { return fmt.Errorf("%w: %w", full, rm.whyNoRoom(why)) }

// whyNoRoom turns an error of make into what people can do something about.
func (rm *room) whyNoRoom(err error) error {
	switch {
	case rm.circle.Level() < 2:
		return ErrOldBox
	case errors.Is(err, errNoRoom), errors.Is(err, chunk.ErrFull):
		return err
	}
	return fmt.Errorf("%w: %v", ErrRoomLater, err)
}

// letGo removes rows for good, and has the diary name them.
func (rm *room) letGo(ctx context.Context, author ident.AccountID, rows []leaving) error {
	for len(rows) > 0 && ctx.Err() == nil {
		space, op := rows[0].Space, catalog.Op{Kind: catalog.Purge}
		var names []string
		for ; len(rows) > 0 && rows[0].Space == space && len(names) < catalog.MaxPurge; rows = rows[1:] {
			op.Purge, names = append(op.Purge, rows[0].Mark), append(names, rows[0].Name)
		}
		out, _, err := rm.spaces.Space(space).Write(context.WithoutCancel(ctx), author, op, 0)
		if err != nil || out.Status != catalog.Done {
			return cmp.Or(err, errNoRoom)
		}
		rm.diary.untold.add(tiding{circlestate.RoomMade, author}, names...)
	}
	return ctx.Err()
}

// roomCall asks for room for a person's content.
type roomCall struct {
	Author  ident.AccountID  `cbor:"1,keyasint"`
	Content manifest.Content `cbor:"2,keyasint"`
	Space   ident.ShardID    `cbor:"3,keyasint"`
}

// roomElsewhere makes room for a write at as many voters as a majority needs: those where least must go.
func (s *Space) roomElsewhere(ctx context.Context, w catalog.Write) {
	r, size := s.room, w.Op.Content.Size
	if r.there.Acquire(ctx, 1) != nil {
		return
	}
	defer r.there.Release(1)
	if last := r.refused[s.id]; size >= last.size && time.Since(last.at) < roomRefused {
		return
	}
	rows, err := s.askForRoom(ctx, roomCall{w.Author, *w.Op.Content, s.id})
	if err == nil {
		err = s.room.letGo(ctx, w.Author, rows)
	}
	if err != nil {
		s.log.Debug("no room in other houses", "shard", s.id, "err", err)
		r.refused[s.id] = refusal{size, time.Now()}
	}
}

// askForRoom returns what must go for a majority of the voters to have room.
func (s *Space) askForRoom(ctx context.Context, call roomCall) (rows []leaving, err error) {
	m := s.membership()
	var holders []ident.ReplicaID
	if s.contents.hasBytes(&call.Content) {
		holders = m.ReplicasOf(s.cfg.Box)
	}
	chosen := map[leaving]bool{}
	for _, o := range s.room.offers(ctx, s.pushOrder(m), call) {
		for _, row := range o.rows {
			if !chosen[row] {
				chosen[row], rows = true, append(rows, row)
			}
		}
		if holders = append(holders, m.ReplicasOf(o.box)...); m.Majority(holders) {
			return rows, nil
		}
	}
	return nil, errNoRoom
}

// roomOffer says that a box has room once the rows are gone.
type roomOffer struct {
	box  ident.BoxID
	rows []leaving
}

// offers returns the offers of boxes, the shortest first.
func (rm *room) offers(ctx context.Context, boxes []ident.BoxID, call roomCall) []roomOffer {
	ctx, end := context.WithTimeout(ctx, roomFor)
	defer end()
	offers := make([]roomOffer, len(boxes))
	var all sync.WaitGroup
	for i, box := range boxes {
		all.Go(func() {
			if rows, err := askList[leaving](ctx, rm.circle, box, serviceRoom, call); err == nil {
				offers[i] = roomOffer{box, rows}
			}
		})
	}
	all.Wait()
	slices.SortStableFunc(offers, func(a, b roomOffer) int { return len(a.rows) - len(b.rows) })
	return slices.DeleteFunc(offers, func(o roomOffer) bool { return o.box == "" })
}

func (rm *room) serve(ctx context.Context, _ ident.BoxID, call roomCall) ([]leaving, error) {
	rest, missing := call.Content.Size, map[chunk.Hash]bool{}
	if call.Content.Depth > 0 { // its listings
		rest += (rest/chunk.Size + 1) * int64(len(chunk.Hash{}))
	}
	err := rm.contents.walk(ctx, &call.Content, func(h chunk.Hash) {
		size := rm.cfg.Chunks.SizeOf(h)
		if rest -= size; size == 0 {
			missing[h] = true
		}
	})
	if err != nil || len(missing) == 0 {
		return nil, err
	}
	rest = min(rest, int64(len(missing))*chunk.Size)
	return rm.find(ctx, call.Author, need{call.Space, rest, rest})
}
