package chunksync

import (
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// tooSlow is how long a holder may take for a chunk before an idle one is asked for it too.
const tooSlow = 2 * time.Second

// claims is who is asked for which chunk, over all fetches of a box: so none crosses a line twice, whoever wants it.
type claims struct {
	mu      sync.Mutex // guards all below
	asked   map[chunk.Hash][]claim
	changed chan struct{} // closed and replaced when one ends
}

type claim struct {
	box   ident.BoxID
	since time.Time
}

func newClaims() *claims {
	return &claims{asked: make(map[chunk.Hash][]claim), changed: make(chan struct{})}
}

// take claims a chunk for a holder, if nobody is asked for it, or only one other that is too slow.
func (c *claims) take(h chunk.Hash, box ident.BoxID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	asked := c.asked[h]
	if len(asked) > 1 || len(asked) == 1 && (asked[0].box == box || time.Since(asked[0].since) < tooSlow) {
		return false
	}
	c.asked[h] = append(asked, claim{box, time.Now()})
	return true
}

// release ends claims of a holder. What it has brought is stored before.
func (c *claims) release(box ident.BoxID, hs ...chunk.Hash) {
	if len(hs) == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, h := range hs {
		if c.asked[h] = slices.DeleteFunc(c.asked[h], func(c claim) bool { return c.box == box }); len(c.asked[h]) == 0 {
			delete(c.asked, h)
		}
	}
	close(c.changed)
	c.changed = make(chan struct{})
}

// news is closed when the next claim ends.
func (c *claims) news() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changed
}
