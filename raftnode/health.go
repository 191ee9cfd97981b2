package raftnode

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/entry"
)

// healthTracker is what has gone wrong at this box since its start, and what was made good.
type healthTracker struct {
	log *slog.Logger

	mu          sync.Mutex // guards what follows
	shardErrors map[ident.ShardID]error
	repairs     map[ident.ShardID]repairCounts
	branchEnds  map[ident.ShardID]entry.Position // the furthest end of any, also of those that are home
	quarantined []QuarantinedJournal
}

// ErrJournalCorrupt says that a journal was damaged: what only this box had of the
// space may be lost. The file stays, under another name, until somebody gives it up.
var ErrJournalCorrupt = errors.New("the journal was damaged")

// QuarantinedJournal is a journal that was damaged, or a branch on its way home, and is kept aside until DiscardQuarantinedJournals.
type QuarantinedJournal struct {
	Space           ident.ShardID
	File            string   // its name
	RecoveredWrites int      // writes that could be read; they are offered like all others
	LostNames       []string // see journal.SalvageResult

	inShardsDir bool
}

// repairCounts counts the damage to one replica that was made good.
type repairCounts struct{ chunks, states, logs, salvaged, divergences int }

// setError remembers what went wrong with a shard's housekeeping, nil when it is over.
func (h *healthTracker) setError(shard ident.ShardID, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil {
		delete(h.shardErrors, shard)
		return
	}
	h.log.Warn("housekeeping", "shard", shard, "err", err)
	h.shardErrors[shard] = err
}

// clearErrorIfIs forgets a trouble of one kind.
func (h *healthTracker) clearErrorIfIs(shard ident.ShardID, kind error) {
	h.mu.Lock()
	known := h.shardErrors[shard]
	h.mu.Unlock()
	if errors.Is(known, kind) {
		h.setError(shard, nil)
	}
}

// recordRepairs notes damage that was made good from another house.
func (h *healthTracker) recordRepairs(shard ident.ShardID, more repairCounts) {
	h.mu.Lock()
	defer h.mu.Unlock()
	m := h.repairs[shard]
	h.repairs[shard] = repairCounts{m.chunks + more.chunks, m.states + more.states, m.logs + more.logs, m.salvaged + more.salvaged, m.divergences + more.divergences}
}

// QuarantinedJournals is Node.QuarantinedJournals.
func (h *healthTracker) QuarantinedJournals() []QuarantinedJournal {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.quarantined)
}

// addQuarantined notes a damaged file, in the place of what was known of it.
func (h *healthTracker) addQuarantined(d QuarantinedJournal) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.quarantined = append(slices.DeleteFunc(h.quarantined, d.isSameFile), d)
}

// removeQuarantined forgets it.
func (h *healthTracker) removeQuarantined(d QuarantinedJournal) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.quarantined = slices.DeleteFunc(h.quarantined, d.isSameFile)
}

func (d QuarantinedJournal) isSameFile(o QuarantinedJournal) bool { return d.File == o.File }

// recordBranchEnd notes where a branch ends.
func (h *healthTracker) recordBranchEnd(shard ident.ShardID, end entry.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if end.IsAtLeast(h.branchEnds[shard]) {
		h.branchEnds[shard] = end
	}
}

func (h *healthTracker) branchEnd(shard ident.ShardID) entry.Position {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.branchEnds[shard]
}

// report returns copies of all that is known.
func (h *healthTracker) report() (map[ident.ShardID]error, map[ident.ShardID]repairCounts, []QuarantinedJournal) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.shardErrors), maps.Clone(h.repairs), slices.Clone(h.quarantined)
}
