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
// before it takes the place of a state, and the sums of their states. Who differs from the leader parts (eras_diverged.go).

// isConsistent reports whether raft may hear a message, which is held against what is here.
func (g *raftGroup) isConsistent(from ident.BoxID, m *pb.Message) bool {
	st := g.rawNode.BasicStatus()
	// mutant: believe whoever has committed more
	if m.GetTerm() < st.GetTerm() || g.snapshotPhase == snapshotInstalling {
		return true // raft does not believe it; a snapshot was compared
	}
	switch m.GetType() {
	case pb.MsgAppResp:
		return g.checkAppendResponse(m)
	case pb.MsgApp, pb.MsgSnap:
		index, sameTerm := g.firstDifference(m)
		if sameTerm || index != 0 && index <= g.rep.AppliedIndex() {
			g.hooks.onDiverged(g, from, m.GetTerm(), m.GetCommit())
			return false
		}
		return index == 0 || index > st.GetCommit() // else it comes again, when that is applied
	}
	return true
}

// checkAppendResponse refuses the word of a replica that it has more of the log than its leader. The first entry of
// the next leader shows who differs.
func (g *raftGroup) checkAppendResponse(m *pb.Message) bool {
	if !g.isLeader() || m.GetTerm() != g.term || m.GetReject() || m.GetIndex() <= g.lastIndex {
		return true
	}
	if g.watermarks.IsEnabled() { // a box of level 1 would say so to every leader
		g.loop.jumpToDistantTerm(g.rep, vouchRequest{Replica: ident.ReplicaID(m.GetFrom())})
	}
	return false
}

// firstDifference returns the first index at which a leader's message names another entry than is here, zero
// when there is none. A twin has the same term: two have led it.
func (g *raftGroup) firstDifference(m *pb.Message) (index uint64, sameTerm bool) {
	before := entry.Position{Term: m.GetLogTerm(), Index: m.GetIndex()}
	if m.GetType() == pb.MsgSnap {
		meta := m.GetSnapshot().GetMetadata()
		before = entry.Position{Term: meta.GetTerm(), Index: meta.GetIndex()}
	}
	if g.rep.hasConflictingTerm(before) {
		return before.Index, false
	}
	var last entryFingerprint
	if len(m.GetContext()) > 0 && wire.Unmarshal(m.GetContext(), &last) == nil && g.rep.hasConflictingData(last) {
		return last.Position.Index, true
	}
	for _, e := range m.GetEntries() {
		if g.rep.hasConflictingTerm(entry.Position{Term: e.GetTerm(), Index: e.GetIndex()}) {
			return e.GetIndex(), false
		}
		if g.rep.hasConflictingData(fingerprintOf(e)) {
			return e.GetIndex(), true
		}
	}
	return 0, false
}

// hasConflictingTerm reports whether the entry here at that index is known to be of another term.
func (r *replica) hasConflictingTerm(p entry.Position) bool {
	index, term := r.State.Applied()
	if p.Index <= index && p.Term > term || p.Index == index && p.Term != term {
		return true
	}
	logged, err := r.Log.Term(p.Index)
	return err == nil && logged != p.Term && r.LogContinuesState()
}

// entryFingerprint names an entry by its bytes. Raft's term and index do not do: both sides count their terms up from the same.
type entryFingerprint struct {
	Position entry.Position `cbor:"1,keyasint"`
	Checksum uint32         `cbor:"2,keyasint"` // CRC-32; zero for a leader's first entry, which is empty
}

func fingerprintOf(e *pb.Entry) entryFingerprint {
	return entryFingerprint{entry.Position{Term: e.GetTerm(), Index: e.GetIndex()}, crc32.ChecksumIEEE(e.GetData())}
}

// fingerprintAt returns the witness of an entry, if the log has it on disk.
func (r *replica) fingerprintAt(index uint64) (entryFingerprint, bool) {
	if _, err := r.Log.Term(index); err != nil {
		return entryFingerprint{}, false
	}
	local, err := r.Log.Entries(index, index+1, entry.MaxSize)
	if err != nil || len(local) != 1 {
		return entryFingerprint{}, false
	}
	return fingerprintOf(local[0]), true
}

func (r *replica) hasConflictingData(w entryFingerprint) bool {
	local, ok := r.fingerprintAt(w.Position.Index)
	return ok && local.Position == w.Position && local != w
}

// attachFingerprint names the last entry that is not empty before those of a message, for a replica that was not compared yet.
func (g *raftGroup) attachFingerprint(m *pb.Message) {
	if m.GetType() != pb.MsgApp || g.isStateVerified(ident.ReplicaID(m.GetTo())) {
		return
	}
	for back := range min(m.GetIndex(), maxLagEntries) {
		if w, _ := g.rep.fingerprintAt(m.GetIndex() - back); w.Checksum != 0 {
			m.Context = wire.MustMarshal(w)
			return
		}
	}
}

// errDiverged says that a state of another box lacks something that was decided here.
var errDiverged = errors.New("the states have parted")

// checkContainedIn returns errDiverged unless the state in a file has all that this one has.
func (r *replica) checkContainedIn(path string) error {
	// mutant: take a snapshot unseen
	if r.AppliedIndex() <= 1 {
		return nil
	}
	theirs, err := kv.Open(path)
	if err != nil {
		return err
	}
	defer theirs.Close()
	return r.State.View(func(m kv.Reader) error {
		return theirs.View(func(t kv.Reader) error {
			if !r.circleFSM.View(t).IsSuccessorOf(r.circleFSM.View(m)) || !(catalog.View{Reader: t}).IsSuccessorOf(catalog.View{Reader: m}) {
				return errDiverged
			}
			return nil
		})
	})
}

// stateComparison is what a leader found when it last compared the state of a replica with its own.
type stateComparison struct {
	reported stateChecksum
	equal    bool
}

// checksumAt returns the sum of the state here after an entry, zero when it is not known.
func (g *raftGroup) checksumAt(index uint64) stateChecksum {
	if sum, ok := g.rep.State.ChecksumSumAt(index); ok && index > 0 && g.rep.failure() == nil {
		return stateChecksum{index, sum}
	}
	return stateChecksum{}
}

// compareChecksum compares what a replica has told, if that can be done.
func (g *raftGroup) compareChecksum(id ident.ReplicaID, reported stateChecksum) {
	if own := g.checksumAt(reported.Index); own.Index != 0 {
		g.comparisons[id] = stateComparison{reported, own == reported}
	}
}

// isStateVerified reports whether the state of a replica was found to be this leader's. Below level 2 nobody can tell.
func (g *raftGroup) isStateVerified(id ident.ReplicaID) bool {
	// mutant: complete without comparing
	return id == g.id || g.comparisons[id].equal || !g.watermarks.IsEnabled()
}

// needsComparison reports whether the state here has changed since that of a replica was found to be the same.
func (g *raftGroup) needsComparison(id ident.ReplicaID) bool {
	l := g.comparisons[id]
	return g.watermarks.IsEnabled() && (!l.equal || l.reported.Index != g.rep.AppliedIndex())
}

// expectedChecksum returns the sum that a replica should have told, zero when it did. Where most voters
// told what it did, it is this state that is wrong, and they are to lead.
func (g *raftGroup) expectedChecksum(id ident.ReplicaID) stateChecksum {
	l := g.comparisons[id]
	if l.equal || l.reported.Index == 0 {
		return stateChecksum{}
	}
	alike := slices.DeleteFunc(g.membership.Voters(), func(o ident.ReplicaID) bool { return g.comparisons[o] != l })
	if g.membership.IsMajority(alike) && g.transferLeadership(alike) {
		return stateChecksum{}
	}
	return g.checksumAt(l.reported.Index)
}

// handleExpectedChecksum takes it from a box.
func (g *raftGroup) handleExpectedChecksum(from ident.BoxID, v stateChecksum) {
	if own := g.checksumAt(v.Index); own.Index != 0 && own != v && from == g.leaderBox() {
		g.hooks.onDiverged(g, from, g.term, v.Index)
	}
}

// reproposeDroppedWrites offers the writes again that raft is about to take out of the log here. It believes that
// nobody was answered; but their leader may have been, by this box, and have forgotten. They count once.
func (g *raftGroup) reproposeDroppedWrites(m *pb.Message) {
	from := g.rep.AppliedIndex() + 1
	if entries := m.GetEntries(); m.GetSnapshot().GetMetadata().GetIndex() == 0 {
		if len(entries) == 0 {
			return
		}
		from = entries[0].GetIndex()
	}
	var ws []catalog.Write
	_ = g.rep.ForEachEntry(from, func(e *pb.Entry) error { // what cannot be read, its author may have
		if w, ok := entry.ExtractWrite(e); ok && w.Op.Kind != catalog.Cleanup {
			ws = append(ws, w)
		}
		return nil
	})
	// mutant: drop what raft takes back
	if len(ws) > 0 {
		g.spawn(func(context.Context) { g.hooks.onWritesDropped(g.shard, ws) })
	}
}
