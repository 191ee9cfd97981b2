package quota

import (
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// Reset has the ledger know of nobody's bytes.
func (l *Ledger) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.countedUsage, l.pendingChunks, l.pendingBytes = map[ident.AccountID]accountUsage{}, map[chunk.Hash]pendingChunk{}, map[ident.AccountID]int64{}
	l.isCounted, l.lastSatisfiedQuota = false, 0
}

// SetEstimates takes the sizes of people's spaces for what they have here, until all is counted.
func (l *Ledger) SetEstimates(sizes map[ident.AccountID]int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isCounted {
		return
	}
	for account, size := range sizes {
		l.countedUsage[account] = accountUsage{chunkBytes: size}
	}
}

// ChunkWalker tells the chunks of a person's spaces, and returns the bytes of their small files, which lie in the states.
type ChunkWalker func(visit func(chunk.Hash)) (inline int64, err error)

// CountAccount looks what a person has here. A chunk counts once, however many of their files and spaces have it.
func (l *Ledger) CountAccount(account ident.AccountID, walk ChunkWalker) error {
	var sum int64
	seen := map[[8]byte]bool{} // two that begin alike count as one: no harm
	inline, err := walk(func(h chunk.Hash) {
		if seen[[8]byte(h[:8])] {
			return
		}
		if size := l.chunks.SizeOf(h); size > 0 {
			seen[[8]byte(h[:8])], sum = true, sum+size
		}
	})
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.countedUsage[account] = accountUsage{sum, inline}
	for h := range l.pendingChunks {
		if seen[[8]byte(h[:8])] {
			l.removePending(h)
		}
	}
	return nil
}

// PrunePending forgets the loose chunks that were removed.
func (l *Ledger) PrunePending() {
	l.mu.Lock()
	hs := slices.Collect(maps.Keys(l.pendingChunks))
	l.mu.Unlock()
	hs = slices.DeleteFunc(hs, func(h chunk.Hash) bool { return l.chunks.SizeOf(h) > 0 })
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range hs {
		l.removePending(h)
	}
}

// FinishCount ends a round in which these people, and the store itself, were counted; all others have nothing here.
// A figure that is not exceeded holds from now on. Small files and garbage do not exceed it: no bound keeps them out.
func (l *Ledger) FinishCount(t Policy, accounts []ident.AccountID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.countedUsage, func(account ident.AccountID, _ accountUsage) bool { return !slices.Contains(accounts, account) })
	l.isCounted = true
	if chunks, _ := l.countedBytesOfOthers(t); min(chunks, l.nonKeeperChunkBytes(t)) <= t.OthersQuota {
		l.lastSatisfiedQuota = t.OthersQuota
	}
}
