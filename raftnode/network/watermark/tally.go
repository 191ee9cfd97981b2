// Package watermark is what boxes tell each other of their replicas, beside the beats of a circle of level 2: how large each
// is, how much room the box has, and its count, the last committed entry that it has on disk. Friends remember the counts and tell them
// back after a restart: so a box learns that its card has forgotten something.
//
// A row is sent until its arrival is confirmed, and then not before it changes or one of the two boxes restarts.
package watermark

import (
	"cmp"
	"slices"
	"sync"

	"redhen/provision/ident"
)

// Book is what one box has told and heard. Its methods are safe for concurrent use.
type Book struct {
	boot    uint64
	atStart map[ident.ShardID]Count // where the logs ended; set by Begin
	changed func()

	mu      sync.Mutex // guards what follows
	on      bool       // the circle is of level 2
	seq     uint64     // grows with every change of own
	own     map[ident.ShardID]ownRow
	shared  map[ident.ShardID]int64
	room    Room
	roomSeq uint64               // at which room became so
	rooms   map[ident.BoxID]Room // of the others
	peers   map[ident.BoxID]*friend
	counts  map[ident.BoxID]map[ident.ShardID]Count // the highest that each other box has told
	unsaved bool                                    // counts has changed
	awaited map[ident.BoxID]int                     // for so many more of its beats a box may take to tell what it remembers
	behind  map[replicaName]Forgotten
}

// ownRow is a row, and the seq at which it became so.
type ownRow struct {
	Row
	seq uint64
}

// friend is how it stands with one other box.
type friend struct {
	boot    uint64
	got     uint64  // it has our rows up to this seq
	heard   uint64  // we have its rows up to this one
	confirm bool    // and have to say so
	earlier []Count // what it told before this start of its own
	rows    map[ident.ShardID]Row
}

// New returns an empty Book; boot is drawn at every start.
func New(boot uint64) *Book {
	return &Book{
		boot: boot, seq: 1, atStart: map[ident.ShardID]Count{}, own: map[ident.ShardID]ownRow{}, awaited: map[ident.BoxID]int{},
		peers: map[ident.BoxID]*friend{}, counts: map[ident.BoxID]map[ident.ShardID]Count{}, behind: map[replicaName]Forgotten{},
		shared: map[ident.ShardID]int64{}, rooms: map[ident.BoxID]Room{}, changed: func() {},
	}
}

// OnChange has fn called when On, Sizes, Rooms or Forgotten may say something new. It comes before all else; fn may not call the Book.
func (t *Book) OnChange(fn func()) { t.changed = fn }

// countsWithin is in beats; a box that has told no counts by then has not heard of level 2.
const countsWithin = 3

// Begin notes where the logs end at a start, and at level 2 which friends are to tell what they remember. It comes before any beat.
func (t *Book) Begin(found []Count, on bool, friends []ident.BoxID) {
	for _, c := range found {
		t.atStart[c.Shard] = c
	}
	if t.on = on; on {
		for _, box := range friends {
			t.awaited[box] = countsWithin
		}
	}
}

// Own returns the counts of this box as they were noted last.
func (t *Book) Own() map[ident.ShardID]Count {
	t.mu.Lock()
	defer t.mu.Unlock()
	counts := make(map[ident.ShardID]Count, len(t.own))
	for shard, row := range t.own {
		counts[shard] = row.Count
	}
	return counts
}

// Note takes the rows of this box that have changed, and whether the circle is of level 2.
func (t *Book) Note(changed []Row, on bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if on != t.on || len(changed) > 0 {
		t.changed()
	}
	t.on = on
	for _, row := range changed {
		t.seq++
		t.own[row.Count.Shard] = ownRow{Row{row.Count, row.Bytes, t.shared[row.Count.Shard]}, t.seq}
	}
}

// On reports whether the circle is of level 2, or was a beat ago.
func (t *Book) On() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.on
}

// Tell returns what goes with the next beat to a box, nil when nothing does.
func (t *Book) Tell(to ident.BoxID) *News {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peers[to]
	if !t.on || p == nil || p.got == t.seq && !p.confirm {
		return nil
	}
	out := &News{For: p.boot, Got: p.heard}
	p.confirm = false
	if p.got == t.seq {
		return out
	}
	out.Seq, out.All = t.seq, p.got == 0
	if out.All {
		out.Yours = p.earlier
	}
	if t.roomSeq > p.got {
		out.Room = new(t.room)
	}
	for _, row := range t.own {
		if row.seq > p.got {
			out.Rows = append(out.Rows, row.Row)
		}
	}
	slices.SortFunc(out.Rows, func(a, b Row) int { return cmp.Compare(a.Count.Shard, b.Count.Shard) })
	return out
}

// Hear takes a beat, and its news or nil, at any level: a disk may also have forgotten that the circle has risen.
// It reports whether there is news of this box's own counts.
func (t *Book) Hear(from ident.BoxID, boot uint64, hearsUs bool, in *News) (news bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.peer(from, boot)
	if in == nil || in.For != t.boot {
		left := t.awaited[from]
		if left > 0 && hearsUs {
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

func (t *Book) takeRows(from ident.BoxID, p *friend, in *News) {
	t.changed()
	p.heard = in.Seq
	if in.All || p.rows == nil {
		p.rows = map[ident.ShardID]Row{}
	}
	if in.Room != nil {
		t.rooms[from] = *in.Room
	}
	for _, row := range in.Rows {
		if t.keep(from, p.boot, row.Count) {
			row.into(p.rows)
		}
	}
}

// peer begins anew with a box that has restarted; its sizes hold until it tells others.
func (t *Book) peer(box ident.BoxID, boot uint64) *friend {
	old := t.peers[box]
	if old != nil && old.boot == boot {
		return old
	}
	p := &friend{boot: boot, earlier: t.toldBefore(box, boot)}
	if old != nil {
		p.rows = old.rows
	}
	t.peers[box] = p
	return p
}
