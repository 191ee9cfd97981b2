package raftnode

import (
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
)

// voterRemovalWriteHold briefly delays writes whose chunks are on too few of the future voters. That lets a
// voter leave although users keep writing.
type voterRemovalWriteHold struct {
	futureVoters    []ident.ReplicaID // the replicas that remain voters after the membership change
	startIndex      uint64            // last index when the hold began; entries up to it were not checked
	startedAt       time.Time
	hasDelayedWrite bool // a write was delayed, so the next ones pass for a while
}

// cooldown returns how long after its start the hold may be started again.
func (b voterRemovalWriteHold) cooldown() time.Duration {
	if b.hasDelayedWrite {
		return writeHoldDuration + writeHoldCooldown
	}
	return writeHoldDuration
}

// shouldDelayWrite reports whether a write whose chunks are at the given holders must wait.
func (g *raftGroup) shouldDelayWrite(holders []ident.ReplicaID) bool {
	if len(holders) == 0 || !g.isHoldingWrites(g.writeHold.futureVoters) || confstate.IsMajorityOf(g.writeHold.futureVoters, holders) {
		return false
	}
	g.writeHold.hasDelayedWrite = true
	return true
}

func (g *raftGroup) isHoldingWrites(target []ident.ReplicaID) bool {
	return len(target) > 0 && slices.Equal(g.writeHold.futureVoters, target) && g.now().Sub(g.writeHold.startedAt) < writeHoldDuration
}

// canShrinkTo reports whether the voters that are not in target may leave. A majority of target
// must be online and have every chunk that was acknowledged. It is called at every heartbeat.
//
// A chunk is acknowledged by an entry whose holders were a majority of the voters at that time. The
// remaining voters may include only one of those holders, while the others still lack the chunk.
func (g *raftGroup) canShrinkTo(target []ident.ReplicaID) bool {
	if !confstate.IsMajorityOf(target, g.onlineReplicas(target)) {
		return false
	}
	// mutant: let a voter go whose chunks nobody has
	if g.shard == ident.CircleShard {
		return true
	}
	if g.isHoldingWrites(target) {
		return g.majorityHasAllChunks(target)
	}
	if now := g.now(); !slices.Equal(g.writeHold.futureVoters, target) || now.Sub(g.writeHold.startedAt) > g.writeHold.cooldown() {
		g.writeHold = voterRemovalWriteHold{futureVoters: slices.Clone(target), startIndex: g.lastIndex, startedAt: now}
		g.log.Debug("a voter is to leave", "shard", g.shard, "stay", target, "tail", g.lastIndex)
	}
	return false
}

func (g *raftGroup) onlineReplicas(ids []ident.ReplicaID) []ident.ReplicaID {
	return slices.DeleteFunc(slices.Clone(ids), func(id ident.ReplicaID) bool { return !g.loop.heartbeats.isOnline(g.boxOf(id)) })
}

// majorityHasAllChunks reports whether, for every entry, a majority of target has the chunks. A
// replica has them if it has reported so, or if the entry lists it as a holder. Entries after the
// start of the write hold need no check if they are not in the log yet, because the hold has
// checked them.
func (g *raftGroup) majorityHasAllChunks(target []ident.ReplicaID) bool {
	last, err := g.localReplica.Log.LastIndex()
	if err != nil || last < g.writeHold.startIndex {
		return false
	}
	completeTo := map[ident.ReplicaID]uint64{}
	var sorted []uint64
	for _, id := range target {
		completeTo[id] = g.chunkProgress[id].chunksCompleteToIndex
		if id == g.id {
			completeTo[id] = g.localReplica.missingChunks.completeTo(g.localReplica.AppliedIndex())
		}
		sorted = append(sorted, completeTo[id])
	}
	slices.Sort(sorted)
	from := sorted[(len(sorted)-1)/2] // a majority has every chunk up to this index
	if last > from+maxVoterRemovalScanEntries {
		return false
	}
	for next := from + 1; next <= last; {
		entries, err := g.localReplica.Log.Entries(next, last+1, entry.MaxSize)
		if err != nil { // compacted: a replica lacks chunks of entries that were applied long ago
			return false
		}
		for _, e := range entries {
			if !majorityHasEntryChunks(e.GetIndex(), e.GetData(), completeTo) {
				return false
			}
		}
		next += uint64(len(entries))
	}
	return true
}

// majorityHasEntryChunks reports whether a majority has the chunks of an entry. The map completeTo
// gives, for each replica, the index up to which it has all chunks.
func majorityHasEntryChunks(index uint64, data []byte, completeTo map[ident.ReplicaID]uint64) bool {
	e, err := entry.Decode(data)
	if err != nil || len(e.ChunkHolders) == 0 { // not a write, or a write without chunks
		return true
	}
	n := 0
	for id, has := range completeTo {
		if has >= index || slices.Contains(e.ChunkHolders, id) {
			n++
		}
	}
	return n > len(completeTo)/2
}
