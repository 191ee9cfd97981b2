package raftnode

import (
	"context"
	"maps"
	"time"

	"log/slog"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// evictionManager handles evictions, in which a keeper refuses to host a user's spaces and the box
// deletes its copies after a notice period. It also detects spaces of which no copy is left. The
// refusing box counts the hours of its notice periods (this file). The placement planner asks which
// boxes have a complete copy of a space, and which have anything at all (eviction_plan.go).
type evictionManager struct {
	cfg             *Config
	log             *slog.Logger
	circleReader    *circleReader
	activitySignal  *activitySignal
	proposer        *entryProposer
	statusCollector *statusCollector

	// Only the placement planner's goroutine accesses the following fields.
	lastStatusQueryAt    time.Time             // when the other boxes were last asked for their status
	stateSeenAtRosterLen map[ident.ShardID]int // per space, the number of roster changes when a box was last seen to have its data
}

// evictionNoticeTickInterval is the step by which a notice period advances. That period must pass
// before a box deletes the copies of a user whom its keeper refuses to host.
const evictionNoticeTickInterval = 2 * time.Second

// evictionNoticeProgress is the elapsed part of one user's eviction notice period (the wait before
// this box deletes that user's copies) that has not been reported to the circle yet.
type evictionNoticeProgress struct {
	issuedAtIndex     uint64
	unreportedElapsed time.Duration
}

// runNoticeTimers advances, until ctx ends, the notice periods that must pass before this box
// deletes the copies of users whom its keeper refuses to host. It counts ticks and reads no clock.
// Time during which the box is stopped or partitioned is not counted, which makes the notice period
// longer.
func (ns *evictionManager) runNoticeTimers(ctx context.Context) {
	progress := map[ident.AccountID]evictionNoticeProgress{}
	ns.activitySignal.poll(ctx, evictionNoticeTickInterval, func() bool {
		if ns.circleReader.Partitioned() {
			return true
		}
		ns.advanceNotices(ctx, progress)
		return len(progress) > 0
	})
}

func (ns *evictionManager) advanceNotices(ctx context.Context, progress map[ident.AccountID]evictionNoticeProgress) {
	var current, recorded map[ident.AccountID]circlestate.EvictionNotice
	circlestate.Inspect(ns.circleReader, func(v circlestate.View) { // on error, the maps stay empty and no notice period advances
		current, recorded = v.EvictionNotices(ns.cfg.Box), v.BoxSettings(ns.cfg.Box).EvictionNotices
	})
	maps.DeleteFunc(progress, func(who ident.AccountID, r evictionNoticeProgress) bool {
		return current[who].IssuedOrReadAtIndex != r.issuedAtIndex
	})
	for who, n := range current {
		r, known := progress[who]
		switch {
		case !known: // start at minus one tick: the first tick may come at once and must not shorten the notice period
			r = evictionNoticeProgress{n.IssuedOrReadAtIndex, -evictionNoticeTickInterval}
		case len(n.CoveredReplicas) > 0 && !n.IsExpired():
			r.unreportedElapsed += evictionNoticeTickInterval
		}
		// mutant: measure the eviction notice period by the wall clock
		hours := min(int64(max(r.unreportedElapsed, 0)/ns.cfg.EvictionNoticeHourLength), circlestate.NoticePeriodHours)
		if hours > 0 || !n.IsRecorded(recorded[who]) {
			r.unreportedElapsed = min(r.unreportedElapsed, r.unreportedElapsed%ns.cfg.EvictionNoticeHourLength) // remove the hours to be reported even if the report fails; it may still commit, and they must not count twice
			ns.proposeOnce(ctx, circlestate.Command{AdvanceEvictionNotice: &circlestate.AdvanceEvictionNotice{Account: who, IfVersion: n.IssuedOrReadAtIndex, Hours: hours}})
		}
		progress[who] = r
	}
}

// proposeOnce proposes a command without retrying, and reports whether it succeeded. The callers
// run periodically, so they propose a failed command again if it is still needed.
func (ns *evictionManager) proposeOnce(ctx context.Context, c circlestate.Command) (done bool) {
	ctx, cancel := context.WithTimeout(ctx, commitAttemptTimeout)
	defer cancel()
	out, err := ns.proposer.ProposeCommand(ctx, c)
	if done = err == nil && out.Code == circlestate.Done; !done {
		ns.log.Debug("cannot commit eviction command yet", "outcome", string(out.Code), "err", err)
	}
	return done
}
