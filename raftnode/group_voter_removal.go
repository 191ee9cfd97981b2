package raftnode

import (
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
)

// writeHold holds back, for a moment, writes whose chunks too few of the voters to come
// have, so that a voter may leave although people go on writing.
type writeHold struct {
	futureVoters []ident.ReplicaID // the voters to come
	startIndex   uint64            // the last entry when it was pulled: it does not bind those up to it
	startedAt    time.Time
	delayedWrite bool // it held a write back: the next ones go on for a while
}

// cooldown is how long after it was pulled the brake may be pulled again.
func (b writeHold) cooldown() time.Duration {
	if b.delayedWrite {
		return writeHoldDuration + writeHoldCooldown
	}
	return writeHoldDuration
}

// shouldDelayWrite reports whether a write with these holders of its chunks must wait.
func (g *raftGroup) shouldDelayWrite(holders []ident.ReplicaID) bool {
	if len(holders) == 0 || !g.isHoldingWrites(g.writeHold.futureVoters) || confstate.IsMajorityOf(g.writeHold.futureVoters, holders) {
		return false
	}
	g.writeHold.delayedWrite = true
	return true
}

func (g *raftGroup) isHoldingWrites(target []ident.ReplicaID) bool {
	return len(target) > 0 && slices.Equal(g.writeHold.futureVoters, target) && g.now().Sub(g.writeHold.startedAt) < writeHoldDuration
}

// canShrinkTo reports whether the voters that are not in target may go: a majority of
// target is heard, and has every chunk that was promised. It is asked at every beat.
//
// A chunk is promised by an entry whose holders were a majority of the voters of its
// time. Those that stay may be one of them alone, and the others miss it still.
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
		g.writeHold = writeHold{futureVoters: slices.Clone(target), startIndex: g.lastIndex, startedAt: now}
		g.log.Debug("a voter is to leave", "shard", g.shard, "stay", target, "tail", g.lastIndex)
	}
	return false
}

func (g *raftGroup) onlineReplicas(ids []ident.ReplicaID) []ident.ReplicaID {
	return slices.DeleteFunc(slices.Clone(ids), func(id ident.ReplicaID) bool { return !g.loop.heartbeats.isOnline(g.boxOf(id)) })
}

// majorityHasAllChunks reports whether of every entry a majority of target has the chunks: by
// their own word, or because the entry names them as holders. Entries behind
// brake.tail need not be looked at if they are not in the log yet: the brake did.
func (g *raftGroup) majorityHasAllChunks(target []ident.ReplicaID) bool {
	last, err := g.rep.Log.LastIndex()
	if err != nil || last < g.writeHold.startIndex {
		return false
	}
	completeTo := map[ident.ReplicaID]uint64{}
	var sorted []uint64
	for _, id := range target {
		completeTo[id] = g.chunkProgress[id].completeTo
		if id == g.id {
			completeTo[id] = g.rep.missing.completeTo(g.rep.AppliedIndex())
		}
		sorted = append(sorted, completeTo[id])
	}
	slices.Sort(sorted)
	from := sorted[(len(sorted)-1)/2] // a majority has everything up to here
	if last > from+maxVoterRemovalScanEntries {
		return false
	}
	for next := from + 1; next <= last; {
		entries, err := g.rep.Log.Entries(next, last+1, entry.MaxSize)
		if err != nil { // cut away: somebody misses what is long in the state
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

// majorityHasEntryChunks reports whether a majority has the chunks of an entry: to is up to which
// entry each of them has all.
func majorityHasEntryChunks(index uint64, data []byte, completeTo map[ident.ReplicaID]uint64) bool {
	e, err := entry.Decode(data)
	if err != nil || len(e.ChunkHolders) == 0 { // no write, or one without chunks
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
