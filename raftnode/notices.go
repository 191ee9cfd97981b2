package raftnode

import (
	"context"
	"maps"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// notices sees to copies that a keeper refuses, and to spaces that have none. The refusing box counts the hours of its
// notices (this file); the planner asks who has all of a space, and who has anything (notices_plan.go).
type notices struct {
	*base
	settler  *settler
	reporter *reporter

	// The planner's.
	asked time.Time             // the other boxes, last
	held  map[ident.ShardID]int // a box had a state of the space when the roster was so long
}

// noticeEvery is the step in which a notice runs.
const noticeEvery = 2 * time.Second

// uncounted is what has passed of one notice and is not told to the circle yet.
type uncounted struct {
	version uint64
	ran     time.Duration
}

// count has the notices of this box run. It counts ticks and reads no clock. What a stop or a box that is apart does not
// count makes a notice longer.
func (ns *notices) count(ctx context.Context) {
	runs := map[ident.AccountID]uncounted{}
	ns.stir.keepLooking(ctx, noticeEvery, func() bool {
		if ns.circle.Apart() {
			return true
		}
		ns.step(ctx, runs)
		return len(runs) > 0
	})
}

func (ns *notices) step(ctx context.Context, runs map[ident.AccountID]uncounted) {
	var now, noted map[ident.AccountID]circlestate.Refusal
	_ = ns.circle.Directory(func(v circlestate.View) error { // without a circle nobody is refused
		now, noted = v.Notices(ns.cfg.Box), v.BoxSettings(ns.cfg.Box).Refusals
		return nil
	})
	maps.DeleteFunc(runs, func(who ident.AccountID, r uncounted) bool { return now[who].Version != r.version })
	for who, n := range now {
		r, known := runs[who]
		switch {
		case !known: // the next tick may be due already
			r = uncounted{n.Version, -noticeEvery}
		case len(n.Covers) > 0 && !n.Over():
			r.ran += noticeEvery
		}
		// mutant: a notice by the clock on the wall
		hours := min(int64(max(r.ran, 0)/ns.cfg.NoticeHour), circlestate.NoticeHours)
		if hours > 0 || !n.Noted(noted[who]) {
			r.ran = min(r.ran, r.ran%ns.cfg.NoticeHour) // whatever the answer: it may count without one
			ns.decide(ctx, circlestate.Command{CountNotice: &circlestate.CountNotice{Account: who, If: n.Version, Hours: hours}})
		}
		runs[who] = r
	}
}

// decide offers a command once; what is not done is found again at a later look.
func (ns *notices) decide(ctx context.Context, c circlestate.Command) (done bool) {
	ctx, end := context.WithTimeout(ctx, attemptFor)
	defer end()
	out, err := ns.settler.Command(ctx, c)
	if done = err == nil && out.Code == circlestate.Done; !done {
		ns.log.Debug("notice waits", "outcome", string(out.Code), "err", err)
	}
	return done
}
