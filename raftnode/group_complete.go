package raftnode

import "redhen/provision/ident"

// completeness is what a leader knows of a replica's chunks: those of every entry up
// to index to, of the applied ones, are at its box.
type completeness struct{ to, applied uint64 }

func (w completeness) complete() bool { return w.to > 0 && w.to == w.applied }

// missesChunks reports whether a box is not known to have every chunk of a shard.
// What a box does not say counts as missing.
func (l *loop) missesChunks(box ident.BoxID, shard ident.ShardID) bool {
	g := l.groups[shard]
	switch {
	case shard == ident.CircleShard: // it has none
		return false
	case g == nil:
		return true
	case box == l.cfg.Box:
		return g.rep.missing.any()
	}
	return !g.complete[g.mem.ReplicaOf(box)].complete()
}

// askComplete asks the replicas that are not known to be complete and alike; of a shard that is
// so everywhere there is nothing to ask.
func (g *group) askComplete() {
	for id, box := range g.mem.Boxes {
		w, sending := g.complete[id], !g.sending[id].IsZero()
		known := g.shard == ident.CircleShard || w.complete() && w.applied+matchSlack >= g.rep.Applied() && g.brake.target == nil
		if id == g.id || !g.loop.beats.alive(box) || known && !sending && !g.toCompare(id) {
			continue
		}
		q := askComplete{Shard: g.shard, To: id, Sum: g.toCompare(id), Verdict: g.verdict(id)}
		g.loop.post(box, func(f *frame) { f.Ask = append(f.Ask, q) }, 32)
	}
}

// tellComplete says to a shard's leader whether the replica here has every chunk.
func (l *loop) tellComplete(rep *replica) {
	g := l.groupOf(rep)
	if g == nil || g.leads() || g.leaderBox() == "" {
		return
	}
	g.answerComplete(g.leaderBox(), false)
}

func (g *group) answerComplete(to ident.BoxID, withSum bool) {
	t := tellComplete{Shard: g.shard, From: g.id, Busy: g.intake != noSnapshot, Applied: g.rep.Applied()}
	if g.rep.failure() == nil {
		t.CompleteTo = g.rep.missing.completeTo(t.Applied) // Applied was read before: a later entry may want more
	}
	if withSum {
		t.Sum = g.sumAt(t.Applied)
	}
	g.loop.post(to, func(f *frame) { f.Tell = append(f.Tell, t) }, 32)
}

// hearComplete notes it. Of a snapshot it says whether that has arrived, or was never
// heard of: raft itself would wait for ever for an answer that was lost, or for the
// answer to a message that was.
func (g *group) hearComplete(t tellComplete) {
	g.complete[t.From] = completeness{min(t.CompleteTo, t.Applied), t.Applied}
	g.hearSum(t.From, t.Sum)
	since, sending := g.sending[t.From]
	pr, ok := g.rn.Status().Progress[uint64(t.From)]
	if !sending || !ok || t.Busy {
		return
	}
	if t.Applied >= pr.PendingSnapshot || g.now().Sub(since) > snapshotUnheard {
		g.hearLost(lostPart{g.shard, t.From})
	}
}

// forgetComplete is told of a box that has restarted: it must say again what it has.
func (l *loop) forgetComplete(box ident.BoxID) {
	for _, g := range l.groups {
		delete(g.complete, g.mem.ReplicaOf(box))
		delete(g.like, g.mem.ReplicaOf(box))
	}
}
