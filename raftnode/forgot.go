package raftnode

import (
	"cmp"
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/entry"
)

// Forgotten says that a replica began this run with less than it once had on its disk.
type Forgotten struct {
	Shard ident.ShardID
	Found entry.Position // where its log ended at the start; zero: it was not there
	Had   entry.Position // the last committed entry that it is known to have had
	By    ident.BoxID    // who knows that

	Nowhere bool // no box of the circle has that entry any more

	unawaited bool // none that could lead has it
}

type replicaName struct {
	shard ident.ShardID
	id    ident.ReplicaID
}

// Forgot returns what the disk of this box has forgotten, by shard, as far as the other boxes
// have told since the start. A replica stays in the list when it has caught up, and leaves it
// when it gets another number, to which nothing was promised.
func (n *Node) Forgot() (list []Forgotten) {
	n.tallies.mu.Lock()
	behind := maps.Clone(n.tallies.behind)
	n.tallies.mu.Unlock()
	for name, f := range behind {
		if rep := n.replica(name.shard); rep != nil && rep.ID == name.id {
			list = append(list, f)
		}
	}
	slices.SortFunc(list, func(a, b Forgotten) int { return cmp.Compare(a.Shard, b.Shard) })
	return list
}

// count returns the last entry applied, if the log has it on disk.
// Invariant: it is committed, so this replica's log never again ends before it. The end of
// the log would not do: a leader may take that back.
func (r *replica) count() (count, bool) {
	index, term := r.State.Applied()
	logged, err := r.Log.Term(index)
	c := count{Shard: r.Shard, Replica: r.ID, At: entry.Position{Term: term, Index: index}}
	return c, err == nil && logged == term && index > 0 && r.failure() == nil
}

// compare takes what a friend remembers of this box. It is held against the logs as they
// were found: they may have grown since, and with other entries.
func (t *tallies) compare(by ident.BoxID, told []count) (news bool) {
	for _, c := range told {
		name, f := replicaName{c.Shard, c.Replica}, Forgotten{Shard: c.Shard, Had: c.At, By: by}
		if start := t.atStart[c.Shard]; start.Replica == c.Replica {
			f.Found = start.At
		}
		if !f.Found.Reaches(c.At) && !t.behind[name].Had.Reaches(c.At) && len(t.behind) < maxTallyRows {
			t.behind[name], news = f, true
		}
	}
	return news
}

// awaits reports whether a box has yet to tell what it remembers of this one.
func (t *tallies) awaits(box ident.BoxID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.awaited[box] > 0
}

func (t *tallies) forgotten(shard ident.ShardID, id ident.ReplicaID) (Forgotten, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f, ok := t.behind[replicaName{shard, id}]
	return f, ok
}

func (t *tallies) giveUp(shard ident.ShardID, id ident.ReplicaID, lost bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.behind[replicaName{shard, id}]
	f.unawaited, f.Nowhere = true, lost
	t.behind[replicaName{shard, id}] = f
}

// keep remembers a count of another box; false when there is no room. Under one number it
// never falls: a box that forgot hears of it at every start, until it has caught up.
func (t *tallies) keep(box ident.BoxID, boot uint64, c count) bool {
	if t.counts[box] == nil {
		t.counts[box] = map[ident.ShardID]count{}
	}
	counts := t.counts[box]
	switch old, known := counts[c.Shard]; {
	case c.Replica == old.Replica && old.At.Reaches(c.At):
		return true
	case c.Replica == 0:
		delete(counts, c.Shard)
	case !known && len(counts) >= maxTallyRows:
		return false
	default:
		c.Boot = boot
		counts[c.Shard] = c
	}
	t.unsaved = true
	return true
}

// toldBefore returns the counts that a box told in other runs than this one.
func (t *tallies) toldBefore(box ident.BoxID, boot uint64) (list []count) {
	for _, shard := range slices.Sorted(maps.Keys(t.counts[box])) {
		if c := t.counts[box][shard]; c.Boot != boot {
			c.Boot = 0
			list = append(list, c)
		}
	}
	return list
}

// maxCountsFile bounds the file of the other boxes' counts, in bytes.
const maxCountsFile = 32 << 20

// openCounts notes where the logs end, and reads what is remembered of the others. A file that
// is missing, old or damaged only lets less be noticed.
func (n *Node) openCounts() {
	t := n.tallies
	for shard, rep := range n.replicas {
		last, _ := rep.Log.LastIndex() // never fails
		term, _ := rep.Log.Term(last)  // known of the last entry
		t.atStart[shard] = count{Shard: shard, Replica: rep.ID, At: entry.Position{Term: term, Index: last}}
	}
	if t.on = n.Level() >= 2; t.on {
		for _, box := range n.everybody() {
			t.awaited[box] = countsWithin
		}
	}
	var saved map[ident.BoxID][]count
	if b, ok := onefile.Checked(n.folder.Path(statedir.Counts), maxCountsFile); !ok || wire.Unmarshal(b, &saved) != nil {
		return // a count that is too high would say for ever that a friend forgot
	}
	for box, list := range saved {
		for _, c := range list {
			t.keep(box, c.Boot, c)
		}
	}
	t.unsaved = false
}

func (n *Node) saveCounts() {
	t := n.tallies
	counts := t.takeUnsaved(n.others())
	if counts == nil {
		return
	}
	if err := onefile.Keep(n.folder.Path(statedir.Counts), wire.MustMarshal(counts)); err != nil {
		n.log.Warn("save counts", "err", err) // tried again when one changes
	}
}

// takeUnsaved returns the counts of some boxes, nil when nothing is to be written.
func (t *tallies) takeUnsaved(boxes []ident.BoxID) map[ident.BoxID][]count {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.on || !t.unsaved {
		return nil
	}
	t.unsaved = false
	counts := map[ident.BoxID][]count{}
	for _, box := range boxes {
		counts[box] = slices.Collect(maps.Values(t.counts[box]))
	}
	return counts
}

// CardStatus says what a disk that forgot, here or elsewhere, has done to one replica since the start.
type CardStatus struct {
	Forgot  bool `cbor:"1,keyasint,omitempty"` // it began with less than it once had
	Behind  bool `cbor:"2,keyasint,omitempty"` // and has not caught up
	Nowhere bool `cbor:"3,keyasint,omitempty"` // and no other box has the rest
	Parted  bool `cbor:"4,keyasint,omitempty"` // its state was not that of the others
	Branch  bool `cbor:"5,keyasint,omitempty"` // and what only it has is not home yet
}

func (n *Node) addCards(shards map[ident.ShardID]ShardStatus) {
	if !n.tallies.running() {
		return
	}
	for shard, rep := range n.held() {
		sh, ok := shards[shard]
		if !ok {
			continue
		}
		f, forgot := n.tallies.forgotten(shard, rep.ID)
		n.mu.Lock()
		parted := n.mends[shard].partings > 0
		open := slices.ContainsFunc(n.branches, func(b *branch) bool { return b.shard == shard })
		mended := n.mends[shard].logs > 0 // a log that was lost is told as such
		n.mu.Unlock()
		sh.Card = CardStatus{Parted: parted || rep.parted(), Branch: parted && open || rep.parted()}
		if forgot && !mended && rep.failure() == nil {
			sh.Card.Forgot, sh.Card.Behind, sh.Card.Nowhere = true, rep.behind(), f.Nowhere
		}
		shards[shard] = sh
	}
}
