package pair

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/wire"
)

// A ticket also opens other talks than that of one fresh box, such as that of a whole circle. They begin
// alike, with hello, challenge and question; then the stream is the callers' own.

// OpenTicketStream opens a stream of a protocol to the inviter, who answers with Hear, and has both prove that they know the
// ticket's secret. Of the Joiner it needs Host and Ticket. The words are those that the inviter shows. A
// ticket that is good no more is a *Refusal. The way to the inviter stays open until DisconnectInviter.
func OpenTicketStream(ctx context.Context, j Joiner, protocol string) (p2p.Stream, []VerificationWord, error) {
	if err := DialInviter(ctx, j); err != nil {
		return nil, nil, err
	}
	s, err := j.Host.Open(ctx, j.Ticket.Inviter, protocol)
	if err != nil {
		return nil, nil, err
	}
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	s.SetDeadline(time.Now().Add(messageTimeout))
	key := deriveProofKey(j.Ticket.Secret)
	c, tr, err := j.exchangeHello(s)
	if err == nil {
		_, err = j.requestCircleInfo(s, c, tr, key)
	}
	if err != nil {
		s.Reset()
		return nil, nil, err
	}
	return s, verificationWords(key, j.Ticket.Inviter, j.Host.Self()), nil
}

// DialInviter connects to the inviter by the ways of the ticket, until DisconnectInviter.
func DialInviter(ctx context.Context, j Joiner) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return j.Host.ConnectPartner(ctx, j.dialTargets()[0])
}

// DisconnectInviter ends what Call or Dial began.
func DisconnectInviter(j Joiner) { j.Host.DisconnectPartner(j.dialTargets()[0]) }

// AuthenticatedBox is a box that has proved to know the secret of a ticket.
type AuthenticatedBox struct {
	Box               ident.BoxID
	TicketID          string             // its ID
	VerificationWords []VerificationWord // the caller shows the same
	TicketReserved    bool               // a person has said yes to this box; see Promise
}

// AcceptTicketStream answers a Call. The caller is told of a *Refusal, unless it talks nonsense.
func (d *Inviter) AcceptTicketStream(from ident.BoxID, s p2p.Stream) (AuthenticatedBox, error) {
	s.SetDeadline(time.Now().Add(messageTimeout))
	c, err := d.authenticateRemote(from, s)
	if r := asRefusal(err); r != nil && r.Code != CodeMalformed && wire.Write(s, inviterReply{RefusalCode: r.Code}) == nil {
		s.CloseWrite()
		s.Read(make([]byte, 1)) // until the caller has taken it
	}
	return c, err
}

func (d *Inviter) authenticateRemote(from ident.BoxID, s p2p.Stream) (AuthenticatedBox, error) {
	var h helloMessage
	if err := wire.Read(s, maxHelloSize, &h); err != nil || h.Version != protocolVersion {
		return AuthenticatedBox{}, &RefusalError{CodeMalformed}
	}
	state := d.cfg.Roster()
	if state == nil {
		return AuthenticatedBox{}, &RefusalError{CodeWrongCircle}
	}
	d.mu.Lock()
	t, refusal := d.store.findUsable(h.TicketID, from, state.Circle(), d.now())
	d.mu.Unlock()
	switch {
	case refusal != nil:
		return AuthenticatedBox{}, refusal
	case t.State == TicketUsed && !state.IsActive(from):
		return AuthenticatedBox{}, &RefusalError{CodeTicketUsed}
	}
	self := d.cfg.Host.Self()
	c := challengeMessage{Circle: state.Circle(), CircleName: state.Name()}
	rand.Read(c.Nonce[:]) // never fails
	tr := transcript{Role: "inviter", Inviter: self, Joiner: from, JoinerNonce: h.Nonce, InviterNonce: c.Nonce, Body: c.encodeWithoutProof()}
	c.Proof = tr.mac(t.ProofKey)
	if err := wire.Write(s, inviterReply{Challenge: &c}); err != nil {
		return AuthenticatedBox{}, err
	}
	var q infoRequest
	if err := wire.Read(s, maxInfoRequestSize, &q); err != nil {
		return AuthenticatedBox{}, err
	}
	tr.Role, tr.Body = "asker", append(c.encodeWithoutProof(), q.encodeWithoutProof()...)
	if !hmac.Equal(tr.mac(t.ProofKey), q.Proof) {
		return AuthenticatedBox{}, d.recordWrongProof(t.ID)
	}
	return AuthenticatedBox{from, t.ID, verificationWords(t.ProofKey, self, from), t.Reserved}, wire.Write(s, inviterReply{CircleInfo: &CircleInfo{}})
}

// ReserveTicket keeps an open ticket for the caller alone, for GiftTicketTTL from now on: a person has said yes, and
// the caller's friends may take days to. It can still be taken back. Only for a circle of level 2.
func (d *Inviter) ReserveTicket(c AuthenticatedBox) error {
	return d.updateTicket(c, func(s *ticketRecord, now time.Time) {
		s.Reserved, s.ExpiresAt = true, now.Add(GiftTicketTTL).UnixMilli()
	})
}

// MarkTicketUsed notes that the caller has used its ticket up.
func (d *Inviter) MarkTicketUsed(c AuthenticatedBox) error {
	return d.updateTicket(c, func(s *ticketRecord, now time.Time) { s.State, s.EndedAt = TicketUsed, now.UnixMilli() })
}

func (d *Inviter) updateTicket(c AuthenticatedBox, change func(*ticketRecord, time.Time)) error {
	defer d.notifyChanged()
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	s, refusal := d.store.findUsable(c.TicketID, c.Box, d.store.tickets[c.TicketID].Circle, now)
	if refusal != nil {
		return refusal
	}
	s.Box = c.Box
	change(&s, now)
	if err := d.store.put(s, now); err != nil {
		return err
	}
	d.refuseWaiting(c.TicketID, "", CodeTicketUsed)
	d.updateJoinWindowLocked(now)
	return nil
}
