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

// Raft assumes that a committed entry is in the log of every later leader. A disk that loses
// acknowledged writes breaks that assumption, and Raft does not check it. Replicas therefore
// compare three things: entries as they arrive, a snapshot before it replaces a state, and the
// checksums of their states. A replica that differs from the leader has diverged
// (eras_diverged.go).

// isMessageConsistentWithLog checks a Raft message for signs that the sender's log has diverged from the local
// log or state, and reports whether the message may be passed to Raft.
func (g *raftGroup) isMessageConsistentWithLog(from ident.BoxID, m *pb.Message) bool {
	st := g.rawNode.BasicStatus()
	// mutant: skip the divergence check on Raft messages
	if m.GetTerm() < st.GetTerm() || g.snapshotPhase == snapshotInstalling {
		return true // no check needed: Raft ignores an old term, and a snapshot is checked before it is installed
	}
	switch m.GetType() {
	case pb.MsgAppResp:
		return g.checkAppendResponse(m)
	case pb.MsgApp, pb.MsgSnap:
		index, sameTerm := g.firstConflictingLogIndex(m)
		if sameTerm || index != 0 && index <= g.localReplica.AppliedIndex() {
			g.core.hooks.onDiverged(g, from, m.GetTerm(), m.GetCommit())
			return false
		}
		return index == 0 || index > st.GetCommit() // drop the message if it conflicts with a committed entry that is not applied yet; after that entry is applied, the resent message reveals the divergence
	}
	return true
}

// checkAppendResponse returns false if a follower acknowledges more entries than this leader has,
// which means that the log of one of the two has diverged. If the circle uses format level 2 or
// later, it also forces a new election. The next leader's first entry then conflicts with the log
// of the replica that differs, which identifies that replica.
func (g *raftGroup) checkAppendResponse(m *pb.Message) bool {
	if !g.isLeader() || m.GetTerm() != g.term || m.GetReject() || m.GetIndex() <= g.lastLogIndex {
		return true
	}
	if g.core.watermarkTracker.IsEnabled() { // a follower at format level 1 would trigger this again after every election
		g.loop.jumpToUnusedFutureTerm(g.localReplica, vouchRequest{ReplicaID: ident.ReplicaID(m.GetFrom())})
	}
	return false
}

// firstConflictingLogIndex returns the first index at which a leader's message names a different entry than
// the local one, or zero if there is none. sameTerm is true if the logs differ although they
// have the same term at that index or a later one, which means that the term had two leaders.
func (g *raftGroup) firstConflictingLogIndex(m *pb.Message) (index uint64, sameTerm bool) {
	before := entry.Position{Term: m.GetLogTerm(), Index: m.GetIndex()}
	if m.GetType() == pb.MsgSnap {
		meta := m.GetSnapshot().GetMetadata()
		before = entry.Position{Term: meta.GetTerm(), Index: meta.GetIndex()}
	}
	if g.localReplica.hasConflictingTerm(before) {
		return before.Index, false
	}
	var last entryFingerprint
	if len(m.GetContext()) > 0 && wire.Unmarshal(m.GetContext(), &last) == nil && g.localReplica.contradictsFingerprint(last, before) {
		return last.Position.Index, true
	}
	for _, e := range m.GetEntries() {
		if g.localReplica.hasConflictingTerm(entry.Position{Term: e.GetTerm(), Index: e.GetIndex()}) {
			return e.GetIndex(), false
		}
		if g.localReplica.hasConflictingData(fingerprintOf(e)) {
			return e.GetIndex(), true
		}
	}
	return 0, false
}

// hasConflictingTerm reports whether the local entry at p's index is known to have another term.
func (r *replica) hasConflictingTerm(p entry.Position) bool {
	index, term := r.StateStore.AppliedPosition()
	if p.Index <= index && p.Term > term || p.Index == index && p.Term != term {
		return true
	}
	logged, err := r.RaftLog.Term(p.Index)
	return err == nil && logged != p.Term && r.LogContinuesState()
}

// entryFingerprint identifies an entry by its position and a checksum of its data. Raft's term and
// index are not enough: if two groups of boxes continue a shard separately, both count up from the
// same values and can give different entries the same term and index.
type entryFingerprint struct {
	Position entry.Position `cbor:"1,keyasint"`
	Checksum uint32         `cbor:"2,keyasint"` // CRC-32; zero for a leader's first entry, which is empty
}

func fingerprintOf(e *pb.Entry) entryFingerprint {
	return entryFingerprint{entry.Position{Term: e.GetTerm(), Index: e.GetIndex()}, crc32.ChecksumIEEE(e.GetData())}
}

// fingerprintAt returns the fingerprint of an entry, if the log has that entry on disk.
func (r *replica) fingerprintAt(index uint64) (entryFingerprint, bool) {
	if _, err := r.RaftLog.Term(index); err != nil {
		return entryFingerprint{}, false
	}
	local, err := r.RaftLog.Entries(index, index+1, entry.MaxSize)
	if err != nil || len(local) != 1 {
		return entryFingerprint{}, false
	}
	return fingerprintOf(local[0]), true
}

// hasConflictingData reports whether the local log has an entry with the same term and index as w,
// but different data.
func (r *replica) hasConflictingData(w entryFingerprint) bool {
	local, ok := r.fingerprintAt(w.Position.Index)
	return ok && local.Position == w.Position && local != w
}

// contradictsFingerprint reports whether the local log shows that a term had two leaders. The entry w
// is at or before the position p in the leader's log. Two logs that both have p must be equal up to it.
func (r *replica) contradictsFingerprint(w entryFingerprint, p entry.Position) bool {
	if r.termInLog(p.Index) == p.Term && r.hasConflictingTerm(w.Position) {
		return true
	}
	return r.hasConflictingData(w)
}

// attachFingerprint adds to an append message the checksum of the last non-empty entry that
// precedes the message's entries, so that the receiver can detect a diverged log. It does so only
// if the receiver's state has not yet been found equal to the leader's.
func (g *raftGroup) attachFingerprint(m *pb.Message) {
	if m.GetType() != pb.MsgApp || g.isStateVerified(ident.ReplicaID(m.GetTo())) {
		return
	}
	for back := range min(m.GetIndex(), maxLearnerLagEntries) {
		if w, _ := g.localReplica.fingerprintAt(m.GetIndex() - back); w.Checksum != 0 {
			m.Context = wire.MustMarshal(w)
			return
		}
	}
}

// errDiverged means that the state of another box lacks something that was committed here.
var errDiverged = errors.New("replica states have diverged")

// checkStateContainedInFile returns [errDiverged] unless the state in the file at path contains everything
// that the local state has.
func (r *replica) checkStateContainedInFile(path string) error {
	// mutant: install a snapshot without checking for divergence
	if r.AppliedIndex() <= 1 {
		return nil
	}
	theirs, err := kv.Open(path)
	if err != nil {
		return err
	}
	defer theirs.Close()
	return r.StateStore.View(func(m kv.Reader) error {
		return theirs.View(func(t kv.Reader) error {
			if !r.core.circleFSM.View(t).IsSuccessorOf(r.core.circleFSM.View(m)) || !(catalog.View{Reader: t}).IsSuccessorOf(catalog.View{Reader: m}) {
				return errDiverged
			}
			return nil
		})
	})
}

// stateComparison is the result of the leader's last comparison of a replica's state with its own.
type stateComparison struct {
	reportedChecksum stateChecksum
	isEqual          bool
}

// checksumAt returns the checksum of the local state after the entry at index, or the zero value if
// that is unknown.
func (g *raftGroup) checksumAt(index uint64) stateChecksum {
	if sum, ok := g.localReplica.StateStore.ChecksumSumAt(index); ok && index > 0 && g.localReplica.failure() == nil {
		return stateChecksum{index, sum}
	}
	return stateChecksum{}
}

// compareChecksum compares the checksum that a replica has reported with the local one, if the
// local one is known for that index.
func (g *raftGroup) compareChecksum(id ident.ReplicaID, reported stateChecksum) {
	if own := g.checksumAt(reported.AppliedIndex); own.AppliedIndex != 0 {
		g.stateComparisons[id] = stateComparison{reported, own == reported}
	}
}

// isStateVerified reports whether a replica's state was found to equal this leader's. Boxes
// exchange state checksums only from format level 2 on, so the result is always true in a circle at
// a lower level.
func (g *raftGroup) isStateVerified(id ident.ReplicaID) bool {
	// mutant: treat a replica as verified without comparing checksums
	return id == g.id || g.stateComparisons[id].isEqual || !g.core.watermarkTracker.IsEnabled()
}

// needsStateComparison reports whether a replica's state has not been found equal yet, or the local
// state has changed since it was.
func (g *raftGroup) needsStateComparison(id ident.ReplicaID) bool {
	l := g.stateComparisons[id]
	return g.core.watermarkTracker.IsEnabled() && (!l.isEqual || l.reportedChecksum.AppliedIndex != g.localReplica.AppliedIndex())
}

// expectedChecksum returns the leader's state checksum for the index at which replica id reported a
// different one, or the zero value if there was no mismatch. If most voters reported the same
// checksum as that replica, the leader's own state is the wrong one. The method then transfers
// leadership to one of them and returns the zero value.
func (g *raftGroup) expectedChecksum(id ident.ReplicaID) stateChecksum {
	l := g.stateComparisons[id]
	if l.isEqual || l.reportedChecksum.AppliedIndex == 0 {
		return stateChecksum{}
	}
	alike := slices.DeleteFunc(g.membership.Voters(), func(o ident.ReplicaID) bool { return g.stateComparisons[o] != l })
	if g.membership.IsMajority(alike) && g.transferLeadership(alike) {
		return stateChecksum{}
	}
	return g.checksumAt(l.reportedChecksum.AppliedIndex)
}

// handleExpectedChecksum handles a box's claim that this replica's state should have the checksum
// v. If that box is the leader and the local checksum at the same index differs, the replica has
// diverged.
func (g *raftGroup) handleExpectedChecksum(from ident.BoxID, v stateChecksum) {
	if own := g.checksumAt(v.AppliedIndex); own.AppliedIndex != 0 && own != v && from == g.leaderBox() {
		g.core.hooks.onDiverged(g, from, g.term, v.AppliedIndex)
	}
}

// reproposeDroppedWrites proposes again the writes that Raft's storage message m is about to remove
// from the local log. Raft assumes that they were never committed. However, this box may have
// acknowledged them to an earlier leader, which may have committed them and then lost them. Writes
// are deduplicated, so each still takes effect only once.
func (g *raftGroup) reproposeDroppedWrites(m *pb.Message) {
	from := g.localReplica.AppliedIndex() + 1
	if entries := m.GetEntries(); m.GetSnapshot().GetMetadata().GetIndex() == 0 {
		if len(entries) == 0 {
			return
		}
		from = entries[0].GetIndex()
	}
	var ws []catalog.Write
	_ = g.localReplica.ForEachEntry(from, func(e *pb.Entry) error { // ignore read errors; the box that accepted an unreadable write may still have its own copy
		if w, ok := entry.ExtractWrite(e); ok && w.Op.Kind != catalog.Cleanup {
			ws = append(ws, w)
		}
		return nil
	})
	// mutant: do not propose writes again after log truncation
	if len(ws) > 0 {
		g.core.spawn(func(context.Context) { g.core.hooks.onWritesDropped(g.shard, ws) })
	}
}
