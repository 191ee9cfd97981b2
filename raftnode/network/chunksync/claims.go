package chunksync

import (
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// slowHolderTimeout is how long a box may take to deliver a requested chunk before another, idle
// box is asked for the same chunk.
const slowHolderTimeout = 2 * time.Second

// claimTable records which boxes have been asked for which chunks, across all fetches of this box.
// It keeps concurrent fetches from transferring the same chunk twice.
type claimTable struct {
	mu            sync.Mutex // guards the fields below
	byChunk       map[chunk.Hash][]chunkClaim
	claimReleased chan struct{} // closed and replaced whenever entries are removed from byChunk
}

// chunkClaim records that a chunk was requested from a box.
type chunkClaim struct {
	box         ident.BoxID
	requestedAt time.Time
}

func newClaimTable() *claimTable {
	return &claimTable{byChunk: make(map[chunk.Hash][]chunkClaim), claimReleased: make(chan struct{})}
}

// tryClaim reserves the right to request chunk h from box, and reports whether it succeeded. It
// succeeds if the chunk has not been requested, or has been requested only from one other box that
// is too slow.
func (c *claimTable) tryClaim(h chunk.Hash, box ident.BoxID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	existing := c.byChunk[h]
	if len(existing) > 1 || len(existing) == 1 && (existing[0].box == box || time.Since(existing[0].requestedAt) < slowHolderTimeout) {
		return false
	}
	c.byChunk[h] = append(existing, chunkClaim{box, time.Now()})
	return true
}

// release records that the chunks are not being requested from box any more, so that they may be
// requested again. The caller must first store those that the box delivered.
func (c *claimTable) release(box ident.BoxID, hs ...chunk.Hash) {
	if len(hs) == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, h := range hs {
		if c.byChunk[h] = slices.DeleteFunc(c.byChunk[h], func(c chunkClaim) bool { return c.box == box }); len(c.byChunk[h]) == 0 {
			delete(c.byChunk, h)
		}
	}
	close(c.claimReleased)
	c.claimReleased = make(chan struct{})
}

// releaseSignal returns a channel that is closed the next time an outstanding chunk request ends.
func (c *claimTable) releaseSignal() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.claimReleased
}
