package pair

import (
	"time"

	"redhen/provision/ticket"
)

// TicketOptions sets the lifetime and the permissions of a new ticket.
type TicketOptions struct {
	TTL           time.Duration // 0 means ScreenTicketTTL
	AutoApprove   bool          // admit without asking a user; the giver of a gift may choose this
	GiftRecipient string        // house or person that the box is for; if set, the box needs no keeper of its own
}

// Issue creates a ticket. The secret is not stored: only the returned value contains it.
func (d *Inviter) Issue(opts TicketOptions) (ticket.Ticket, error) {
	state := d.cfg.Roster()
	if state == nil {
		return ticket.Ticket{}, ErrNoCircle
	}
	if opts.TTL <= 0 {
		opts.TTL = ScreenTicketTTL
	}
	t, err := ticket.New(d.cfg.Host.Self(), ticket.NewSecret(), prioritizeAddrs(d.cfg.Host.Addrs()), d.pickRelay())
	if err != nil {
		return ticket.Ticket{}, err
	}
	d.mu.Lock()
	now := d.now()
	s := ticketRecord{
		ID: t.ID(), ProofKey: deriveProofKey(t.Secret), Circle: state.Circle(), AutoApprove: opts.AutoApprove, GiftRecipient: opts.GiftRecipient,
		IssuedAt: now.UnixMilli(), ExpiresAt: now.Add(opts.TTL).UnixMilli(), issuedThisRun: true,
	}
	err = d.store.put(s, now)
	d.mu.Unlock()
	if err != nil {
		return ticket.Ticket{}, err
	}
	d.updateJoinWindow()
	d.notifyChanged()
	d.log.Info("ticket made", "ticket", t.ID(), "expires", time.UnixMilli(s.ExpiresAt))
	return t, nil
}

// Tickets returns the tickets of the last 60 days and those of gifts that have never joined, oldest
// first.
func (d *Inviter) Tickets() []IssuedTicket {
	d.mu.Lock()
	defer d.mu.Unlock()
	var out []IssuedTicket
	clockOffset := time.Since(d.now()).Round(time.Second).Milliseconds()
	for _, s := range sortedTickets(d.store.tickets) {
		out = append(out, s.shiftedBy(clockOffset).toIssuedTicket(d.outdatedBoxFor(s)))
	}
	return out
}

// Revoke revokes an open ticket and refuses the boxes that are waiting with it.
func (d *Inviter) Revoke(id string) error {
	d.mu.Lock()
	now := d.now()
	s, ok := d.store.tickets[id]
	if !ok || s.State != TicketOpen {
		d.mu.Unlock()
		return ErrNoTicket
	}
	s.State, s.EndedAt = TicketRevoked, now.UnixMilli()
	err := d.store.put(s, now)
	if err == nil {
		d.refuseWaiting(id, "", CodeTicketRevoked)
	}
	d.mu.Unlock()
	d.updateJoinWindow()
	d.notifyChanged()
	return err
}

// updateJoinWindow locks d.mu and calls updateJoinWindowLocked.
func (d *Inviter) updateJoinWindow() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.updateJoinWindowLocked(d.now())
}
