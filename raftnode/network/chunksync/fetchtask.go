package chunksync

import (
	"fmt"
	"slices"
	"sync"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// fetchTask is what one Fetch still wants, and who may have it.
//
// Invariant: a chunk in wants is in fresh or in open.
type fetchTask struct {
	holders   []ident.BoxID
	claims    *claimTable
	onFetched func(chunk.Hash)
	finished  chan struct{} // closed when nothing is left to do

	callbackMu sync.Mutex // held while done is called

	mu               sync.Mutex            // guards all below
	unrequested      []chunk.Hash          // not looked at yet
	requested        []chunk.Hash          // somebody is asked for them, or was
	wanted           map[chunk.Hash][]bool // the holders that do not have it
	holderActive     []bool                // holders that may still bring something
	unavailableCount int                   // chunks that no holder can bring
	holderErrs       []error
	localErr         error // of this box
	isFinished       bool
}

func newFetchTask(from []ident.BoxID, c *claimTable, done func(chunk.Hash)) *fetchTask {
	return &fetchTask{
		holders: from, claims: c, onFetched: done, finished: make(chan struct{}),
		wanted: make(map[chunk.Hash][]bool), holderActive: slices.Repeat([]bool{true}, len(from)),
	}
}

// addChunk names a chunk that is not here, before the work begins.
func (t *fetchTask) addChunk(h chunk.Hash) {
	t.unrequested = append(t.unrequested, h)
	t.wanted[h] = make([]bool, len(t.holders))
}

// claimNextChunk claims something for holder i; fresh chunks first. The caller releases the claim.
func (t *fetchTask) claimNextChunk(i int) (h chunk.Hash, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.isFinished {
		return h, false
	}
	for len(t.unrequested) > 0 {
		h, t.unrequested = t.unrequested[0], t.unrequested[1:]
		if t.requested = append(t.requested, h); t.claims.tryClaim(h, t.holders[i]) {
			return h, true
		}
	}
	for _, h := range t.requested {
		if !t.wanted[h][i] && t.claims.tryClaim(h, t.holders[i]) {
			return h, true
		}
	}
	return h, false
}

// markMissingAtHolder says that holder i does not have the chunk.
func (t *fetchTask) markMissingAtHolder(i int, h chunk.Hash) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if missingAt := t.wanted[h]; missingAt != nil {
		missingAt[i] = true
	}
	t.checkFinishedLocked()
}

// removeHolder says that holder i brings nothing more.
func (t *fetchTask) removeHolder(i int, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.holderActive[i] = false
	if err != nil && !t.isFinished {
		t.holderErrs = append(t.holderErrs, err)
	}
	t.checkFinishedLocked()
}

// fail ends the task with an error of this box.
func (t *fetchTask) fail(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.localErr == nil {
		t.localErr = err
	}
	t.checkFinishedLocked()
}

// finishIfEmpty ends a task that has nothing to do from the start.
func (t *fetchTask) finishIfEmpty() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.checkFinishedLocked()
}

// needsChunk reports whether a chunk is still wanted.
func (t *fetchTask) needsChunk(h chunk.Hash) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.wanted[h] != nil
}

// markFetched says that a chunk is here.
func (t *fetchTask) markFetched(h chunk.Hash) {
	t.mu.Lock()
	_, wanted := t.wanted[h]
	delete(t.wanted, h)
	t.requested = slices.DeleteFunc(t.requested, func(g chunk.Hash) bool { return g == h })
	t.checkFinishedLocked()
	t.mu.Unlock()
	if wanted {
		t.notifyFetched(h)
	}
}

// notifyFetched tells the caller of Fetch, who is not called again before it returns.
func (t *fetchTask) notifyFetched(h chunk.Hash) {
	t.callbackMu.Lock()
	defer t.callbackMu.Unlock()
	t.onFetched(h)
}

// checkFinishedLocked finds what no holder can bring, and ends the task when nothing is left. t.mu is held.
func (t *fetchTask) checkFinishedLocked() {
	if t.isFinished {
		return
	}
	if !slices.Contains(t.holderActive, true) {
		t.requested, t.unrequested = append(t.requested, t.unrequested...), nil
	}
	if len(t.unrequested) == 0 {
		t.requested = slices.DeleteFunc(t.requested, t.dropIfUnavailable)
	}
	if len(t.wanted) == 0 || t.localErr != nil {
		t.isFinished = true
		close(t.finished)
	}
}

// dropIfUnavailable reports and counts a chunk that no staying holder may have. t.mu is held.
func (t *fetchTask) dropIfUnavailable(h chunk.Hash) bool {
	for i, active := range t.holderActive {
		if active && !t.wanted[h][i] {
			return false
		}
	}
	delete(t.wanted, h)
	t.unavailableCount++
	return true
}

// result is the error of the whole; cancelled is that of the caller's context.
func (t *fetchTask) result(ctxErr error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.localErr != nil:
		return t.localErr
	case ctxErr != nil && (t.unavailableCount > 0 || len(t.wanted) > 0):
		return ctxErr
	case t.unavailableCount > 0:
		return fmt.Errorf("%d chunks: %w", t.unavailableCount, combineHolderErrors(t.holderErrs))
	}
	return nil
}
