package pair

import (
	"time"

	"redhen/provision/ticket"
)

// TicketOptions say what a ticket is good for.
type TicketOptions struct {
	TTL           time.Duration // 0 = ScreenTicketTTL
	AutoApprove   bool          // let the box in without asking a person: a gift whose giver said so
	GiftRecipient string        // the house or person that the box is for: it may come without a keeper of its own
}

// Issue makes a ticket. Only the returned value holds the secret.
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

// Tickets returns the tickets of the last 60 days and of gifts that never came, the oldest first.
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

// Revoke takes an open ticket back; who waits with it is refused.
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

func (d *Inviter) updateJoinWindow() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.updateJoinWindowLocked(d.now())
}
