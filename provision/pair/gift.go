package pair

import "strings"

// giftNameSeparator separates the two names in [TicketOptions.GiftRecipient]. No valid name
// contains it. The names share one field, so that older releases can still read the stored tickets.
const giftNameSeparator = "\t"

// GiftRecipient returns the value of [TicketOptions.GiftRecipient] for a gift that goes to person
// at house.
func GiftRecipient(house, person string) string { return house + giftNameSeparator + person }

// GiftNames returns the house and the person that the ticket's gift is for. Both are empty for an
// ordinary invitation, and person is empty if an older release issued the ticket.
func (t IssuedTicket) GiftNames() (house, person string) {
	house, person, _ = strings.Cut(t.GiftRecipient, giftNameSeparator)
	return house, person
}

// ExtendGiftTicket makes the unused ticket of a gift valid for GiftTicketTTL from now, even if it
// has expired. It returns ErrNoOpenTicket for any other ticket.
func (inviter *Inviter) ExtendGiftTicket(id string) error {
	defer inviter.notifyChanged()
	defer inviter.updatePairingWindow()
	inviter.mu.Lock()
	defer inviter.mu.Unlock()
	now := inviter.now()
	s, ok := inviter.ticketStore.tickets[id]
	if !ok || s.State != TicketOpen || s.GiftRecipient == "" {
		return ErrNoOpenTicket
	}
	s.ExpiresAt, s.wasIssuedByThisProcess = now.Add(GiftTicketTTL).UnixMilli(), true
	return inviter.ticketStore.put(s, now)
}
