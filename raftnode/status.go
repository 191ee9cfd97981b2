package raftnode

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/directory"
	"redhen/raftnode/kv"
	"redhen/raftnode/peer"
)

// serviceStatus is the service by which boxes tell each other how their shards are.
const serviceStatus = "redhen/status/1"

// Status is what one box knows of itself at one moment.
type Status struct {
	Box    ident.BoxID   `cbor:"1,keyasint"`
	Time   int64         `cbor:"2,keyasint"`
	Boxes  []BoxStatus   `cbor:"3,keyasint,omitempty"` // the others, sorted
	Shards []ShardStatus `cbor:"4,keyasint,omitempty"` // sorted; those with a replica or unsettled writes here
	Chunks int           `cbor:"5,keyasint,omitempty"` // number of them here
	Bytes  int64         `cbor:"6,keyasint,omitempty"` // of them
	Care   CareStatus    `cbor:"7,keyasint"`
}

// BoxStatus is how another box is seen from here.
type BoxStatus struct {
	Box   ident.BoxID `cbor:"1,keyasint"`
	Alive bool        `cbor:"2,keyasint,omitempty"`
	Since int64       `cbor:"3,keyasint,omitempty"` // heard without a break since, milliseconds; zero when silent
	Last  int64       `cbor:"4,keyasint,omitempty"` // last heard; zero when not since the start
	RTT   int64       `cbor:"5,keyasint,omitempty"` // round trip of the last beat in microseconds
}

// ShardStatus is how one shard is seen from here.
type ShardStatus struct {
	Shard     ident.ShardID   `cbor:"1,keyasint"`
	Replica   ident.ReplicaID `cbor:"2,keyasint,omitempty"` // here; zero: none
	Leader    ident.BoxID     `cbor:"3,keyasint,omitempty"`
	Leads     bool            `cbor:"4,keyasint,omitempty"`
	Asleep    bool            `cbor:"5,keyasint,omitempty"`
	Term      uint64          `cbor:"6,keyasint,omitempty"`
	Applied   uint64          `cbor:"7,keyasint,omitempty"`
	Apart     bool            `cbor:"8,keyasint,omitempty"`
	Owes      bool            `cbor:"9,keyasint,omitempty"`  // chunks are missing here
	Pending   int             `cbor:"10,keyasint,omitempty"` // writes accepted here that are not settled
	Journaled int             `cbor:"11,keyasint,omitempty"` // of them, those answered as kept here
	Members   []MemberStatus  `cbor:"12,keyasint,omitempty"`
	Failed    string          `cbor:"13,keyasint,omitempty"` // why the replica here stopped
	Trouble   string          `cbor:"14,keyasint,omitempty"` // what goes wrong in its housekeeping
	Mended    int             `cbor:"15,keyasint,omitempty"` // damage made good since the start: chunks and what follows

	// Of Mended: a state file that was fetched again, and a lost log that cost the replica its number.
	Rebuilt    int `cbor:"16,keyasint,omitempty"`
	Renumbered int `cbor:"17,keyasint,omitempty"`

	Salvaged int    `cbor:"18,keyasint,omitempty"` // of Renumbered: nobody else had what the log said, and a part of it may be lost
	Damaged  string `cbor:"19,keyasint,omitempty"` // a journal that was damaged, and is kept under this name

	// Known at the box itself alone.
	Recopied bool `cbor:"-"` // a copy of the journal was damaged, and the other one had everything

	Card CardStatus `cbor:"30,keyasint,omitzero"` // sent from level 2 on
}

// MemberStatus is one replica of a shard. What it has is known at the leader only.
type MemberStatus struct {
	Replica ident.ReplicaID `cbor:"1,keyasint"`
	Box     ident.BoxID     `cbor:"2,keyasint"`
	Voter   bool            `cbor:"3,keyasint,omitempty"`
	Alive   bool            `cbor:"4,keyasint,omitempty"`
	Behind  uint64          `cbor:"5,keyasint,omitempty"` // entries
	Owes    bool            `cbor:"6,keyasint,omitempty"`
	Known   bool            `cbor:"7,keyasint,omitempty"` // Behind and Owes are known here, and its state was compared
}

// Complete reports whether the member has every entry and every chunk.
func (m MemberStatus) Complete() bool { return m.Known && m.Behind == 0 && !m.Owes }

// Status returns what this box knows of itself.
func (n *Node) Status(ctx context.Context) (Status, error) {
	shards := map[ident.ShardID]ShardStatus{}
	st, err := ask(ctx, n.mail, func() (Status, error) { return n.status(shards), nil })
	if err != nil {
		return Status{}, err
	}
	st.Chunks, st.Bytes = n.usage(ctx)
	st.Care = n.care.status()
	n.addSpaces(shards)
	n.addCards(shards)
	for _, id := range slices.Sorted(maps.Keys(shards)) {
		st.Shards = append(st.Shards, shards[id])
	}
	return st, nil
}

// status returns what the loop knows of boxes, and fills in what it knows of shards.
func (n *Node) status(shards map[ident.ShardID]ShardStatus) Status {
	st := Status{Box: n.cfg.Box, Time: n.now().UnixMilli()}
	for _, box := range n.peers.Others() {
		st.Boxes = append(st.Boxes, n.beats.status(box))
	}
	for shard, g := range n.groups {
		shards[shard] = g.status()
	}
	return st
}

// addSpaces adds what the loop does not know, and must not wait for: a Space may be
// locked while its journal is opened.
func (n *Node) addSpaces(shards map[ident.ShardID]ShardStatus) {
	n.mu.Lock()
	for shard, rep := range n.replicas {
		if _, ok := shards[shard]; !ok { // being healed
			shards[shard] = ShardStatus{Shard: shard, Replica: rep.ID, Owes: true, Failed: fmt.Sprint(rep.failure())}
		}
	}
	spaces := maps.Clone(n.spaces)
	troubles := maps.Clone(n.troubles)
	mended := maps.Clone(n.mends)
	damaged := slices.Clone(n.damaged)
	n.mu.Unlock()
	for id, s := range spaces {
		out := s.out.Status()
		if sh, ok := shards[id]; ok || out.Waiting > 0 {
			sh.Shard, sh.Pending, sh.Journaled, sh.Recopied = id, out.Waiting, out.Journaled, out.Recopied
			shards[id] = sh
		}
	}
	for id, m := range mended {
		if sh, ok := shards[id]; ok {
			sh.Mended, sh.Rebuilt, sh.Renumbered, sh.Salvaged = m.chunks+m.states+m.logs, m.states, m.logs, m.salvaged
			shards[id] = sh
		}
	}
	for id, err := range troubles {
		sh := shards[id]
		sh.Shard, sh.Trouble = id, err.Error()
		shards[id] = sh
	}
	for _, d := range damaged {
		sh := shards[d.Space]
		sh.Shard, sh.Damaged = d.Space, d.File
		shards[d.Space] = sh
	}
}

func (b *beats) status(box ident.BoxID) BoxStatus {
	st := BoxStatus{Box: box, Alive: b.alive(box)}
	if p := b.peers[box]; p != nil {
		if !p.heard.IsZero() {
			st.Last = p.heard.UnixMilli()
		}
		if st.Alive {
			st.Since, st.RTT = p.since.UnixMilli(), p.rtt.Microseconds()
		}
	}
	return st
}

func (g *group) status() ShardStatus {
	st := ShardStatus{
		Shard: g.shard, Replica: g.id, Leader: g.leaderBox(), Leads: g.leads(), Asleep: g.asleep, Term: g.term,
		Applied: g.rep.Applied(), Apart: g.rep.apart(),
		Owes: g.n.owesChunks(g.n.cfg.Box, g.shard),
	}
	if err := g.rep.failure(); err != nil {
		st.Failed = err.Error()
	}
	progress := g.rn.Status().Progress
	last, _ := g.rep.Log.LastIndex()
	for _, id := range slices.Sorted(maps.Keys(g.mem.Boxes)) {
		box := g.mem.Boxes[id]
		m := MemberStatus{Replica: id, Box: box, Voter: g.mem.IsVoter(id), Alive: g.n.beats.alive(box)}
		if pr, ok := progress[uint64(id)]; ok && st.Leads {
			m.Known, m.Owes = g.compared(id), g.n.owesChunks(box, g.shard)
			m.Behind = last - min(last, pr.Match)
		}
		st.Members = append(st.Members, m)
	}
	return st
}

// CircleStatus asks every box that is in reach for its status; the first is this
// box's own. Boxes that do not answer in time are missing.
func (n *Node) CircleStatus(ctx context.Context) ([]Status, error) {
	own, err := n.Status(ctx)
	if err != nil {
		return nil, err
	}
	ctx, end := context.WithTimeout(ctx, statusFor)
	defer end()
	list := []Status{own}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, b := range own.Boxes {
		if !b.Alive {
			continue
		}
		wg.Go(func() {
			var st Status
			if n.line.Call(ctx, b.Box, serviceStatus, struct{}{}, &st) == nil && st.Box == b.Box {
				mu.Lock()
				defer mu.Unlock()
				list = append(list, st)
			}
		})
	}
	wg.Wait()
	slices.SortFunc(list[1:], func(a, b Status) int { return cmp.Compare(a.Box, b.Box) })
	return list, nil
}

const statusFor = 2 * time.Second

func (n *Node) serveStatus(ctx context.Context, _ ident.BoxID, _ struct{}) (Status, error) {
	return n.Status(ctx)
}

// mends counts the damage to one replica that was made good.
type mends struct{ chunks, states, logs, salvaged, partings int }

// mended notes damage that was made good from another house.
func (n *Node) mended(shard ident.ShardID, more mends) {
	n.mu.Lock()
	defer n.mu.Unlock()
	m := n.mends[shard]
	n.mends[shard] = mends{m.chunks + more.chunks, m.states + more.states, m.logs + more.logs, m.salvaged + more.salvaged, m.partings + more.partings}
}

// houseName is the name of this box's house, for the names of files kept beside others.
func (n *Node) houseName() (name string) {
	_ = n.Directory(func(v directory.View) error { // without a circle there is none
		r := v.Roster()
		if r == nil {
			return nil
		}
		b, _ := r.Box(n.cfg.Box)
		for _, h := range r.Houses() {
			if h.ID == b.House {
				name = h.Name
			}
		}
		return nil
	})
	return name
}

// serve registers what this box answers.
func (n *Node) serve() {
	n.cfg.Net.Receive(n.receive)
	peer.Serve(n.line, serviceSettle, n.serveSettle)
	peer.Serve(n.line, serviceRead, n.serveRead)
	peer.Serve(n.line, serviceState, n.serveState)
	peer.Serve(n.line, serviceStatus, n.serveStatus)
	peer.Serve(n.line, serviceVouch, n.serveVouch)
	peer.ServeList(n.line, serviceRelied, n.serveRelied)
	peer.ServeList(n.line, serviceFree, n.serveFree)
	peer.ServeList(n.line, serviceRoom, n.serveRoom)
	peer.ServeList(n.line, serviceWeigh, n.serveWeigh)
}

// StateHash returns the hash of a shard's state here, and the index of the last
// entry in it: replicas that have applied the same entries have the same hash.
func (n *Node) StateHash(shard ident.ShardID) (index uint64, hash [32]byte, err error) {
	rep := n.replica(shard)
	if rep == nil {
		return 0, hash, ErrNoSpace
	}
	err = rep.State.ViewAt(func(r kv.Reader, applied uint64) error {
		index, hash = applied, kv.Hash(r)
		return nil
	})
	return index, hash, err
}
