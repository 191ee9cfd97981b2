package watermark

import (
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/entry"
)

// Forgotten says that a replica began this run with less than it once had on its disk.
type Forgotten struct {
	Shard ident.ShardID
	Found entry.Position // where its log ended at the start; zero: it was not there
	Had   entry.Position // the last committed entry that it is known to have had
	By    ident.BoxID    // who knows that

	Nowhere bool // no box of the circle has that entry any more

	Unawaited bool // none that could lead has it
}

type replicaName struct {
	shard ident.ShardID
	id    ident.ReplicaID
}

// compare takes what a friend remembers of this box. It is held against the logs as they
// were found: they may have grown since, and with other entries.
func (t *Book) compare(by ident.BoxID, told []Count) (news bool) {
	for _, c := range told {
		name, f := replicaName{c.Shard, c.Replica}, Forgotten{Shard: c.Shard, Had: c.At, By: by}
		if start := t.atStart[c.Shard]; start.Replica == c.Replica {
			f.Found = start.At
		}
		if !f.Found.Reaches(c.At) && !t.behind[name].Had.Reaches(c.At) && len(t.behind) < maxRows {
			t.behind[name], news = f, true
			t.changed()
		}
	}
	return news
}

// Awaits reports whether a box has yet to tell what it remembers of this one.
func (t *Book) Awaits(box ident.BoxID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.awaited[box] > 0
}

// Forgotten returns what a replica is known to have forgotten.
func (t *Book) Forgotten(shard ident.ShardID, id ident.ReplicaID) (Forgotten, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f, ok := t.behind[replicaName{shard, id}]
	return f, ok
}

// GiveUp ends the wait for it.
func (t *Book) GiveUp(shard ident.ShardID, id ident.ReplicaID, lost bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.behind[replicaName{shard, id}]
	f.Unawaited, f.Nowhere = true, lost
	t.behind[replicaName{shard, id}] = f
}

// keep remembers a count of another box; false when there is no room. Under one number it
// never falls: a box that forgot hears of it at every start, until it has caught up.
func (t *Book) keep(box ident.BoxID, boot uint64, c Count) bool {
	if t.counts[box] == nil {
		t.counts[box] = map[ident.ShardID]Count{}
	}
	counts := t.counts[box]
	switch old, known := counts[c.Shard]; {
	case c.Replica == old.Replica && old.At.Reaches(c.At):
		return true
	case c.Replica == 0:
		delete(counts, c.Shard)
	case !known && len(counts) >= maxRows:
		return false
	default:
		c.Boot = boot
		counts[c.Shard] = c
	}
	t.unsaved = true
	return true
}

// toldBefore returns the counts that a box told in other runs than this one.
func (t *Book) toldBefore(box ident.BoxID, boot uint64) (list []Count) {
	for _, shard := range slices.Sorted(maps.Keys(t.counts[box])) {
		if c := t.counts[box][shard]; c.Boot != boot {
			c.Boot = 0
			list = append(list, c)
		}
	}
	return list
}
