package pair

import (
	"time"

	"redhen/provision/ident"
	"redhen/provision/pair/ticket"
)

// TicketOptions sets the lifetime and the permissions of a new ticket, which is an invitation to
// join the circle.
type TicketOptions struct {
	TTL           time.Duration // 0 means ScreenTicketTTL
	AutoApprove   bool          // admit without asking a user, e.g. for a box prepared as a gift
	GiftRecipient string        // house or person that a gift box is for; if set, the box may join under the inviter's keeper
}

// IssueTicket creates a ticket, which is an invitation to join the circle. The ticket's secret is not
// stored: only the returned value contains it.
func (inviter *Inviter) IssueTicket(opts TicketOptions) (ticket.Ticket, error) {
	state := inviter.cfg.Roster()
	if state == nil {
		return ticket.Ticket{}, ErrNoCircle
	}
	if opts.TTL <= 0 {
		opts.TTL = ScreenTicketTTL
	}
	t, err := ticket.New(inviter.cfg.Host.Self(), ticket.NewSecret(), PrioritizeAddrs(inviter.cfg.Host.Addrs()), inviter.pickRelay())
	if err != nil {
		return ticket.Ticket{}, err
	}
	inviter.mu.Lock()
	now := inviter.now()
	s := ticketRecord{
		ID: t.ID(), ProofKey: deriveProofKey(t.Secret), CircleID: state.Circle(), AutoApprove: opts.AutoApprove, GiftRecipient: opts.GiftRecipient,
		IssuedAt: now.UnixMilli(), ExpiresAt: now.Add(opts.TTL).UnixMilli(), wasIssuedByThisProcess: true,
	}
	err = inviter.ticketStore.put(s, now)
	inviter.mu.Unlock()
	if err != nil {
		return ticket.Ticket{}, err
	}
	inviter.updatePairingWindow()
	inviter.notifyChanged()
	inviter.log.Info("ticket issued", "ticket", t.ID(), "expires", time.UnixMilli(s.ExpiresAt))
	return t, nil
}

// Tickets returns the invitations (tickets) of the last 60 days, oldest first. It also returns
// older ones that were issued for a gift box, a box prepared for a friend, if that box has never
// joined.
func (inviter *Inviter) Tickets() []IssuedTicket {
	inviter.mu.Lock()
	defer inviter.mu.Unlock()
	var out []IssuedTicket
	clockOffset := time.Since(inviter.now()).Round(time.Second).Milliseconds()
	for _, s := range sortedTickets(inviter.ticketStore.tickets) {
		out = append(out, s.shiftedBy(clockOffset).toIssuedTicket(inviter.outdatedBoxFor(s)))
	}
	return out
}

// RevokeTicket revokes the unused invitation (ticket) with the given ID, and refuses the boxes that have
// presented it and are waiting for approval.
func (inviter *Inviter) RevokeTicket(id string) error { return inviter.RejectTicket(id, "") }

// RejectTicket is like RevokeTicket, for an invitation whose holder a user has rejected. Otherwise
// that box, or anyone else with the secret, could ask again. The box is told that it was rejected.
// An invitation that is reserved for another box counts as used.
func (inviter *Inviter) RejectTicket(id string, rejected ident.BoxID) error {
	defer inviter.notifyChanged()
	inviter.mu.Lock()
	defer inviter.mu.Unlock()
	return inviter.revokeLocked(id, rejected)
}

// revokeLocked durably revokes an invitation, and refuses the waiting boxes other than rejected.
func (inviter *Inviter) revokeLocked(id string, rejected ident.BoxID) error {
	now := inviter.now()
	s, ok := inviter.ticketStore.tickets[id]
	if !ok || s.State != TicketOpen || s.IsReservedForJoiner && rejected != "" && rejected != s.JoinerBox {
		return ErrNoOpenTicket
	}
	s.State, s.EndedAt, s.rejectedBox = TicketRevoked, now.UnixMilli(), rejected
	if err := inviter.ticketStore.put(s, now); err != nil {
		return err
	}
	inviter.refuseWaitingJoiners(id, rejected, CodeTicketRevoked)
	inviter.updatePairingWindowLocked(now)
	return nil
}

// updatePairingWindow tells the host until when it must accept connections from invited boxes that are
// not members yet. It locks inviter.mu.
func (inviter *Inviter) updatePairingWindow() {
	inviter.mu.Lock()
	defer inviter.mu.Unlock()
	inviter.updatePairingWindowLocked(inviter.now())
}
