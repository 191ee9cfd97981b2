package raftnode

import (
	"context"
	"maps"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// evictionManager handles copies that a keeper refuses to host, and spaces that have no copy. The
// refusing box counts the hours of its eviction notice periods (this file). The placement planner
// asks which boxes have a complete copy of a space, and which have anything at all
// (eviction_plan.go).
type evictionManager struct {
	*nodeCore
	proposer *entryProposer
	reporter *statusReporter

	// The following fields are owned by the planner.
	lastStatusQuery      time.Time             // when the other boxes were last asked
	stateSeenAtRosterLen map[ident.ShardID]int // roster length at which some box was last seen to have a state of the space
}

// evictionNoticeTickInterval is the step by which the notice period before an eviction advances.
const evictionNoticeTickInterval = 2 * time.Second

// evictionNoticeProgress is the elapsed part of one eviction notice period that has not been
// reported to the circle yet.
type evictionNoticeProgress struct {
	version uint64
	elapsed time.Duration
}

// runNoticeTimers advances this box's eviction notice periods until ctx ends. It counts ticks and
// reads no clock. Time during which the box is stopped or partitioned is not counted, which makes
// the notice period longer.
func (ns *evictionManager) runNoticeTimers(ctx context.Context) {
	progress := map[ident.AccountID]evictionNoticeProgress{}
	ns.activity.poll(ctx, evictionNoticeTickInterval, func() bool {
		if ns.circle.Partitioned() {
			return true
		}
		ns.advanceNotices(ctx, progress)
		return len(progress) > 0
	})
}

func (ns *evictionManager) advanceNotices(ctx context.Context, progress map[ident.AccountID]evictionNoticeProgress) {
	var current, recorded map[ident.AccountID]circlestate.EvictionNotice
	_ = ns.circle.ViewCircleState(func(v circlestate.View) error { // without a circle, no user is refused
		current, recorded = v.EvictionNotices(ns.cfg.Box), v.BoxSettings(ns.cfg.Box).EvictionNotices
		return nil
	})
	maps.DeleteFunc(progress, func(who ident.AccountID, r evictionNoticeProgress) bool { return current[who].Version != r.version })
	for who, n := range current {
		r, known := progress[who]
		switch {
		case !known: // the next tick may already be due
			r = evictionNoticeProgress{n.Version, -evictionNoticeTickInterval}
		case len(n.CoveredReplicas) > 0 && !n.IsExpired():
			r.elapsed += evictionNoticeTickInterval
		}
		// mutant: a notice by the clock on the wall
		hours := min(int64(max(r.elapsed, 0)/ns.cfg.EvictionNoticeHourLength), circlestate.NoticePeriodHours)
		if hours > 0 || !n.IsRecorded(recorded[who]) {
			r.elapsed = min(r.elapsed, r.elapsed%ns.cfg.EvictionNoticeHourLength) // reset whatever the result, because the command may take effect without a reply
			ns.proposeOnce(ctx, circlestate.Command{AdvanceEvictionNotice: &circlestate.AdvanceEvictionNotice{Account: who, IfVersion: n.Version, Hours: hours}})
		}
		progress[who] = r
	}
}

// proposeOnce proposes a command once and reports whether it succeeded. Whatever is left undone is
// found again at a later check.
func (ns *evictionManager) proposeOnce(ctx context.Context, c circlestate.Command) (done bool) {
	ctx, cancel := context.WithTimeout(ctx, commitAttemptTimeout)
	defer cancel()
	out, err := ns.proposer.ProposeCommand(ctx, c)
	if done = err == nil && out.Code == circlestate.Done; !done {
		ns.log.Debug("notice waits", "outcome", string(out.Code), "err", err)
	}
	return done
}
