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

// leaving is a removed file, or one in a removed folder, that may go for good to make room.
type leaving struct {
	Space ident.ShardID `cbor:"1,keyasint"`
	Mark  catalog.Mark  `cbor:"2,keyasint"`
	Name  string        `cbor:"3,keyasint"`
	Time  int64         `cbor:"4,keyasint"` // of its removal
}

// choose returns the oldest of what a person has removed that makes room here. It looks at more of
// it only while that is not enough: all may be too much for the memory.
func (rm *room) choose(ctx context.Context, author ident.AccountID, want need) ([]leaving, error) {
	if rm.circle.Level() < 2 {
		return nil, ErrOldBox
	}
	if t, owner := rm.rations.terms(want.space); author != owner && rm.rations.ledger.Left(t, owner).By.ByWord() {
		return nil, errNoRoom // what the author has removed may not count against that figure
	}
	if err := rm.clearing.Acquire(ctx, 1); err != nil { // what is free must not grow meanwhile
		return nil, err
	}
	defer rm.clearing.Release(1)
	for limit := 1024; rm.rations.left(want.space).Lacks(want.step) > 0; limit *= 8 {
		rows, err := rm.removedBy(author, limit)
		if err != nil || len(rows) == 0 {
			return nil, cmp.Or(err, errNoRoom)
		}
		chosen, err := rm.chooseAmong(ctx, rows, want)
		if len(rows) < limit || !errors.Is(err, errNoRoom) && !errors.Is(err, ErrRoomLater) {
			return chosen, err
		}
	}
	return nil, nil
}

// chooseAmong returns the first rows that make room.
func (rm *room) chooseAmong(ctx context.Context, rows []leaving, want need) (chosen []leaving, err error) {
	var scale gc.Scale
	reps := rm.replicas.all()
	for _, row := range rows {
		rep := reps[row.Space]
		if rep == nil {
			return nil, errNoReplica
		}
		thing, err := rep.thing(ctx, row.Mark.Node, func(manifest.Content) {})
		if err != nil {
			return nil, err
		}
		scale.Add(thing)
	}
	silent, err := rm.roots.survey(ctx, scale.Needed)
	if err != nil {
		return nil, err
	}
	var leased int64
	first, frees := scale.Choose(rm.rations.left(want.space).Lacks(want.step), func(h chunk.Hash) int64 {
		if rm.cfg.Chunks.LeasedTo(h)&silent != 0 {
			leased += rm.cfg.Chunks.SizeOf(h)
			return 0
		}
		return rm.cfg.Chunks.SizeOf(h)
	})
	switch lacks := rm.rations.left(want.space).Lacks(want.all); {
	case frees+leased < lacks:
		return nil, errNoRoom
	case frees < lacks:
		return nil, ErrRoomLater
	}
	for _, i := range first {
		chosen = append(chosen, rows[i])
	}
	return chosen, nil
}

// removedBy returns the oldest of what was removed in the spaces here that a person has alone.
func (rm *room) removedBy(author ident.AccountID, limit int) (rows []leaving, err error) {
	var spaces []circlestate.Space
	err = rm.circle.Directory(func(v circlestate.View) error {
		spaces = v.Spaces()
		return nil
	})
	for _, space := range spaces {
		rep := rm.replicas.get(space.ID)
		if err != nil || rep == nil || space.Owner != author || len(space.Members) > 0 {
			continue
		}
		err = rep.State.View(func(rd kv.Reader) error {
			for _, p := range (catalog.View{Reader: rd}).Pieces(limit) {
				rows = append(rows, leaving{space.ID, p.Mark, p.Name, p.Time})
			}
			return nil
		})
	}
	slices.SortStableFunc(rows, func(a, b leaving) int { return cmp.Compare(a.Time, b.Time) })
	return rows[:min(limit, len(rows))], err
}

// thing returns what ends with a node, and shows each of its contents.
func (r *replica) thing(ctx context.Context, node catalog.NodeID, see func(manifest.Content)) (t gc.Thing, err error) {
	var chunked []manifest.Content // walked later: a look at the state should be short
	err = r.State.View(func(rd kv.Reader) error {
		for c := range (catalog.View{Reader: rd}).Under(node) {
			if see(c); len(c.Chunks) > 0 {
				chunked = append(chunked, c)
			} else if !r.untrimmable.Load() {
				t.Inline += c.Size
			}
		}
		return nil
	})
	for i := 0; i < len(chunked) && err == nil; i++ {
		err = r.contents.walk(ctx, &chunked[i], func(h chunk.Hash) { t.Chunks = append(t.Chunks, h) })
	}
	return t, err
}
