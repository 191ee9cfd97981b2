package raftnode

import (
	"cmp"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/entry"
	"redhen/raftnode/tally"
)

// Forgot returns what the disk of this box has forgotten, by shard, as far as the other boxes
// have told since the start. A replica stays in the list when it has caught up, and leaves it
// when it gets another number, to which nothing was promised.
func (n *Node) Forgot() (list []tally.Forgotten) {
	for shard, rep := range n.held() {
		if f, ok := n.tallies.Forgotten(shard, rep.ID); ok {
			list = append(list, f)
		}
	}
	slices.SortFunc(list, func(a, b tally.Forgotten) int { return cmp.Compare(a.Shard, b.Shard) })
	return list
}

// count returns the last entry applied, if the log has it on disk.
// Invariant: it is committed, so this replica's log never again ends before it. The end of
// the log would not do: a leader may take that back.
func (r *replica) count() (tally.Count, bool) {
	index, term := r.State.Applied()
	logged, err := r.Log.Term(index)
	c := tally.Count{Shard: r.Shard, Replica: r.ID, At: entry.Position{Term: term, Index: index}}
	return c, err == nil && logged == term && index > 0 && r.failure() == nil
}

// openCounts notes where the logs end, and reads what is remembered of the others.
func (n *Node) openCounts() {
	var found []tally.Count
	for shard, rep := range n.held() {
		found = append(found, tally.Count{Shard: shard, Replica: rep.ID, At: rep.LogEnd()})
	}
	n.tallies.Begin(found, n.Level() >= 2, n.everybody())
	n.tallies.Load(n.folder.Path(statedir.Counts))
}

func (n *Node) saveCounts() {
	if err := n.tallies.Save(n.folder.Path(statedir.Counts), n.peers.Others()); err != nil {
		n.log.Warn("save counts", "err", err) // tried again when one changes
	}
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
	if !n.tallies.On() {
		return
	}
	for shard, rep := range n.held() {
		sh, ok := shards[shard]
		if !ok {
			continue
		}
		f, forgot := n.tallies.Forgotten(shard, rep.ID)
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
