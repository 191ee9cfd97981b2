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
	// signOfLifeTimeout is how long a person's page waits for the circle to hear that they live.
	signOfLifeTimeout    = 3 * time.Second
	signOfLifeRetryDelay = 10 * time.Second
	// maxTimerInterval is how often days are counted and kept: so much is lost when the power goes.
	maxTimerInterval = 10 * time.Minute
)

// RecordSignOfLife is told that a person has shown themselves. It ends all that takes them for dead: at once,
// or as soon as this box is with the others again, also after a restart.
func (t *Manager) RecordSignOfLife(id ident.AccountID) {
	partitioned, relevant := t.cfg.Node.Partitioned(), false
	_ = t.readState(func(v circlestate.View) error { // without a circle nobody inherits
		_, isKeeper := v.Roster().KeeperKey(id)
		relevant = isKeeper && v.Level() >= MinFormatLevel && (partitioned || len(v.InheritanceClaims(id)) > 0)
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

// reportSignsOfLife tells the circle the signs of life that were noted, and reports whether none is left.
func (t *Manager) reportSignsOfLife(ctx context.Context) (reported bool) {
	ctx, cancel := context.WithTimeout(ctx, signOfLifeTimeout)
	defer cancel()
	for _, id := range t.store.pendingSignsOfLife() {
		if t.cfg.Node.Partitioned() {
			return false
		}
		out, err := t.cfg.Node.ProposeCommand(ctx, circlestate.NewAliveCommand(id))
		if err != nil || out.Code == circlestate.InactiveBox {
			return false
		}
		t.store.removeSignOfLife(id)
	}
	return true
}

// Run tells signs of life, completes inheritances and follows a change of this box's keeper,
// until ctx ends; it returns nil.
func (t *Manager) Run(ctx context.Context) error {
	interval := min(maxTimerInterval, t.cfg.InheritanceDelay/10)
	var previous roster.Box
	for last := time.Now(); ; {
		changed, timer := t.cfg.Node.CircleChanged(), (<-chan time.Time)(nil)
		previous = t.revokeTicketsOnKeeperChange(previous)
		reported := t.reportSignsOfLife(ctx)
		elapsed := min(time.Since(last), 2*interval) // however long the machine slept
		if last = time.Now(); !reported || t.cfg.Node.Partitioned() {
			elapsed = 0 // elsewhere, the keeper may be logging in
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

// advanceInheritances adds to the running time of the inheritances that wait for their day, completes those
// that have waited for long enough, and reports whether there are any.
func (t *Manager) advanceInheritances(ctx context.Context, elapsed, interval time.Duration) bool {
	var waiting []circlestate.Petition
	err := t.readState(func(v circlestate.View) error {
		for _, p := range v.Petitions() {
			if p.DueAt == 0 || !v.CanTimeInheritance(t.cfg.Key.BoxID(), p) {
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
		if p := waiting[i]; elapsed > 0 && waited >= t.cfg.InheritanceDelay && now >= p.DueAt {
			cmd := circlestate.Command{Time: now, SignPetition: &circlestate.SignPetition{Change: p.Change, ElapsedDueAt: p.DueAt}}
			if _, err := t.cfg.Node.ProposeCommand(ctx, cmd); err != nil && ctx.Err() == nil {
				t.cfg.Logger.Warn("complete an inheritance", "err", err) // it is tried again
			}
		}
	}
	return len(waiting) > 0
}

// revokeTicketsOnKeeperChange takes back the invites for boxes when this one is no longer kept as it was, and
// returns how it is kept now. A gift would join in the new keeper's name, and ask nobody.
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
			return previous // once more, at the next news
		}
	}
	return me
}
