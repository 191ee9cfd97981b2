package handover

import (
	"context"
	"time"

	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// signOfLifeTimeout is how long a user's page request waits for the circle to commit their sign
	// of life.
	signOfLifeTimeout    = 3 * time.Second
	signOfLifeRetryDelay = 10 * time.Second
	// maxTimerInterval is the longest interval at which the inheritance timers are advanced and
	// saved. A power failure loses at most this much time.
	maxTimerInterval = 10 * time.Minute
)

// RecordSignOfLife records that a user has been active, which cancels all inheritance claims
// against them. The claims are cancelled immediately or, if this box is partitioned, as soon as it
// reconnects, even after a restart.
func (t *Manager) RecordSignOfLife(id ident.AccountID) {
	partitioned, relevant := t.cfg.RaftNode.Partitioned(), false
	_ = t.readState(func(v circlestate.View) error { // without a circle there are no inheritance claims
		_, isKeeper := v.Roster().KeeperKey(id)
		relevant = isKeeper && v.Level() >= MinFormatLevel && (partitioned || len(v.InheritancePetitions(id)) > 0)
		return nil
	})
	if !relevant || !t.store.addSignOfLife(id) {
		return
	}
	t.reportSignsOfLife(context.Background())
	select {
	case t.wakeup <- struct{}{}:
	default:
	}
}

// reportSignsOfLife proposes the recorded signs of life to the circle and reports whether all of
// them were committed.
func (t *Manager) reportSignsOfLife(ctx context.Context) (reported bool) {
	ctx, cancel := context.WithTimeout(ctx, signOfLifeTimeout)
	defer cancel()
	for _, id := range t.store.pendingSignsOfLife() {
		if t.cfg.RaftNode.Partitioned() {
			return false
		}
		out, err := t.cfg.RaftNode.ProposeCommand(ctx, circlestate.NewProofOfLifeCommand(id))
		if err != nil || out.Code == circlestate.InactiveBox {
			return false
		}
		t.store.removeSignOfLife(id)
	}
	return true
}

// Run reports signs of life, completes inheritances, and reacts to a change of this box's keeper.
// It returns nil when ctx is done.
func (t *Manager) Run(ctx context.Context) error {
	interval := min(maxTimerInterval, t.cfg.InheritanceDelay/10)
	var previous roster.Box
	for last := time.Now(); ; {
		changed, timer := t.cfg.RaftNode.CircleChanged(), (<-chan time.Time)(nil)
		previous = t.revokeTicketsOnKeeperChange(previous)
		reported := t.reportSignsOfLife(ctx)
		elapsed := min(time.Since(last), 2*interval) // capped, in case the machine was suspended
		if last = time.Now(); !reported || t.cfg.RaftNode.Partitioned() {
			elapsed = 0 // the keeper may be logging in at another box
		}
		if t.advanceInheritances(ctx, elapsed, interval) {
			timer = time.After(interval)
		}
		if !reported {
			timer = time.After(min(interval, signOfLifeRetryDelay))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-t.wakeup:
		case <-timer:
		}
	}
}

// advanceInheritances adds elapsed to the timers of the inheritances that are waiting for their due
// date, and completes those that have waited long enough. It reports whether any inheritance was
// waiting.
func (t *Manager) advanceInheritances(ctx context.Context, elapsed, interval time.Duration) bool {
	var waiting []circlestate.Petition
	err := t.readState(func(v circlestate.View) error {
		for _, p := range v.Petitions() {
			if p.InheritanceDueAt == 0 || !v.BoxMayMeasureInheritanceWait(t.cfg.Key.BoxID(), p) {
				continue
			}
			if _, needs, err := v.Roster().MergeSignatures(p.Change); err == nil && needs == 0 {
				waiting = append(waiting, p)
			}
		}
		return nil
	})
	if err != nil {
		return false
	}
	now := t.cfg.Now().UnixMilli()
	for i, waited := range t.store.advanceTimers(waiting, elapsed, interval) {
		if p := waiting[i]; elapsed > 0 && waited >= t.cfg.InheritanceDelay && now >= p.InheritanceDueAt {
			cmd := circlestate.Command{Time: now, SignPetition: &circlestate.SignPetition{Change: p.Change, AwaitedInheritanceDueAt: p.InheritanceDueAt}}
			if _, err := t.cfg.RaftNode.ProposeCommand(ctx, cmd); err != nil && ctx.Err() == nil {
				t.cfg.Logger.Warn("complete an inheritance", "err", err) // the next round retries
			}
		}
	}
	return len(waiting) > 0
}

// revokeTicketsOnKeeperChange revokes the open tickets of this box if its keeper differs from the
// keeper in previous, and returns the box's current roster entry. Otherwise a gift could join in
// the new keeper's name without anybody's approval.
func (t *Manager) revokeTicketsOnKeeperChange(previous roster.Box) roster.Box {
	me, ok := t.cfg.Circle.Roster().Box(t.cfg.Key.BoxID())
	if !ok {
		return previous
	}
	if previous.ID == "" || me.Keeper == previous.Keeper || me.KeeperChangeRev <= previous.KeeperChangeRev {
		return me
	}
	inviter := t.cfg.Circle.Inviter()
	for _, issued := range inviter.Tickets() {
		if issued.State != pair.TicketOpen {
			continue
		}
		if err := inviter.Revoke(issued.ID); err != nil {
			t.cfg.Logger.Warn("take back an invite of the last keeper", "err", err)
			return previous // retry at the next change of the circle state
		}
	}
	return me
}
