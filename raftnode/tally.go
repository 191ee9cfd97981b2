package raftnode

import (
	"cmp"
	"context"
	"maps"
	"math/bits"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/catalog"
	"redhen/raftnode/kv"
)

// tallies is what boxes tell each other of their replicas, beside the beats of a circle
// of level 2: how large each is, and how far its log has come. A row is sent until its
// arrival is confirmed, and then not before it changes or one of the two boxes restarts.
type tallies struct {
	boot    uint64
	atStart map[ident.ShardID]count // where the logs ended; set by Open

	mu      sync.Mutex // guards what follows
	on      bool       // the circle is of level 2
	seq     uint64     // grows with every change of own
	own     map[ident.ShardID]ownRow
	peers   map[ident.BoxID]*tallyPeer
	counts  map[ident.BoxID]map[ident.ShardID]count // the highest that each other box has told
	unsaved bool                                    // counts has changed
	awaited map[ident.BoxID]int                     // for so many more of its beats a box may take to tell what it remembers
	behind  map[replicaName]Forgotten
}

// ownRow is a row, and the seq at which it became so.
type ownRow struct {
	tallyRow
	seq uint64
}

// tallyPeer is how it stands with one other box.
type tallyPeer struct {
	boot    uint64
	got     uint64  // it has our rows up to this seq
	heard   uint64  // we have its rows up to this one
	confirm bool    // and have to say so
	earlier []count // what it told before this start of its own
	bytes   map[ident.ShardID]int64
}

func newTallies(boot uint64) *tallies {
	return &tallies{
		boot: boot, seq: 1, atStart: map[ident.ShardID]count{}, own: map[ident.ShardID]ownRow{}, awaited: map[ident.BoxID]int{},
		peers: map[ident.BoxID]*tallyPeer{}, counts: map[ident.BoxID]map[ident.ShardID]count{}, behind: map[replicaName]Forgotten{},
	}
}

// Sizes returns the bytes of each space that a box holds, this box too, as it told last: files,
// older versions and what was removed, rounded up by at most 1 MiB or a sixteenth. A box
// that was not heard since the start is missing, and all are below level 2.
func (n *Node) Sizes() map[ident.BoxID]map[ident.ShardID]int64 {
	t, others := n.tallies, n.others()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.on {
		return nil
	}
	sizes := map[ident.BoxID]map[ident.ShardID]int64{n.cfg.Box: {}}
	for _, row := range t.own {
		row.sizeInto(sizes[n.cfg.Box])
	}
	for _, box := range others {
		if p := t.peers[box]; p != nil && p.bytes != nil {
			sizes[box] = maps.Clone(p.bytes)
		}
	}
	return sizes
}

func (r tallyRow) sizeInto(sizes map[ident.ShardID]int64) {
	if r.Count.Replica == 0 || r.Count.Shard == ident.CircleShard {
		delete(sizes, r.Count.Shard)
	} else {
		sizes[r.Count.Shard] = max(r.Bytes, 0)
	}
}

// roundSize keeps a plan from seeing another size with every write.
func roundSize(n int64) int64 {
	step := int64(1) << max(20, bits.Len64(uint64(n))-5)
	return (n + step - 1) &^ (step - 1)
}

// keepTallies does what the loop must not wait for: it reads the states, and saves the counts.
func (n *Node) keepTallies(ctx context.Context) {
	look, save := time.NewTicker(beatEvery), time.NewTicker(countsEvery)
	defer look.Stop()
	defer save.Stop()
	defer n.saveCounts()
	for {
		n.measure()
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		case <-save.C:
			n.saveCounts()
		}
	}
}

// measure brings this box's own rows up to date. It alone changes them.
func (n *Node) measure() {
	t, on := n.tallies, n.Level() >= 2
	var changed []tallyRow
	if on {
		changed = n.changedRows(t.own)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.on = on
	for _, row := range changed {
		t.seq++
		t.own[row.Count.Shard] = ownRow{row, t.seq}
	}
}

func (n *Node) changedRows(since map[ident.ShardID]ownRow) (rows []tallyRow) {
	replicas := n.held()
	for shard, rep := range replicas {
		if c, ok := rep.count(); ok && c != since[shard].Count {
			if size, err := rep.size(); err == nil { // else it is being mended, or given up
				rows = append(rows, tallyRow{c, roundSize(size)})
			}
		}
	}
	for shard, row := range since {
		if replicas[shard] == nil && row.Count.Replica != 0 {
			rows = append(rows, tallyRow{Count: count{Shard: shard}})
		}
	}
	return rows
}

func (r *replica) size() (size int64, err error) {
	if r.Shard == ident.CircleShard {
		return 0, nil
	}
	err = r.State.View(func(rd kv.Reader) error {
		stats := catalog.View{Reader: rd}.Stats()
		size = stats.Bytes + stats.Kept
		return nil
	})
	return size, err
}

// tell returns what goes with the next beat to a box, nil when nothing does.
func (t *tallies) tell(to ident.BoxID) *tally {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[to]
	if !t.on || p == nil || p.got == t.seq && !p.confirm {
		return nil
	}
	out := &tally{For: p.boot, Got: p.heard}
	p.confirm = false
	if p.got == t.seq {
		return out
	}
	out.Seq, out.All = t.seq, p.got == 0
	if out.All {
		out.Yours = p.earlier
	}
	for _, row := range t.own {
		if row.seq > p.got {
			out.Rows = append(out.Rows, row.tallyRow)
		}
	}
	slices.SortFunc(out.Rows, func(a, b tallyRow) int { return cmp.Compare(a.Count.Shard, b.Count.Shard) })
	return out
}

// hear takes a beat, at any level: a disk may also have forgotten that the circle has risen.
// It reports whether there is news of this box's own counts.
func (t *tallies) hear(from ident.BoxID, b beat) (news bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, in := t.peer(from, b.Boot), b.Tally
	if in == nil || in.For != t.boot {
		left := t.awaited[from]
		if left > 0 && b.Echo != 0 { // it hears this box
			t.awaited[from]--
		}
		return left > 0 && t.awaited[from] == 0
	}
	p.got = max(p.got, min(in.Got, t.seq))
	p.confirm = p.confirm || in.Seq != 0
	news = t.compare(from, in.Yours) || t.awaited[from] > 0
	delete(t.awaited, from)
	if in.Seq > p.heard {
		t.takeRows(from, p, in)
	}
	return news
}

// running reports whether the circle is of level 2, or was a beat ago.
func (t *tallies) running() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.on
}

func (t *tallies) takeRows(from ident.BoxID, p *tallyPeer, in *tally) {
	p.heard = in.Seq
	if in.All || p.bytes == nil {
		p.bytes = map[ident.ShardID]int64{}
	}
	for _, row := range in.Rows {
		if t.keep(from, p.boot, row.Count) {
			row.sizeInto(p.bytes)
		}
	}
}

// peer begins anew with a box that has restarted; its sizes hold until it tells others.
func (t *tallies) peer(box ident.BoxID, boot uint64) *tallyPeer {
	old := t.peers[box]
	if old != nil && old.boot == boot {
		return old
	}
	p := &tallyPeer{boot: boot, earlier: t.toldBefore(box, boot)}
	if old != nil {
		p.bytes = old.bytes
	}
	t.peers[box] = p
	return p
}
