package handover

import (
	"context"
	"time"

	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// signOfLifeCommitTimeout is how long a keeper's page request may block while the circle commits a
	// record that the keeper is alive. That record cancels any claim to inherit the keeper's boxes.
	signOfLifeCommitTimeout = 3 * time.Second
	signOfLifeRetryDelay    = 10 * time.Second
	// maxInheritanceTimerSaveInterval is the longest interval at which this box updates and saves how long each
	// claim to inherit a dead keeper's boxes has waited. A power failure loses at most this much of
	// the counted time.
	maxInheritanceTimerSaveInterval = 10 * time.Minute
)

// RecordSignOfLife records that a user has been active, which proves that they are alive and
// cancels all claims to inherit their boxes. The claims are cancelled immediately or, if this box
// is cut off from the quorum, as soon as it reconnects, even after a restart.
func (manager *Manager) RecordSignOfLife(id ident.AccountID) {
	partitioned, relevant := manager.cfg.RaftNode.Partitioned(), false
	_ = manager.readState(func(v circlestate.View) error { // without a circle there are no inheritance claims
		_, isKeeper := v.Roster().KeeperKey(id)
		relevant = isKeeper && v.FormatLevel() >= MinFormatLevel && (partitioned || len(v.InheritancePetitions(id)) > 0)
		return nil
	})
	if !relevant || !manager.store.addSignOfLife(id) {
		return
	}
	manager.reportSignsOfLife(context.Background())
	sleep.Wake(manager.wakeup)
}

// reportSignsOfLife tells the circle which keepers have been active on this box, which cancels any
// claims to inherit their boxes. It reports whether all of these records were committed.
func (manager *Manager) reportSignsOfLife(ctx context.Context) (reported bool) {
	ctx, cancel := context.WithTimeout(ctx, signOfLifeCommitTimeout)
	defer cancel()
	for _, id := range manager.store.pendingSignsOfLife() {
		if manager.cfg.RaftNode.Partitioned() {
			return false
		}
		out, err := manager.cfg.RaftNode.ProposeCommand(ctx, circlestate.NewProofOfLifeCommand(id))
		if err != nil || out.Code == circlestate.InactiveBox {
			return false
		}
		manager.store.removeSignOfLife(id)
	}
	return true
}

// Run does the background work until ctx is done, and then returns nil. It tells the circle which
// keepers have been active and so are alive, completes the inheritance of a dead keeper's boxes
// once the waiting period is over, and revokes this box's open invitations when its keeper changes.
func (manager *Manager) Run(ctx context.Context) error {
	interval := min(maxInheritanceTimerSaveInterval, manager.cfg.InheritanceDelay/10)
	var previous roster.Box
	for last := time.Now(); ; {
		changed, timer := manager.cfg.RaftNode.CircleChanged(), (<-chan time.Time)(nil)
		previous = manager.revokeTicketsOnKeeperChange(previous)
		reported := manager.reportSignsOfLife(ctx)
		elapsed := min(time.Since(last), 2*interval) // cap the time that counts towards an inheritance's waiting period, in case the machine was suspended
		if last = time.Now(); !reported || manager.cfg.RaftNode.Partitioned() {
			elapsed = 0 // do not count this time: the keeper presumed dead may be active on another box
		}
		if manager.advanceInheritances(ctx, elapsed, interval) {
			timer = time.After(interval)
		}
		if !reported {
			timer = time.After(min(interval, signOfLifeRetryDelay))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-manager.wakeup:
		case <-timer:
		}
	}
}

// advanceInheritances adds elapsed to the waiting time of each fully signed claim to inherit a dead
// keeper's boxes, and completes the claims that have waited long enough. The waiting times are
// saved once per interval. It reports whether any claim was waiting.
func (manager *Manager) advanceInheritances(ctx context.Context, elapsed, interval time.Duration) bool {
	var waiting []circlestate.Petition
	err := manager.readState(func(v circlestate.View) error {
		for _, p := range v.Petitions() {
			if p.InheritanceDueAt == 0 || !v.BoxMayMeasureInheritanceWait(manager.cfg.BoxKey.BoxID(), p) {
				continue
			}
			if _, needs, err := v.Roster().MergeSignatures(p.RosterChange); err == nil && needs == 0 {
				waiting = append(waiting, p)
			}
		}
		return nil
	})
	if err != nil {
		return false
	}
	now := manager.cfg.Now().UnixMilli()
	for i, waited := range manager.store.advanceInheritanceTimers(waiting, elapsed, interval) {
		if p := waiting[i]; elapsed > 0 && waited >= manager.cfg.InheritanceDelay && now >= p.InheritanceDueAt {
			cmd := circlestate.Command{Time: now, SignPetition: &circlestate.SignPetition{RosterChange: p.RosterChange, AwaitedInheritanceDueAt: p.InheritanceDueAt}}
			if _, err := manager.cfg.RaftNode.ProposeCommand(ctx, cmd); err != nil && ctx.Err() == nil {
				manager.cfg.Logger.Warn("cannot complete inheritance", "err", err) // the next call retries
			}
		}
	}
	return len(waiting) > 0
}

// revokeTicketsOnKeeperChange revokes the open invitation tickets of this box if its keeper differs
// from the keeper in previous, the box's roster entry at the last call. It returns the entry to
// pass to the next call. Without this, a box that the old keeper prepared and pre-approved as a
// gift could join in the new keeper's name without anybody's approval.
func (manager *Manager) revokeTicketsOnKeeperChange(previous roster.Box) roster.Box {
	me, ok := manager.cfg.Circle.Roster().Box(manager.cfg.BoxKey.BoxID())
	if !ok {
		return previous
	}
	if previous.ID == "" || me.KeeperID == previous.KeeperID || me.KeeperChangeRev <= previous.KeeperChangeRev {
		return me
	}
	inviter := manager.cfg.Circle.Inviter()
	for _, issued := range inviter.Tickets() {
		if issued.State != pair.TicketOpen {
			continue
		}
		if err := inviter.RevokeTicket(issued.ID); err != nil {
			manager.cfg.Logger.Warn("cannot revoke an invitation of the previous keeper", "err", err)
			return previous // retry at the next change of the circle state
		}
	}
	return me
}
