package raftnode

import (
	"cmp"
	"context"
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

// countRest: counting rests so many times as long as it took.
const countRest = 20

// holding is the replicas here of one person's spaces, their own one first.
type holding []*replica

// mark is the same for as long as none of them changes.
func (h holding) mark() (text string) {
	for _, rep := range h {
		text += fmt.Sprint(rep.Shard, rep.Applied(), ";")
	}
	return text
}

// census is what was counted last, so that only what has changed is counted again.
type census struct {
	chunks  map[ident.AccountID]string // marks
	shared  map[ident.AccountID]string
	removed int // chunks, as the collector counts
}

// holdings returns what each person has here.
func (rs *rations) holdings() map[ident.AccountID]holding {
	all, reps := map[ident.AccountID]holding{}, rs.replicas.all()
	_ = rs.circle.Directory(func(v circlestate.View) error { // without a circle nobody has anything
		for _, shard := range slices.Sorted(maps.Keys(reps)) {
			s, ok := v.Space(shard)
			if !ok {
				continue
			}
			at := len(all[s.Owner])
			if owner, _ := v.Account(s.Owner); owner.Space == shard {
				at = 0
			}
			all[s.Owner] = slices.Insert(all[s.Owner], at, reps[shard])
		}
		return nil
	})
	return all
}

// guess has the ledger go by the sizes of spaces until it has counted: of a large disk that takes minutes.
func (rs *rations) guess() {
	sizes := map[ident.AccountID]int64{}
	for who, h := range rs.holdings() {
		for _, rep := range h {
			size, _ := rep.size() // one that is being mended has none
			sizes[who] += size
		}
	}
	rs.ledger.Guess(sizes)
}

// keepCounting keeps the ledger up to date, and what the plan hears of this box. Where room lacks
// after a keeper's word or a copy's leaving, it has garbage go.
func (rm *room) keepCounting(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-rm.upkeep.counted:
	}
	var before string
	for ctx.Err() == nil {
		began, stirred := time.Now(), rm.stir.next()
		t, _ := rm.rations.terms(0)
		rm.count(ctx, t)
		rm.countShared(ctx)
		rest := countRest * time.Since(began)
		rm.tallies.NoteRoom(rm.roomToTell(t))
		now := fmt.Sprint(t, slices.Sorted(maps.Keys(rm.replicas.all())))
		if now != before && rm.rations.tight(chunk.Size) {
			rm.clearSoon()
		}
		before = now
		pause(ctx, rest)
		rm.stir.wait(ctx, beatEvery, stirred, nil)
	}
}

// count brings the ledger up to date, if the keeper's word needs one.
func (rm *room) count(ctx context.Context, t quota.Terms) {
	if rm.counting.Acquire(ctx, 1) != nil {
		return
	}
	defer rm.counting.Release(1)
	ledger := rm.rations.ledger
	if !t.Counts() {
		ledger.Forget()
		clear(rm.census.chunks)
		return
	}
	if _, counted := ledger.Use(t); !counted {
		rm.rations.guess()
		clear(rm.census.chunks)
		rm.cfg.Chunks.Count(ctx)
	}
	if removed := rm.upkeep.garbage.Status().Removed; removed != rm.census.removed {
		rm.census.removed = removed
		ledger.Prune()
	}
	all := rm.rations.holdings()
	for who, h := range all {
		rm.countOne(ctx, who, h)
	}
	if ctx.Err() == nil {
		maps.DeleteFunc(rm.census.chunks, func(who ident.AccountID, _ string) bool { return all[who] == nil })
		ledger.Close(t, slices.Collect(maps.Keys(all)))
	}
}

// countOne leaves the last figure where a state cannot be read.
func (rm *room) countOne(ctx context.Context, who ident.AccountID, h holding) {
	mark := h.mark()
	if slices.ContainsFunc(h, func(rep *replica) bool { return rep.missing.any() }) { // chunks come while no state changes
		_, bytes := rm.cfg.Chunks.Counted()
		mark += fmt.Sprint(bytes)
	}
	if mark == rm.census.chunks[who] {
		return
	}
	err := rm.rations.ledger.Count(who, func(tell func(chunk.Hash)) (inline int64, err error) {
		for _, rep := range h {
			size, err := rep.tellHere(ctx, tell)
			if err != nil {
				return 0, err
			}
			inline += size
		}
		return inline, nil
	})
	if err == nil {
		rm.census.chunks[who] = mark
	}
}

// tellHere tells the chunks of the state as far as listings here name them, and returns the bytes of its small files.
func (r *replica) tellHere(ctx context.Context, tell func(chunk.Hash)) (inline int64, err error) {
	var chunked []manifest.Content // walked later: a look at the state should be short
	err = r.eachContent(ctx, func(c manifest.Content) {
		if inline += int64(len(c.Inline)); len(c.Chunks) > 0 {
			chunked = append(chunked, c)
		}
	})
	for _, c := range chunked {
		for h, err := range manifest.Walk(ctx, c, r.contents.getLocal) {
			if err == nil {
				tell(h)
			}
		}
	}
	return inline, cmp.Or(err, ctx.Err())
}

func (r *replica) eachContent(ctx context.Context, see func(manifest.Content)) error {
	return r.State.View(func(rd kv.Reader) error {
		for c := range (catalog.View{Reader: rd}).Contents() {
			if see(c); ctx.Err() != nil {
				break
			}
		}
		return ctx.Err()
	})
}

// countShared notes of each space how many of its bytes are files that an earlier space of its owner has, too.
func (rm *room) countShared(ctx context.Context) {
	if !rm.tallies.On() {
		return
	}
	for who, h := range rm.rations.holdings() {
		if mark := h.mark(); mark != rm.census.shared[who] && rm.noteShared(ctx, h) == nil {
			rm.census.shared[who] = mark
		}
	}
}

func (rm *room) noteShared(ctx context.Context, h holding) error {
	if len(h) == 1 {
		rm.tallies.NoteShared(h[0].Shard, 0)
		return nil
	}
	first := map[manifest.Print]*replica{}
	for _, rep := range h {
		var shared int64
		err := rep.eachContent(ctx, func(c manifest.Content) {
			if print := c.Print(); first[print] == nil {
				first[print] = rep
			} else if first[print] != rep {
				shared += c.Size
			}
		})
		if err != nil {
			return err
		}
		rm.tallies.NoteShared(rep.Shard, shared)
	}
	return nil
}

func (rm *room) roomToTell(t quota.Terms) (r watermark.Room) {
	ledger := rm.rations.ledger
	r.Disk, r.Reserved = ledger.Disk(t)
	use, counted := ledger.Use(t)
	if !counted {
		return r
	}
	if !use.Unconfirmed {
		r.Holds = t.Given
	}
	if r.Holds > 0 && use.Others+chunk.Size > r.Holds {
		r.Loose = use.Loose
	}
	for _, who := range slices.Sorted(maps.Keys(t.Room)) {
		if left := ledger.Left(t, who); left.By == quota.Personal && left.Lacks(min(chunk.Size, t.Room[who]/16)) > 0 {
			r.Full = append(r.Full, who)
		}
	}
	return r
}
