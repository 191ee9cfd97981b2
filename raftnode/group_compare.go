package raftnode

import (
	"context"
	"errors"
	"hash/crc32"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
)

// Raft takes it for granted that what was committed once is in the log of every later leader. A disk that
// forgets breaks that, and raft does not look. So replicas compare: entries when they come, a snapshot
// before it takes the place of a state, and the sums of their states. Who differs from the leader parts (eras_part.go).

// agrees reports whether raft may hear a message, which is held against what is here.
func (g *group) agrees(from ident.BoxID, m *pb.Message) bool {
	st := g.rn.BasicStatus()
	// mutant: believe whoever has committed more
	if m.GetTerm() < st.GetTerm() || g.intake == installing {
		return true // raft does not believe it; a snapshot was compared
	}
	switch m.GetType() {
	case pb.MsgAppResp:
		return g.mayHave(m)
	case pb.MsgApp, pb.MsgSnap:
		index, twin := g.firstDifference(m)
		if twin || index != 0 && index <= g.rep.Applied() {
			g.on.parted(g, from, m.GetTerm(), m.GetCommit())
			return false
		}
		return index == 0 || index > st.GetCommit() // else it comes again, when that is applied
	}
	return true
}

// mayHave refuses the word of a replica that it has more of the log than its leader. The first entry of
// the next leader shows who differs.
func (g *group) mayHave(m *pb.Message) bool {
	if !g.leads() || m.GetTerm() != g.term || m.GetReject() || m.GetIndex() <= g.tail {
		return true
	}
	if g.tallies.On() { // a box of level 1 would say so to every leader
		g.loop.leapTerm(g.rep, vouchCall{Replica: ident.ReplicaID(m.GetFrom())})
	}
	return false
}

// firstDifference returns the first index at which a leader's message names another entry than is here, zero
// when there is none. A twin has the same term: two have led it.
func (g *group) firstDifference(m *pb.Message) (index uint64, twin bool) {
	before := entry.Position{Term: m.GetLogTerm(), Index: m.GetIndex()}
	if m.GetType() == pb.MsgSnap {
		meta := m.GetSnapshot().GetMetadata()
		before = entry.Position{Term: meta.GetTerm(), Index: meta.GetIndex()}
	}
	if g.rep.contradicts(before) {
		return before.Index, false
	}
	var last witness
	if len(m.GetContext()) > 0 && wire.Unmarshal(m.GetContext(), &last) == nil && g.rep.hasTwinOf(last) {
		return last.At.Index, true
	}
	for _, e := range m.GetEntries() {
		if g.rep.contradicts(entry.Position{Term: e.GetTerm(), Index: e.GetIndex()}) {
			return e.GetIndex(), false
		}
		if g.rep.hasTwinOf(witnessOf(e)) {
			return e.GetIndex(), true
		}
	}
	return 0, false
}

// contradicts reports whether the entry here at that index is known to be of another term.
func (r *replica) contradicts(p entry.Position) bool {
	index, term := r.State.Applied()
	if p.Index <= index && p.Term > term || p.Index == index && p.Term != term {
		return true
	}
	logged, err := r.Log.Term(p.Index)
	return err == nil && logged != p.Term && r.LogGoesOn()
}

// witness names an entry by its bytes. Raft's term and index do not do: both sides count their terms up from the same.
type witness struct {
	At  entry.Position `cbor:"1,keyasint"`
	Sum uint32         `cbor:"2,keyasint"` // CRC-32; zero for a leader's first entry, which is empty
}

func witnessOf(e *pb.Entry) witness {
	return witness{entry.Position{Term: e.GetTerm(), Index: e.GetIndex()}, crc32.ChecksumIEEE(e.GetData())}
}

// witnessAt returns the witness of an entry, if the log has it on disk.
func (r *replica) witnessAt(index uint64) (witness, bool) {
	if _, err := r.Log.Term(index); err != nil {
		return witness{}, false
	}
	here, err := r.Log.Entries(index, index+1, entry.Max)
	if err != nil || len(here) != 1 {
		return witness{}, false
	}
	return witnessOf(here[0]), true
}

func (r *replica) hasTwinOf(w witness) bool {
	here, ok := r.witnessAt(w.At.Index)
	return ok && here.At == w.At && here != w
}

// addWitness names the last entry that is not empty before those of a message, for a replica that was not compared yet.
func (g *group) addWitness(m *pb.Message) {
	if m.GetType() != pb.MsgApp || g.compared(ident.ReplicaID(m.GetTo())) {
		return
	}
	for back := range min(m.GetIndex(), matchSlack) {
		if w, _ := g.rep.witnessAt(m.GetIndex() - back); w.Sum != 0 {
			m.Context = wire.MustMarshal(w)
			return
		}
	}
}

// errParted says that a state of another box lacks something that was decided here.
var errParted = errors.New("the states have parted")

// followedBy returns errParted unless the state in a file has all that this one has.
func (r *replica) followedBy(path string) error {
	// mutant: take a snapshot unseen
	if r.Applied() <= 1 {
		return nil
	}
	theirs, err := kv.Open(path)
	if err != nil {
		return err
	}
	defer theirs.Close()
	return r.State.View(func(m kv.Reader) error {
		return theirs.View(func(t kv.Reader) error {
			if !r.machine.View(t).Follows(r.machine.View(m)) || !(catalog.View{Reader: t}).Follows(catalog.View{Reader: m}) {
				return errParted
			}
			return nil
		})
	})
}

// likeness is what a leader found when it last compared the state of a replica with its own.
type likeness struct {
	told stateSum
	same bool
}

// sumAt returns the sum of the state here after an entry, zero when it is not known.
func (g *group) sumAt(index uint64) stateSum {
	if sum, ok := g.rep.State.SumAt(index); ok && index > 0 && g.rep.failure() == nil {
		return stateSum{index, sum}
	}
	return stateSum{}
}

// hearSum compares what a replica has told, if that can be done.
func (g *group) hearSum(id ident.ReplicaID, told stateSum) {
	if own := g.sumAt(told.Index); own.Index != 0 {
		g.like[id] = likeness{told, own == told}
	}
}

// compared reports whether the state of a replica was found to be this leader's. Below level 2 nobody can tell.
func (g *group) compared(id ident.ReplicaID) bool {
	// mutant: complete without comparing
	return id == g.id || g.like[id].same || !g.tallies.On()
}

// toCompare reports whether the state here has changed since that of a replica was found to be the same.
func (g *group) toCompare(id ident.ReplicaID) bool {
	l := g.like[id]
	return g.tallies.On() && (!l.same || l.told.Index != g.rep.Applied())
}

// verdict returns the sum that a replica should have told, zero when it did. Where most voters
// told what it did, it is this state that is wrong, and they are to lead.
func (g *group) verdict(id ident.ReplicaID) stateSum {
	l := g.like[id]
	if l.same || l.told.Index == 0 {
		return stateSum{}
	}
	alike := slices.DeleteFunc(g.mem.Voters(), func(o ident.ReplicaID) bool { return g.like[o] != l })
	if g.mem.Majority(alike) && g.passOn(alike) {
		return stateSum{}
	}
	return g.sumAt(l.told.Index)
}

// hearVerdict takes it from a box.
func (g *group) hearVerdict(from ident.BoxID, v stateSum) {
	if own := g.sumAt(v.Index); own.Index != 0 && own != v && from == g.leaderBox() {
		g.on.parted(g, from, g.term, v.Index)
	}
}

// offerDropped offers the writes again that raft is about to take out of the log here. It believes that
// nobody was answered; but their leader may have been, by this box, and have forgotten. They count once.
func (g *group) offerDropped(m *pb.Message) {
	from := g.rep.Applied() + 1
	if entries := m.GetEntries(); m.GetSnapshot().GetMetadata().GetIndex() == 0 {
		if len(entries) == 0 {
			return
		}
		from = entries[0].GetIndex()
	}
	var ws []catalog.Write
	_ = g.rep.Entries(from, func(e *pb.Entry) error { // what cannot be read, its author may have
		if w, ok := entry.WriteOf(e); ok && w.Op.Kind != catalog.Tidy {
			ws = append(ws, w)
		}
		return nil
	})
	// mutant: drop what raft takes back
	if len(ws) > 0 {
		g.spawn(func(context.Context) { g.on.dropped(g.shard, ws) })
	}
}
