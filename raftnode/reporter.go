package raftnode

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
)

// reporter gathers the Status of this box, and those of the others.
type reporter struct {
	*base
	loop     *loop
	spaces   *spaces
	branches *branches
	upkeep   *upkeep
	told     toldShards
}

// serviceStatus is the service by which boxes tell each other how their shards are.
const serviceStatus = "redhen/status/1"

const statusFor = 2 * time.Second

// Status is Node.Status.
func (rp *reporter) Status(ctx context.Context) (Status, error) {
	shards := map[ident.ShardID]ShardStatus{}
	st, err := ask(ctx, rp.mail, func() (Status, error) { return rp.loop.status(shards), nil })
	if err != nil {
		return Status{}, err
	}
	st.Chunks, st.Bytes = rp.upkeep.usage(ctx)
	st.Care = rp.upkeep.status()
	rp.addSpaces(shards)
	rp.addCards(shards)
	for _, id := range slices.Sorted(maps.Keys(shards)) {
		st.Shards = append(st.Shards, shards[id])
	}
	rp.rations.addTo(&st)
	return st, nil
}

// status returns what the loop knows of boxes, and fills in what it knows of shards.
func (l *loop) status(shards map[ident.ShardID]ShardStatus) Status {
	st := Status{Box: l.cfg.Box, Time: l.now().UnixMilli()}
	for _, box := range l.peers.Others() {
		st.Boxes = append(st.Boxes, l.beats.status(box))
	}
	for shard, g := range l.groups {
		shards[shard] = g.status()
	}
	return st
}

func (b *beats) status(box ident.BoxID) BoxStatus {
	st := BoxStatus{Box: box, Alive: b.alive(box)}
	if p := b.pulses[box]; p != nil {
		if !p.heard.IsZero() {
			st.Last = p.heard.UnixMilli()
		}
		if st.Alive {
			st.Since, st.RTT = p.since.UnixMilli(), p.rtt.Microseconds()
		}
	}
	return st
}

func (g *group) status() ShardStatus {
	st := ShardStatus{
		Shard: g.shard, Replica: g.id, Leader: g.leaderBox(), Leads: g.leads(), Asleep: g.asleep, Term: g.term,
		Applied: g.rep.Applied(), Apart: g.rep.apart(),
		Owes: g.loop.missesChunks(g.cfg.Box, g.shard),
	}
	if err := g.rep.failure(); err != nil {
		st.Failed = err.Error()
	}
	progress := g.rn.Status().Progress
	last, _ := g.rep.Log.LastIndex()
	for _, id := range slices.Sorted(maps.Keys(g.mem.Boxes)) {
		box := g.mem.Boxes[id]
		m := MemberStatus{Replica: id, Box: box, Voter: g.mem.IsVoter(id), Alive: g.loop.beats.inTime(box)}
		if pr, ok := progress[uint64(id)]; ok && st.Leads {
			m.Known, m.Owes = g.compared(id), g.loop.missesChunks(box, g.shard)
			m.Behind = last - min(last, pr.Match)
		}
		st.Members = append(st.Members, m)
	}
	return st
}

// addSpaces adds what the loop does not know, and must not wait for: a Space may be
// locked while its journal is opened.
func (rp *reporter) addSpaces(shards map[ident.ShardID]ShardStatus) {
	for shard, rep := range rp.replicas.all() {
		if _, ok := shards[shard]; !ok { // being healed
			shards[shard] = ShardStatus{Shard: shard, Replica: rep.ID, Owes: true, Failed: fmt.Sprint(rep.failure())}
		}
	}
	troubles, mended, damaged := rp.health.report()
	for id, s := range rp.spaces.all() {
		out := s.out.Status()
		if sh, ok := shards[id]; ok || out.Waiting > 0 {
			sh.Shard, sh.Pending, sh.Journaled, sh.Recopied, sh.Unsent = id, out.Waiting, out.Journaled, out.Recopied, out.Names
			shards[id] = sh
		}
	}
	for id, m := range mended {
		if sh, ok := shards[id]; ok {
			sh.Mended, sh.Rebuilt, sh.Renumbered, sh.Salvaged = m.chunks+m.states+m.logs, m.states, m.logs, m.salvaged
			shards[id] = sh
		}
	}
	for id, err := range troubles {
		sh := shards[id]
		sh.Shard, sh.Trouble = id, err.Error()
		shards[id] = sh
	}
	for _, d := range damaged {
		sh := shards[d.Space]
		sh.Shard, sh.Damaged = d.Space, d.File
		shards[d.Space] = sh
	}
}

func (rp *reporter) addCards(shards map[ident.ShardID]ShardStatus) {
	if !rp.tallies.On() {
		return
	}
	_, mends, _ := rp.health.report()
	for shard, rep := range rp.replicas.all() {
		sh, ok := shards[shard]
		if !ok {
			continue
		}
		f, forgot := rp.tallies.Forgotten(shard, rep.ID)
		parted := mends[shard].partings > 0
		open := slices.ContainsFunc(rp.branches.all(), func(b *branch) bool { return b.shard == shard })
		mended := mends[shard].logs > 0 // a log that was lost is told as such
		sh.Card = CardStatus{Parted: parted || rep.parted(), Branch: parted && open || rep.parted()}
		if forgot && !mended && rep.failure() == nil {
			sh.Card.Forgot, sh.Card.Behind, sh.Card.Nowhere = true, rep.behind(), f.Nowhere
		}
		shards[shard] = sh
	}
}

// CircleStatus is Node.CircleStatus.
func (rp *reporter) CircleStatus(ctx context.Context) ([]Status, error) {
	own, err := rp.Status(ctx)
	if err != nil {
		return nil, err
	}
	ctx, end := context.WithTimeout(ctx, statusFor)
	defer end()
	list := []Status{own}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, b := range own.Boxes {
		if !b.Alive || rp.peers.Overdue(b.Box) {
			continue
		}
		wg.Go(func() {
			if st, err := rp.statusOf(ctx, b.Box); err == nil && st.Box == b.Box {
				mu.Lock()
				defer mu.Unlock()
				list = append(list, st)
			}
		})
	}
	wg.Wait()
	slices.SortFunc(list[1:], func(a, b Status) int { return cmp.Compare(a.Box, b.Box) })
	return list, nil
}
