package raftnode_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"redhen/appliance/health/status"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// maxStatusLag is how old the truth may be that the status line tells.
const maxStatusLag = 30 * time.Second

// runStatusChecker reads the status line at every box, as often as a box does by itself, and checks it
// against the disks: it may count only houses that lately ran with all that was acknowledged.
func (w *testEnv) runStatusChecker(rng *rand.Rand) {
	type boxRun struct {
		box string
		n   uint64
	}
	monitors, complete := map[boxRun]*status.Monitor{}, map[string]time.Time{}
	for {
		select {
		case <-w.stop:
			return
		case <-time.After(time.Second + time.Duration(rng.Int64N(int64(6*time.Second)))):
		}
		for _, b := range w.c.AllBoxes() {
			n, err := b.RunningNode()
			if err != nil || b.Disk.IsPoweredOff() { // a power cut stops the disk first
				continue
			}
			key := boxRun{b.Name, b.Generation()}
			if monitors[key] == nil {
				monitors[key], _ = status.New(status.Config{Box: b.Key.BoxID(), Node: n}) // the configuration is complete
			}
			if r, err := monitors[key].Report(w.ctx); err == nil {
				w.checkStatusSummary(b, r.SummaryFor(nil, "files", true), complete)
			}
		}
	}
}

// checkStatusSummary checks one status line. complete has, by house, when one of its boxes was last found
// running with everything.
func (w *testEnv) checkStatusSummary(at *raftnodetest.Box, summary status.Summary, complete map[string]time.Time) {
	var claimed int
	if _, err := fmt.Sscanf(summary.Text, "Backed up in %d houses.", &claimed); err != nil && summary.Safety == status.LevelSafe {
		w.Errorf("the status line %q: %v", summary.Text, err)
	}
	w.mu.Lock()
	// Of writes that another box kept alone, this one may never have heard.
	due := slices.DeleteFunc(slices.Clone(w.ackedWrites), func(k ackedWrite) bool {
		return !k.mustStayVisible || time.Since(k.ackedAt) < maxStatusLag || k.copies < 2 && (k.box != at.Name || k.runID <= w.lastLossyRun[k.box])
	})
	w.mu.Unlock()
	houses := map[string]bool{}
	asked := time.Now()
	for _, b := range w.c.AllBoxes() {
		if _, err := b.RunningNode(); err == nil && !b.Disk.IsPoweredOff() && w.mayHaveWrites(b, due) {
			complete[b.House] = time.Now()
		}
		if asked.Sub(complete[b.House]) < maxStatusLag {
			houses[b.House] = true
		}
	}
	if claimed > len(houses) {
		w.Errorf("%s says %q, but only these houses run and have everything: %v", at.Name, summary.Text, houses)
	}
}

// mayHaveWrites reports whether a box has the names and the bytes of the writes. One that has just gone
// down cannot be asked and gets the benefit of the doubt.
func (w *testEnv) mayHaveWrites(b *raftnodetest.Box, writes []ackedWrite) bool {
	n, err := b.RunningNode()
	if err != nil {
		return true
	}
	if _, _, err := n.StateHash(w.space); err != nil {
		return b.Disk.IsPoweredOff() // otherwise it holds no replica
	}
	seen, err := w.visibleVersions(w.ctx, b)
	return err != nil || b.Disk.IsPoweredOff() || !slices.ContainsFunc(writes, func(k ackedWrite) bool {
		return !seen[k.id] || len(k.content) > manifest.MaxInlineSize && !hasChunkOnDisk(b, chunk.Sum([]byte(k.content)))
	})
}
