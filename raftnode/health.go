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

// health is what has gone wrong at this box since its start, and what was made good.
type health struct {
	log *slog.Logger

	mu       sync.Mutex // guards what follows
	troubles map[ident.ShardID]error
	mends    map[ident.ShardID]mends
	branches map[ident.ShardID]entry.Position // the furthest end of any, also of those that are home
	damaged  []DamagedJournal
}

// ErrJournalDamaged says that a journal was damaged: what only this box had of the
// space may be lost. The file stays, under another name, until somebody gives it up.
var ErrJournalDamaged = errors.New("the journal was damaged")

// DamagedJournal is a journal that was damaged, or a branch on its way home, and is kept aside until GiveUpDamaged.
type DamagedJournal struct {
	Space ident.ShardID
	File  string   // its name
	Read  int      // writes that could be read; they are offered like all others
	Lost  []string // see journal.Remains

	branch bool
}

// mends counts the damage to one replica that was made good.
type mends struct{ chunks, states, logs, salvaged, partings int }

// trouble remembers what went wrong with a shard's housekeeping, nil when it is over.
func (h *health) trouble(shard ident.ShardID, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil {
		delete(h.troubles, shard)
		return
	}
	h.log.Warn("housekeeping", "shard", shard, "err", err)
	h.troubles[shard] = err
}

// overcome forgets a trouble of one kind.
func (h *health) overcome(shard ident.ShardID, kind error) {
	h.mu.Lock()
	known := h.troubles[shard]
	h.mu.Unlock()
	if errors.Is(known, kind) {
		h.trouble(shard, nil)
	}
}

// mended notes damage that was made good from another house.
func (h *health) mended(shard ident.ShardID, more mends) {
	h.mu.Lock()
	defer h.mu.Unlock()
	m := h.mends[shard]
	h.mends[shard] = mends{m.chunks + more.chunks, m.states + more.states, m.logs + more.logs, m.salvaged + more.salvaged, m.partings + more.partings}
}

// Damaged is Node.Damaged.
func (h *health) Damaged() []DamagedJournal {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.damaged)
}

// keptAside notes a damaged file, in the place of what was known of it.
func (h *health) keptAside(d DamagedJournal) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.damaged = append(slices.DeleteFunc(h.damaged, d.sameFile), d)
}

// givenUp forgets it.
func (h *health) givenUp(d DamagedJournal) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.damaged = slices.DeleteFunc(h.damaged, d.sameFile)
}

func (d DamagedJournal) sameFile(o DamagedJournal) bool { return d.File == o.File }

// branched notes where a branch ends.
func (h *health) branched(shard ident.ShardID, end entry.Position) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if end.Reaches(h.branches[shard]) {
		h.branches[shard] = end
	}
}

func (h *health) branchEnd(shard ident.ShardID) entry.Position {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.branches[shard]
}

// report returns copies of all that is known.
func (h *health) report() (map[ident.ShardID]error, map[ident.ShardID]mends, []DamagedJournal) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.troubles), maps.Clone(h.mends), slices.Clone(h.damaged)
}
