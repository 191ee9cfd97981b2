package raftnode

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"redhen/provision/ident"
)

// In plain Raft, a write at a follower takes two round trips, because only the leader finds out
// that an entry is committed. With two or three voters, however, an entry that the leader has on
// disk is committed as soon as one follower has it on disk too. The leader therefore announces such
// an entry right after its own flush, and the followers commit it before the leader does. DESIGN.md
// has the safety argument under "Follower commit".

// followerCommit is a leader's state for that shortcut. It is reset when the leader's term ends.
type followerCommit struct {
	writerChanges     int       // how often the writing box has changed without a long pause
	lastWriterChange  time.Time // when the writing box last changed
	needsAnnouncement bool      // another voter waits for a write that the leader has not flushed yet
	announcedIndex    uint64    // followers may have committed and acknowledged the log up to here

	minReadIndexes map[string]uint64 // announcedIndex at the arrival of each open ReadIndex request
	delayedReads   []delayedRead
}

// delayedRead is the answer to a ReadIndex request that waits until the leader has committed index.
type delayedRead struct {
	index  uint64
	answer func(index uint64)
}

// planFollowerCommit decides whether the write that a box has just proposed will be announced. The
// shortcut costs extra messages and lets the leader's state lag, so it is used only while several
// boxes write. A box that writes alone becomes the leader instead.
func (g *raftGroup) planFollowerCommit(by ident.BoxID) {
	f, now := &g.followerCommit, g.core.now()
	if now.Sub(f.lastWriterChange) > concurrentWriterTimeout {
		f.writerChanges = 0
	}
	if by != g.writeStreak.box {
		f.writerChanges, f.lastWriterChange = f.writerChanges+1, now
	}
	if f.writerChanges >= writerChangesBeforeFollowerCommit && by != g.core.cfg.Box && g.membership.IsVoter(g.membership.ReplicaOnBox(by)) {
		f.needsAnnouncement = true
	}
}

// advanceFollowerCommit sends the announcements and delayed answers that are due. It must run after
// Raft's pending work has been processed, because that work may include ReadIndex answers from a
// term that has just ended, and before g.term is updated.
func (g *raftGroup) advanceFollowerCommit() {
	f, st := &g.followerCommit, g.rawNode.BasicStatus()
	if !g.isLeader() || st.GetTerm() != g.term {
		*f = followerCommit{} // the callers of delayed reads ask the next leader
		return
	}
	if f.needsAnnouncement {
		g.announceFlushedEntries()
	}
	f.delayedReads = slices.DeleteFunc(f.delayedReads, func(r delayedRead) bool {
		if r.index > st.GetCommit() {
			return false
		}
		r.answer(r.index)
		return true
	})
}

// announceFlushedEntries lets each follower that forms a majority with the leader commit the
// entries that the leader has on disk. The announcement is an empty append with a raised commit
// index. Raft accepts it only if the follower's log has the named entry in the leader's term, and
// applies that entry only after the follower has flushed it.
func (g *raftGroup) announceFlushedEntries() {
	f, st := &g.followerCommit, g.rawNode.Status()
	flushed := st.Progress[uint64(g.id)].Match
	// mutant: announce entries that the leader has not flushed
	f.needsAnnouncement = flushed < g.lastLogIndex
	if flushed <= max(f.announcedIndex, st.GetCommit()) {
		return
	}
	for _, id := range g.membership.Voters() {
		pr := st.Progress[uint64(id)]
		if id == g.id || pr.State != tracker.StateReplicate || pr.Next <= flushed {
			continue // a follower that has not been sent the entry would reject the announcement
		}
		if g.leadsMajorityWith(id) {
			f.announcedIndex = flushed
			g.send(&pb.Message{
				Type: pb.MsgApp.Enum(), From: new(uint64(g.id)), To: new(uint64(id)), Term: new(g.term),
				LogTerm: new(g.term), Index: new(flushed), Commit: new(flushed),
			})
		}
	}
}

// leadsMajorityWith reports whether this replica is the leader and needs only the given follower for
// a majority. It returns false during a membership change, and until the leader has committed an
// entry of its own term (Raft paper, sections 5.4.2 and 8).
func (g *raftGroup) leadsMajorityWith(follower ident.ReplicaID) bool {
	st := g.rawNode.BasicStatus()
	if st.RaftState != raft.StateLeader || g.hasPendingConfChange() || g.membership.IsJoint() {
		return false
	}
	// mutant: treat the leader and any follower as a majority
	if !g.membership.IsMajority([]ident.ReplicaID{g.id, follower}) {
		return false
	}
	term, err := g.localReplica.RaftLog.Term(st.GetCommit())
	// mutant: trust a commit index from an earlier term
	return err == nil && term == st.GetTerm()
}

// recordReadRequest notes which entries the answer to a ReadIndex request must cover, so that the
// answer need not wait for entries that are announced later.
func (f *followerCommit) recordReadRequest(key string) {
	if f.minReadIndexes == nil || len(f.minReadIndexes) >= maxRecordedReadRequests {
		f.minReadIndexes = map[string]uint64{}
	}
	f.minReadIndexes[key] = f.announcedIndex
}

// answerRead calls answer with the read index for a request that Raft has answered with index. Raft
// uses the leader's commit index, which may lack writes that a follower has already acknowledged.
// In that case the answer is delayed until the leader has committed those writes too.
func (f *followerCommit) answerRead(key string, index uint64, answer func(index uint64)) {
	minIndex, ok := f.minReadIndexes[key]
	if !ok {
		minIndex = f.announcedIndex
	}
	delete(f.minReadIndexes, key)
	// mutant: answer a read barrier without the announced entries
	if index >= minIndex {
		answer(index)
		return
	}
	f.delayedReads = append(f.delayedReads, delayedRead{minIndex, answer})
}
