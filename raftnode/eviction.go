package raftnode

import (
	"context"
	"maps"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// evictionManager sees to copies that a keeper refuses, and to spaces that have none. The refusing box counts the hours of its
// notices (this file); the planner asks who has all of a space, and who has anything (eviction_plan.go).
type evictionManager struct {
	*nodeCore
	proposer *entryProposer
	reporter *statusReporter

	// The planner's.
	lastStatusQuery      time.Time             // the other boxes, last
	stateSeenAtRosterLen map[ident.ShardID]int // a box had a state of the space when the roster was so long
}

// noticeTickInterval is the step in which a notice runs.
const noticeTickInterval = 2 * time.Second

// noticeProgress is what has passed of one notice and is not told to the circle yet.
type noticeProgress struct {
	version uint64
	elapsed time.Duration
}

// runNoticeTimers has the notices of this box run. It counts ticks and reads no clock. What a stop or a box that is apart does not
// count makes a notice longer.
func (ns *evictionManager) runNoticeTimers(ctx context.Context) {
	progress := map[ident.AccountID]noticeProgress{}
	ns.activity.poll(ctx, noticeTickInterval, func() bool {
		if ns.circle.Partitioned() {
			return true
		}
		ns.advanceNotices(ctx, progress)
		return len(progress) > 0
	})
}

func (ns *evictionManager) advanceNotices(ctx context.Context, progress map[ident.AccountID]noticeProgress) {
	var current, recorded map[ident.AccountID]circlestate.EvictionNotice
	_ = ns.circle.ViewCircleState(func(v circlestate.View) error { // without a circle nobody is refused
		current, recorded = v.EvictionNotices(ns.cfg.Box), v.BoxSettings(ns.cfg.Box).EvictionNotices
		return nil
	})
	maps.DeleteFunc(progress, func(who ident.AccountID, r noticeProgress) bool { return current[who].Version != r.version })
	for who, n := range current {
		r, known := progress[who]
		switch {
		case !known: // the next tick may be due already
			r = noticeProgress{n.Version, -noticeTickInterval}
		case len(n.CoveredReplicas) > 0 && !n.IsExpired():
			r.elapsed += noticeTickInterval
		}
		// mutant: a notice by the clock on the wall
		hours := min(int64(max(r.elapsed, 0)/ns.cfg.NoticeHourLength), circlestate.NoticePeriodHours)
		if hours > 0 || !n.IsRecorded(recorded[who]) {
			r.elapsed = min(r.elapsed, r.elapsed%ns.cfg.NoticeHourLength) // whatever the answer: it may count without one
			ns.proposeOnce(ctx, circlestate.Command{AdvanceNotice: &circlestate.AdvanceNotice{Account: who, IfVersion: n.Version, Hours: hours}})
		}
		progress[who] = r
	}
}

// proposeOnce offers a command once; what is not done is found again at a later look.
func (ns *evictionManager) proposeOnce(ctx context.Context, c circlestate.Command) (done bool) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	out, err := ns.proposer.ProposeCommand(ctx, c)
	if done = err == nil && out.Code == circlestate.Done; !done {
		ns.log.Debug("notice waits", "outcome", string(out.Code), "err", err)
	}
	return done
}
