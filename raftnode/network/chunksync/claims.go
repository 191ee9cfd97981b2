package chunksync

import (
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// slowHolderTimeout is how long a holder may take for a chunk before an idle one is asked for it too.
const slowHolderTimeout = 2 * time.Second

// claimTable is who is asked for which chunk, over all fetches of a box: so none crosses a line twice, whoever wants it.
type claimTable struct {
	mu       sync.Mutex // guards all below
	byChunk  map[chunk.Hash][]chunkClaim
	released chan struct{} // closed and replaced when one ends
}

type chunkClaim struct {
	box         ident.BoxID
	requestedAt time.Time
}

func newClaimTable() *claimTable {
	return &claimTable{byChunk: make(map[chunk.Hash][]chunkClaim), released: make(chan struct{})}
}

// tryClaim claims a chunk for a holder, if nobody is asked for it, or only one other that is too slow.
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

// release ends claims of a holder. What it has brought is stored before.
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
	close(c.released)
	c.released = make(chan struct{})
}

// releaseSignal is closed when the next claim ends.
func (c *claimTable) releaseSignal() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.released
}
