package pair

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/wire"
)

// A ticket (an invitation with a secret) can authenticate protocols other than the joining of one
// new box, such as the merging of two circles. These protocols begin with the same handshake as
// pairing: helloMessage, challengeMessage and circleInfoRequest. After the handshake, the stream belongs
// to the calling code.

// OpenTicketStream opens a stream of the given protocol to the box that issued the invitation
// j.Ticket, which answers with [Inviter.AcceptTicketStream]. Both sides prove that they know the
// invitation's secret. Only the Host and Ticket fields of j are needed.
//
// The inviting box displays the same verification words as those returned, for users to compare. If
// the invitation is not valid any more, the error is a *RefusalError. The connection to the
// inviting box stays open until [DisconnectInviter] is called.
func OpenTicketStream(ctx context.Context, j Joiner, protocol string) (p2papi.Stream, []VerificationWord, error) {
	if err := DialInviter(ctx, j); err != nil {
		return nil, nil, err
	}
	s, err := j.Host.Open(ctx, j.Ticket.InviterID, protocol)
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
	return s, verificationWords(key, j.Ticket.InviterID, j.Host.Self()), nil
}

// DialInviter connects to the inviter through the addresses and the relay in the ticket. The
// connection stays open until [DisconnectInviter] is called.
func DialInviter(ctx context.Context, j Joiner) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return j.Host.ConnectPairingPartner(ctx, j.dialTargets()[0])
}

// FindInviter is like [DialInviter], but keeps trying for two minutes if a directory may still
// report the inviter's current addresses.
func FindInviter(ctx context.Context, j Joiner) error {
	ctx, cancel := context.WithTimeout(ctx, findInviterTimeout)
	defer cancel()
	for {
		err := DialInviter(ctx, j)
		if err == nil || !j.waitForDirectory(ctx) {
			return err
		}
	}
}

// waitForDirectory pauses between two attempts to reach the inviter. It returns false if another
// attempt is pointless, because ctx is done or no directory answers.
func (j *Joiner) waitForDirectory(ctx context.Context) bool {
	if !slices.ContainsFunc(j.Host.DirectoryStatuses(), func(s p2papi.DirectoryStatus) bool { return s.IsEnabled && !s.IsSilent }) {
		return false
	}
	j.Host.WaitForRoute(ctx, j.Ticket.InviterID, maxRetryDelay/3)
	return ctx.Err() == nil
}

// DisconnectInviter closes the connection that [OpenTicketStream] or [DialInviter] opened.
func DisconnectInviter(j Joiner) { j.Host.DisconnectPairingPartner(j.dialTargets()[0]) }

// AuthenticatedBox is a box that has proved that it knows the secret of an invitation (ticket).
type AuthenticatedBox struct {
	Box               ident.BoxID
	TicketID          string
	VerificationWords []VerificationWord // the remote box displays the same words
	IsTicketReserved  bool               // a user has approved this box, so the invitation is reserved for it; see [Inviter.ReserveTicket]
}

// AcceptTicketStream performs the inviter's side of the [OpenTicketStream] handshake. It sends a
// *RefusalError to the remote box as well as returning it, unless the remote box sent a malformed
// message.
func (inviter *Inviter) AcceptTicketStream(from ident.BoxID, s p2papi.Stream) (AuthenticatedBox, error) {
	s.SetDeadline(time.Now().Add(messageTimeout))
	if !inviter.cfg.Host.IsOverLink(s) {
		return AuthenticatedBox{}, p2papi.ErrOnlyPublicRelay
	}
	c, err := inviter.authenticateRemote(from, s)
	if r := asRefusal(err); r != nil && r.Code != CodeMalformed && wire.Write(s, inviterReply{RefusalCode: r.Code}) == nil {
		s.CloseWrite()
		s.Read(make([]byte, 1)) // wait until the remote box has read the refusal
	}
	return c, err
}

// authenticateRemote runs the inviting box's side of the handshake on s. It returns the remote box
// once that box has proved that it knows the secret of a valid invitation.
func (inviter *Inviter) authenticateRemote(from ident.BoxID, s p2papi.Stream) (AuthenticatedBox, error) {
	var h helloMessage
	if err := wire.Read(s, maxHelloSize, &h); err != nil || h.ProtocolVersion != protocolVersion {
		return AuthenticatedBox{}, &RefusalError{CodeMalformed}
	}
	state := inviter.cfg.Roster()
	if state == nil || !state.IsActive(inviter.cfg.Host.Self()) {
		return AuthenticatedBox{}, &RefusalError{CodeWrongCircle}
	}
	inviter.mu.Lock()
	t, refusal := inviter.ticketStore.findUsable(h.TicketID, from, state.Circle(), inviter.now())
	inviter.mu.Unlock()
	switch {
	case refusal != nil:
		return AuthenticatedBox{}, refusal
	case t.State == TicketUsed && !state.IsActive(from):
		return AuthenticatedBox{}, &RefusalError{CodeTicketUsed}
	}
	self := inviter.cfg.Host.Self()
	c := challengeMessage{CircleID: state.Circle(), CircleName: state.Name()}
	rand.Read(c.Nonce[:]) // never fails
	tr := handshakeTranscript{Role: "inviter", InviterID: self, JoinerID: from, JoinerNonce: h.Nonce, InviterNonce: c.Nonce, Body: c.encodeWithoutProof()}
	c.SecretProof = tr.mac(t.ProofKey)
	if err := wire.Write(s, inviterReply{Challenge: &c}); err != nil {
		return AuthenticatedBox{}, err
	}
	var q circleInfoRequest
	if err := wire.Read(s, maxInfoRequestSize, &q); err != nil {
		return AuthenticatedBox{}, err
	}
	tr.Role, tr.Body = "asker", append(c.encodeWithoutProof(), q.encodeWithoutProof()...)
	if !hmac.Equal(tr.mac(t.ProofKey), q.SecretProof) {
		return AuthenticatedBox{}, inviter.recordWrongProof(t.ID)
	}
	return AuthenticatedBox{from, t.ID, verificationWords(t.ProofKey, self, from), t.IsReservedForJoiner}, wire.Write(s, inviterReply{CircleInfo: &CircleInfo{}})
}

// ReserveTicket reserves the invitation (ticket) that the box c presented for that box alone, and
// makes it valid for GiftTicketTTL from the current time. It is called when a user has approved
// merging with that box's circle, whose keepers may need days to agree too. The ticket can still be
// revoked. The circle must use version 2 or higher of the stored data formats (format level 2).
func (inviter *Inviter) ReserveTicket(c AuthenticatedBox) error {
	return inviter.updateTicket(c, func(s *ticketRecord, now time.Time) {
		s.IsReservedForJoiner, s.ExpiresAt = true, now.Add(GiftTicketTTL).UnixMilli()
	})
}

// MarkTicketUsed records that the box c has used up the invitation (ticket) that it presented.
func (inviter *Inviter) MarkTicketUsed(c AuthenticatedBox) error {
	return inviter.updateTicket(c, func(s *ticketRecord, now time.Time) { s.State, s.EndedAt = TicketUsed, now.UnixMilli() })
}

// updateTicket records that the box c is using the invitation (ticket) that it presented, applies
// change to the ticket and saves it. It refuses all boxes that are waiting for approval to join
// with that ticket.
func (inviter *Inviter) updateTicket(c AuthenticatedBox, change func(*ticketRecord, time.Time)) error {
	defer inviter.notifyChanged()
	inviter.mu.Lock()
	defer inviter.mu.Unlock()
	now := inviter.now()
	s, refusal := inviter.ticketStore.findUsable(c.TicketID, c.Box, inviter.ticketStore.tickets[c.TicketID].CircleID, now)
	if refusal != nil {
		return refusal
	}
	s.JoinerBox = c.Box
	change(&s, now)
	if err := inviter.ticketStore.put(s, now); err != nil {
		return err
	}
	inviter.refuseWaitingJoiners(c.TicketID, "", CodeTicketUsed)
	inviter.updatePairingWindowLocked(now)
	return nil
}
