package raftnode

import "redhen/provision/ident"

// chunkProgress is what a leader knows of a replica's chunks: those of every entry up
// to index to, of the applied ones, are at its box.
type chunkProgress struct{ completeTo, applied uint64 }

func (w chunkProgress) isComplete() bool { return w.completeTo > 0 && w.completeTo == w.applied }

// mayMissChunks reports whether a box is not known to have every chunk of a shard.
// What a box does not say counts as missing.
func (l *raftLoop) mayMissChunks(box ident.BoxID, shard ident.ShardID) bool {
	g := l.groups[shard]
	switch {
	case shard == ident.CircleShard: // it has none
		return false
	case g == nil:
		return true
	case box == l.cfg.Box:
		return g.rep.missing.mayHaveMissing()
	}
	return !g.chunkProgress[g.membership.ReplicaOnBox(box)].isComplete()
}

// progressRequest asks the replicas that are not known to be complete and alike; of a shard that is
// so everywhere there is nothing to ask.
func (g *raftGroup) requestProgress() {
	for id, box := range g.membership.BoxByReplica {
		w, sending := g.chunkProgress[id], !g.snapshotsInFlight[id].IsZero()
		known := g.shard == ident.CircleShard || w.isComplete() && w.applied+maxLagEntries >= g.rep.AppliedIndex() && g.writeHold.futureVoters == nil
		if id == g.id || !g.loop.heartbeats.isOnline(box) || known && !sending && !g.needsComparison(id) {
			continue
		}
		q := progressRequest{Shard: g.shard, To: id, WantChecksum: g.needsComparison(id), ExpectedChecksum: g.expectedChecksum(id)}
		g.loop.enqueueMessage(box, func(f *frame) { f.ProgressRequests = append(f.ProgressRequests, q) }, 32)
	}
}

// progressReport says to a shard's leader whether the replica here has every chunk.
func (l *raftLoop) reportProgressToLeader(rep *replica) {
	g := l.groupOf(rep)
	if g == nil || g.isLeader() || g.leaderBox() == "" {
		return
	}
	g.sendProgress(g.leaderBox(), false)
}

func (g *raftGroup) sendProgress(to ident.BoxID, withChecksum bool) {
	t := progressReport{Shard: g.shard, From: g.id, ReceivingSnapshot: g.snapshotPhase != snapshotNone, Applied: g.rep.AppliedIndex()}
	if g.rep.failure() == nil {
		t.CompleteTo = g.rep.missing.completeTo(t.Applied) // Applied was read before: a later entry may want more
	}
	if withChecksum {
		t.Checksum = g.checksumAt(t.Applied)
	}
	g.loop.enqueueMessage(to, func(f *frame) { f.ProgressReports = append(f.ProgressReports, t) }, 32)
}

// handleProgress notes it. Of a snapshot it says whether that has arrived, or was never
// heard of: raft itself would wait for ever for an answer that was lost, or for the
// answer to a message that was.
func (g *raftGroup) handleProgress(t progressReport) {
	g.chunkProgress[t.From] = chunkProgress{min(t.CompleteTo, t.Applied), t.Applied}
	g.compareChecksum(t.From, t.Checksum)
	since, sending := g.snapshotsInFlight[t.From]
	pr, ok := g.rawNode.Status().Progress[uint64(t.From)]
	if !sending || !ok || t.ReceivingSnapshot {
		return
	}
	if t.Applied >= pr.PendingSnapshot || g.now().Sub(since) > snapshotStartTimeout {
		g.handleSnapshotFailure(snapshotFailure{g.shard, t.From})
	}
}

// forgetProgress is told of a box that has restarted: it must say again what it has.
func (l *raftLoop) forgetProgress(box ident.BoxID) {
	for _, g := range l.groups {
		delete(g.chunkProgress, g.membership.ReplicaOnBox(box))
		delete(g.comparisons, g.membership.ReplicaOnBox(box))
	}
}
