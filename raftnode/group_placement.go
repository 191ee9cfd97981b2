package raftnode

import "redhen/provision/ident"

// membershipQuery asks the other holders of every shard whose placement does not name
// the replica here any more whether it is still counted: a replica that is removed
// while it is away, or that never hears of the commit of its removal, would stay
// for ever, answer with old state and wait for a leader that does not know it. What
// could not be made of the placements is tried again, too.
func (l *raftLoop) queryMembership() {
	if len(l.failedCreates) > 0 {
		l.hooks.reconcile()
	}
	for shard, g := range l.groups {
		if g.memberStatus != statusUnplaced {
			continue
		}
		q := membershipQuery{shard, g.id, g.rep.AppliedIndex(), g.compareBeforeRemoval}
		for _, box := range l.circle.holders(shard) {
			if l.heartbeats.isOnline(box) {
				l.enqueueMessage(box, func(f *frame) { f.MembershipQueries = append(f.MembershipQueries, q) }, 32)
			}
		}
	}
}

func (l *raftLoop) handleMembershipMessages(from ident.BoxID, f frame) {
	for _, q := range f.MembershipQueries {
		if g := l.groups[q.Shard]; g != nil && g.isRemovedMember(from, q) {
			t := removalNotice{q.Shard, q.From}
			l.enqueueMessage(from, func(f *frame) { f.RemovalNotices = append(f.RemovalNotices, t) }, 32)
		}
	}
	for _, t := range f.RemovalNotices {
		g := l.groups[t.Shard]
		if g != nil && g.id == t.To && g.memberStatus == statusUnplaced {
			transition(&g.memberStatus, statusRemoved)
			l.hooks.reconcile()
		}
	}
}

// isRemovedMember reports whether the replica that asks was counted and is no more: what
// is applied here includes all that it has applied, and does not count it. Since
// numbers are never used again, that is for ever.
func (g *raftGroup) isRemovedMember(from ident.BoxID, q membershipQuery) bool {
	return g.rep.failure() == nil && len(g.membership.BoxByReplica) > 0 && (g.rep.AppliedIndex() >= q.Applied || q.TrustLeader && g.isLeader()) && g.membership.BoxByReplica[q.From] != from
}

// setPlaced notes whether the placement names the replica here.
func (g *raftGroup) setPlaced(isPlaced bool) {
	switch {
	case isPlaced && (g.memberStatus == statusUnplaced || g.memberStatus == statusRemoved):
		transition(&g.memberStatus, statusPlaced)
	case !isPlaced && g.memberStatus == statusPlaced:
		transition(&g.memberStatus, statusUnplaced)
		g.compareBeforeRemoval = g.watermarks.IsEnabled() && (g.leaderID == 0 || g.isLeaderless() || g.membership.IsSoleVoter(g.id))
	}
}
