package raftnode

import (
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/wire"
	"redhen/raftnode/fsm/entry"
)

// After a disk was rolled back, a second leader of a term can put its empty first entry at the index at
// which the first leader's log ends. Only the entry before it then shows that the logs differ.
func TestLogComparison_FindsATermThatBeganAtAnotherIndex(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		g := n.createLeaderShard(7)
		n.runOnLoopAndWait(func() { _ = g.rawNode.Propose(nil); g.wake() })
		time.Sleep(time.Second)
		n.runOnLoopAndWait(func() {
			term, last := g.term, g.lastLogIndex
			for name, tc := range map[string]struct {
				fingerprintTerm, wantIndex uint64
			}{
				"the same entry":  {term, 0},
				"an earlier term": {term - 1, last - 1},
			} {
				fingerprint := entryFingerprint{Position: entry.Position{Term: tc.fingerprintTerm, Index: last - 1}}
				m := &pb.Message{Type: pb.MsgApp.Enum(), Index: &last, LogTerm: &term, Context: wire.MustMarshal(fingerprint)}
				index, hadTwoLeaders := g.firstConflictingLogIndex(m)
				if index != tc.wantIndex || hadTwoLeaders != (tc.wantIndex != 0) {
					t.Errorf("%s: got index %d and %t, want index %d", name, index, hadTwoLeaders, tc.wantIndex)
				}
			}
		})
	})
}

// A new leader normally replaces the last entries of a follower's log. Its message can name a position
// after the end of that log, with the fingerprint of an entry that it will replace.
func TestLogComparison_AcceptsEntriesThatANewLeaderWillReplace(t *testing.T) {
	withSingleNode(t, func(t *testing.T, n *singleNodeFixture) {
		g := n.createLeaderShard(7)
		n.runOnLoopAndWait(func() {
			newTerm, afterEnd := g.term+1, g.lastLogIndex+1
			fingerprint := entryFingerprint{Position: entry.Position{Term: newTerm, Index: g.lastLogIndex}}
			m := &pb.Message{Type: pb.MsgApp.Enum(), Index: &afterEnd, LogTerm: &newTerm, Context: wire.MustMarshal(fingerprint)}
			if index, hadTwoLeaders := g.firstConflictingLogIndex(m); index != 0 || hadTwoLeaders {
				t.Errorf("got index %d and %t, want no conflict", index, hadTwoLeaders)
			}
		})
	})
}
