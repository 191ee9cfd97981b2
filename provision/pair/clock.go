package pair

import (
	"context"
	"time"

	"redhen/provision/p2p/p2papi"
	"redhen/provision/sleep"
)

const (
	clockJumpThreshold = time.Minute // larger wall-clock changes count as a clock jump
	clockCheckInterval = 10 * time.Second
)

// Run watches for jumps of the wall clock. After each jump it adjusts the expiry times of the
// invitations (tickets), and the period in which invited boxes may connect. It returns nil when ctx
// is done.
func (inviter *Inviter) Run(ctx context.Context) error {
	for {
		if sleep.For(ctx, clockCheckInterval) != nil {
			return nil
		}
		inviter.mu.Lock()
		inviter.now()
		inviter.mu.Unlock()
	}
}

// now returns the wall-clock time. If the clock has jumped since the last call, it shifts the
// timestamps of the invitations (tickets) that this process issued by the same amount, so that
// their remaining lifetime stays the same. Only for those tickets is the true age known. The caller
// must hold inviter.mu, and must call this method before it reads a ticket.
func (inviter *Inviter) now() time.Time {
	now := inviter.cfg.Now().Round(0)
	jump := now.Sub(inviter.lastWallTime) - time.Since(inviter.lastClockCheck)
	inviter.lastWallTime, inviter.lastClockCheck = now, time.Now()
	if jump.Abs() > clockJumpThreshold {
		if err := inviter.ticketStore.shiftTimestamps(jump.Milliseconds()); err != nil {
			inviter.log.Warn("cannot save ticket timestamps after a clock jump", "err", err)
		}
		inviter.updatePairingWindowLocked(now)
	}
	return now
}

// updatePairingWindowLocked tells the host until when it must accept connections from boxes that are
// not members, and which tickets they may hold. The caller must hold inviter.mu.
func (inviter *Inviter) updatePairingWindowLocked(now time.Time) {
	until := inviter.ticketStore.pairingWindowEnd(now)
	if !until.IsZero() {
		until = time.Now().Add(until.Sub(now))
	}
	inviter.cfg.Host.OpenPairingWindow(until)
	var open []p2papi.OpenTicket
	for _, s := range inviter.ticketStore.tickets {
		left := time.UnixMilli(s.validUntil()).Add(pairingWindowGracePeriod).Sub(now)
		if left > 0 && s.EndedAt <= now.Add(GiftTicketTTL).UnixMilli() {
			open = append(open, p2papi.OpenTicket{ID: s.ID, ProofKey: s.ProofKey, Until: time.Now().Add(left), Joiner: s.JoinerBox})
		}
	}
	inviter.cfg.Host.SetOpenTickets(open)
}
