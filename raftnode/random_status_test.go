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

// statusLag is how old the truth may be that the status line tells.
const statusLag = 30 * time.Second

// watchStatus reads the status line at every box, as often as a box does by itself, and checks it
// against the disks: it may count only houses that lately ran with all that was acknowledged.
func (w *world) watchStatus(rng *rand.Rand) {
	type life struct {
		box string
		n   uint64
	}
	watches, complete := map[life]*status.Watch{}, map[string]time.Time{}
	for {
		select {
		case <-w.stop:
			return
		case <-time.After(time.Second + time.Duration(rng.Int64N(int64(6*time.Second)))):
		}
		for _, b := range w.c.All() {
			n, err := b.Running()
			if err != nil || b.Disk.Off() { // a power cut stops the disk first
				continue
			}
			key := life{b.Name, b.Life()}
			if watches[key] == nil {
				watches[key], _ = status.New(status.Config{Box: b.Key.BoxID(), Node: n}) // the configuration is complete
			}
			if r, err := watches[key].Report(w.ctx); err == nil {
				w.checkLine(b, r.Mine(nil, "files", true), complete)
			}
		}
	}
}

// checkLine checks one status line. complete has, by house, when one of its boxes was last found
// running with everything.
func (w *world) checkLine(at *raftnodetest.Box, line status.Calm, complete map[string]time.Time) {
	var claimed int
	if _, err := fmt.Sscanf(line.Text, "Backed up in %d houses.", &claimed); err != nil && line.Egg == status.WholeEgg {
		w.Errorf("the status line %q: %v", line.Text, err)
	}
	w.mu.Lock()
	// Of writes that another box kept alone, this one may never have heard.
	due := slices.DeleteFunc(slices.Clone(w.kept), func(k keptWrite) bool {
		return !k.audit || time.Since(k.at) < statusLag || k.kept < 2 && (k.box != at.Name || k.life <= w.lost[k.box])
	})
	w.mu.Unlock()
	houses := map[string]bool{}
	asked := time.Now()
	for _, b := range w.c.All() {
		if _, err := b.Running(); err == nil && !b.Disk.Off() && w.mayHave(b, due) {
			complete[b.House] = time.Now()
		}
		if asked.Sub(complete[b.House]) < statusLag {
			houses[b.House] = true
		}
	}
	if claimed > len(houses) {
		w.Errorf("%s says %q, but only these houses run and have everything: %v", at.Name, line.Text, houses)
	}
}

// mayHave reports whether a box has the names and the bytes of the writes. One that has just gone
// down cannot be asked and gets the benefit of the doubt.
func (w *world) mayHave(b *raftnodetest.Box, writes []keptWrite) bool {
	n, err := b.Running()
	if err != nil {
		return true
	}
	if _, _, err := n.StateHash(w.space); err != nil {
		return b.Disk.Off() // otherwise it holds no replica
	}
	seen, err := w.versions(w.ctx, b)
	return err != nil || b.Disk.Off() || !slices.ContainsFunc(writes, func(k keptWrite) bool {
		return !seen[k.id] || len(k.text) > manifest.InlineMax && !here(b, chunk.Sum([]byte(k.text)))
	})
}
