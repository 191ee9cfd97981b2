package raftnode

import (
	"context"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
)

// evictionStatusQueryInterval is the minimum time between two status queries from the planner to all
// boxes.
const evictionStatusQueryInterval = 4 * time.Second

// possiblyLostSpace is a space of which possibly no box has any data.
type possiblyLostSpace struct {
	circlestate.MarkSpaceLost
	assignedBoxes   []ident.BoxID         // boxes in the circle that are assigned a replica of the space
	circlePlacement circlestate.Placement // the replica assignment of the circle shard, which lists every box of the circle
	rosterLen       int
}

// annotateSpaces adds to the spaces what the placement planner needs in order to remove copies that
// a keeper refuses to host: the boxes whose notice period has expired, and the boxes that have a
// complete copy of such a space. It omits lost spaces, because there is nothing to copy from, and
// reports newly lost ones to the circle. askAgain is true if the result depends on the status of
// other boxes, which must then be queried again.
func (ns *evictionManager) annotateSpaces(ctx context.Context, boxes []placement.Box, spaces []placement.Space) (_ []placement.Space, askAgain bool) {
	var suspects []possiblyLostSpace
	circlestate.Inspect(ns.circleReader, func(v circlestate.View) {
		suspects = ns.findPossiblyLostSpaces(v, boxes)
		spaces = slices.DeleteFunc(spaces, func(s placement.Space) bool { return v.IsSpaceLost(s.ID) })
		markExpiredNotices(v, boxes, spaces)
	})
	waits := slices.ContainsFunc(spaces, func(s placement.Space) bool { return s.NeedsCompletenessCheck(boxes) })
	waits = waits || placement.AwaitsSuccessor(boxes, spaces)
	if askAgain = waits || len(suspects) > 0; !askAgain || time.Since(ns.lastStatusQueryAt) < evictionStatusQueryInterval {
		return spaces, askAgain
	}
	ns.lastStatusQueryAt = time.Now()
	answers, err := ns.statusCollector.CircleStatus(ctx)
	if err != nil {
		return spaces, true
	}
	for i, s := range spaces {
		spaces[i].BoxesWithCompleteCopy = boxesWithCompleteCopy(answers, s)
		spaces[i].CaughtUpBoxes = placedBoxesWhere(answers, s, MemberStatus.IsCaughtUp)
	}
	for _, d := range suspects {
		ns.declareLostIfNoState(ctx, d, answers)
	}
	return spaces, true
}

// markExpiredNotices sets NoticeExpiredBoxes in each space to the boxes that refuse to host it and
// whose eviction notice period has expired, so that their copies may be removed.
//
// A box's eviction notice is computed from the current replicas, and is stored in the circle state
// only later. The list stays empty for a space while another refusing box has a notice that warns
// of losing the space's last copy and is not stored yet. Removing a copy before then would change
// the replicas from which that notice is computed, and the other box could then have to restart its
// notice period.
func markExpiredNotices(v circlestate.View, boxes []placement.Box, spaces []placement.Space) {
	unrecorded := map[int]bool{}
	for _, b := range boxes {
		all, recorded := v.EvictionNotices(b.ID), v.BoxSettings(b.ID).EvictionNotices
		for i, s := range spaces {
			switch n := all[s.OwnerAccountID]; {
			case !b.IsActive || n.CoveredReplicas[s.ID].ReplicaID == 0:
			case n.IsExpired():
				spaces[i].NoticeExpiredBoxes = append(spaces[i].NoticeExpiredBoxes, b.ID)
			case n.CoveredReplicas[s.ID].IsLastCopy && n.IssuedOrReadAtIndex != 0 && !n.IsRecorded(recorded[s.OwnerAccountID]):
				unrecorded[i] = true
			}
		}
	}
	for i := range unrecorded {
		spaces[i].NoticeExpiredBoxes = nil
	}
}

// boxesWithCompleteCopy returns the boxes that are assigned a replica of s and have every entry and
// every chunk of it, according to the status that the space's leader reported in answers.
func boxesWithCompleteCopy(answers []Status, s placement.Space) []ident.BoxID {
	return placedBoxesWhere(answers, s, MemberStatus.IsComplete)
}

// placedBoxesWhere returns the online boxes that are assigned a replica of s whose status, as the
// space's leader reported it in answers, satisfies match.
func placedBoxesWhere(answers []Status, s placement.Space, match func(MemberStatus) bool) (boxes []ident.BoxID) {
	for _, st := range answers {
		lead := st.shardStatus(s.ID)
		for _, m := range lead.Members {
			placed := slices.ContainsFunc(s.Replicas, func(r placement.Replica) bool {
				// If a box is assigned a new replica of the space but still holds an older replica
				// that votes, the older one counts as the assigned replica. In a group of fewer
				// than three voters, the older one is never replaced (see demoteOldReplica).
				return r.Box == m.Box && (r.ID == m.ReplicaID || m.IsVoter && r.Role == placement.Voter)
			})
			if lead.IsLeader && !lead.Partitioned && placed && m.Online && match(m) {
				boxes = append(boxes, m.Box)
			}
		}
	}
	return boxes
}

// shardStatus returns the box's status of one shard, or the zero value if it reported none.
func (st Status) shardStatus(id ident.ShardID) (sh ShardStatus) {
	if i := slices.IndexFunc(st.Shards, func(sh ShardStatus) bool { return sh.Shard == id }); i >= 0 {
		sh = st.Shards[i]
	}
	return sh
}

// findPossiblyLostSpaces returns the spaces whose only copy may have been on a box that left the
// circle. Even if that box has returned, it may have given up its replicas, which it does if the
// circle continued without it. A space is skipped while a replica with which it was created or last
// restarted is still assigned to a box in the circle, because such a replica has the space's data
// or creates the space itself.
func (ns *evictionManager) findPossiblyLostSpaces(v circlestate.View, boxes []placement.Box) (list []possiblyLostSpace) {
	r := v.Roster()
	if v.FormatLevel() < 2 || r.Era() == 0 && !slices.ContainsFunc(boxes, func(b placement.Box) bool { return !b.IsActive }) {
		return nil
	}
	circle, _ := v.Placement(ident.CircleShard)
	for _, s := range v.Spaces() {
		p, _ := v.Placement(s.ID)
		d, begun := possiblyLostSpace{MarkSpaceLost: circlestate.MarkSpaceLost{Space: s.ID, IfVersion: p.ModifiedAtIndex}, circlePlacement: circle, rosterLen: r.ChangeCount()}, false
		for _, one := range p.Replicas {
			if r.IsActive(one.Box) {
				d.assignedBoxes, begun = append(d.assignedBoxes, one.Box), begun || one.ID == p.EraFirstReplica || int(one.ID) <= len(s.InitialReplicas)
			}
		}
		if p.LossRecord == nil && !begun && (ns.stateSeenAtRosterLen[s.ID] != d.rosterLen || len(d.assignedBoxes) == 0) {
			list = append(list, d)
		}
	}
	return list
}

// declareLostIfNoState declares a space lost if the answers show that no box has any data of it,
// and every box that is assigned a replica has answered.
func (ns *evictionManager) declareLostIfNoState(ctx context.Context, d possiblyLostSpace, answers []Status) {
	silent := func(box ident.BoxID) bool {
		return !slices.ContainsFunc(answers, func(st Status) bool { return st.Box == box })
	}
	mayExist := slices.ContainsFunc(d.assignedBoxes, silent)
	for _, st := range answers {
		sh := st.shardStatus(d.Space)
		// A replica without data still names the last leader that it knew. That leader may have the
		// data, but only if its box is in the circle and is missing from the answers.
		mayExist = mayExist || d.circlePlacement.ReplicaIDOnBox(sh.LeaderBox) != 0 && silent(sh.LeaderBox)
		if sh.AppliedIndex == 0 && sh.FailureReason == "" {
			continue
		}
		mayExist = true
		// Remember that the data exists only if the box already uses its assigned replica of the
		// circle shard. Otherwise the box is still rejoining and is about to give up its replicas,
		// so the space must be checked again.
		if slices.Contains(d.assignedBoxes, st.Box) && st.shardStatus(ident.CircleShard).LocalReplicaID == d.circlePlacement.ReplicaIDOnBox(st.Box) {
			ns.stateSeenAtRosterLen[d.Space] = d.rosterLen
		}
	}
	if !mayExist && ns.proposeOnce(ctx, circlestate.Command{MarkSpaceLost: &d.MarkSpaceLost}) {
		ns.log.Warn("space is lost", "shard", d.Space)
	}
}

// evictLastCopies declares the space id lost, which removes its last copies. It is called when the
// keepers of all boxes with a copy refuse to host the space, their notice periods have expired, and
// no other box will take it. The parameter version is the expected version of the space's
// placement.
func (ns *evictionManager) evictLastCopies(ctx context.Context, boxes []placement.Box, spaces []placement.Space, id ident.ShardID, version uint64) {
	s := spaces[slices.IndexFunc(spaces, func(s placement.Space) bool { return s.ID == id })]
	lose := circlestate.MarkSpaceLost{Space: s.ID, IfVersion: version, IsEviction: true}
	for _, b := range boxes {
		if b.IsActive && !slices.Contains(b.RefusedAccounts, s.OwnerAccountID) {
			lose.FullBoxes = append(lose.FullBoxes, b.ID)
		}
	}
	if ns.proposeOnce(ctx, circlestate.Command{MarkSpaceLost: &lose}) {
		ns.log.Warn("evicting the last copy of a space", "shard", s.ID)
	}
}
