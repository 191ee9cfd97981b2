package pair

import (
	"crypto/hmac"
	"crypto/rand"
	"errors"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

// verifyJoiner continues the handshake after a joining box's first message h. It proves that this
// box knows the secret of the invitation t, sends the CircleInfo once the joining box has proved
// the same, and then reads and verifies the box's JoinApplication.
func (inviter *Inviter) verifyJoiner(state *roster.State, t ticketRecord, h helloMessage, from ident.BoxID, s p2papi.Stream) (*joinRequest, error) {
	self := inviter.cfg.Host.Self()
	me, _ := state.Box(self)
	previous, _ := state.Box(from)
	c := challengeMessage{CircleID: state.Circle(), CircleName: state.Name(), InviterBoxName: me.Name, JoinerRosterRevision: previous.StatusRevision}
	if t.GiftRecipient != "" {
		c.InviterKeeperID, c.InviterKeeperKey = me.KeeperID, me.KeeperKey
	}
	rand.Read(c.Nonce[:]) // never fails
	tr := handshakeTranscript{InviterID: self, JoinerID: from, JoinerNonce: h.Nonce, InviterNonce: c.Nonce}
	tr.Role, tr.Body = "inviter", c.encodeWithoutProof()
	c.SecretProof = tr.mac(t.ProofKey)
	if err := wire.Write(s, inviterReply{Challenge: &c}); err != nil {
		return nil, err
	}
	if err := inviter.sendCircleInfo(t, c, tr, wasAdmitted(state, t, from), s); err != nil {
		return nil, err
	}
	raw, err := wire.ReadFrame(s, maxApplicationSize)
	if !inviter.cfg.Host.IsOverLink(s) {
		// A box that was admitted now might never link, and would have used up the ticket.
		inviter.cfg.Host.RecordRelayedContact(from, t.ID)
		return nil, errRetryJoin
	}
	if errors.Is(err, wire.ErrTooLarge) {
		return nil, &RefusalError{CodeMalformed}
	}
	if err != nil {
		return nil, err
	}
	var a applicationMessage
	if err := wire.Unmarshal(raw, &a); err != nil {
		return nil, &RefusalError{CodeMalformed}
	}
	tr.Role, tr.Body = "joiner", append(c.encodeWithoutProof(), a.encodeWithoutProof()...)
	if !hmac.Equal(tr.mac(t.ProofKey), a.SecretProof) {
		return nil, inviter.recordWrongProof(t.ID)
	}
	v, err := inviter.validateApplication(state, t, c, a, from)
	if err != nil {
		return nil, err
	}
	v.HasExistingAccount, err = inviter.verifyKeeper(v.Application, a, tr)
	return v, err
}

// recordWrongProof counts a failed attempt to prove the secret of the invitation id, and locks the
// invitation at the fifth. It returns the refusal for the remote box, or the error from saving the
// count.
func (inviter *Inviter) recordWrongProof(id string) error {
	defer inviter.notifyChanged()
	inviter.mu.Lock()
	defer inviter.mu.Unlock()
	now := inviter.now()
	s := inviter.ticketStore.tickets[id]
	if s.State == TicketUsed {
		return &RefusalError{CodeWrongSecretProof}
	}
	s.WrongProofCount++
	code := CodeWrongSecretProof
	if s.WrongProofCount >= maxWrongProofs {
		s.State, s.EndedAt, code = TicketLocked, now.UnixMilli(), CodeTicketLocked
		inviter.refuseWaitingJoiners(id, "", CodeTicketLocked)
	}
	if err := inviter.ticketStore.put(s, now); err != nil {
		return err
	}
	return &RefusalError{code}
}

// validateApplication checks that the signed membership change in a matches the joining box's
// JoinApplication, and that the circle's membership state would accept the change. It returns the
// resulting join request.
func (inviter *Inviter) validateApplication(state *roster.State, t ticketRecord, c challengeMessage, a applicationMessage, from ident.BoxID) (*joinRequest, error) {
	var app JoinApplication
	if err := wire.Unmarshal(a.EncodedApplication, &app); err != nil || app.validate() != nil {
		return nil, &RefusalError{CodeMalformed}
	}
	if app.IsGift && (t.GiftRecipient == "" || app.KeeperID != c.InviterKeeperID || !app.KeeperKey.Equal(c.InviterKeeperKey)) {
		return nil, &RefusalError{CodeMalformed} // a box may join under the inviter's keeper only with an invitation issued for a gift
	}
	change, err := roster.Decode(a.EncodedAdmission)
	if err != nil {
		return nil, refusalFromRosterError(err)
	}
	body, err := change.AdmitBody()
	want := wire.MustMarshal(app.admitBody(c, inviter.cfg.Host.Self(), from))
	if err != nil || string(wire.MustMarshal(body)) != string(want) || !change.IsSignedBy(from.PublicKey()) {
		return nil, &RefusalError{CodeMalformed}
	}
	if !wasAdmitted(state, t, from) {
		if _, err := state.Apply(roster.AddSignature(change, inviter.cfg.Key)); err != nil {
			return nil, refusalFromRosterError(err)
		}
	}
	return &joinRequest{
		PendingJoin: PendingJoin{
			Box: from, TicketID: t.ID, Application: app, WaitingSince: time.Now(),
			VerificationWords: verificationWords(t.ProofKey, inviter.cfg.Host.Self(), from),
		},
		admissionChange: change,
		decisionCh:      make(chan joinDecision, 1),
	}, nil
}

// wasAdmitted reports whether the box from was already admitted with the invitation t, and only
// needs the Welcome message again. If this box lost power before it could mark the invitation as
// used, the membership list in state shows whether the admission happened.
func wasAdmitted(state *roster.State, t ticketRecord, from ident.BoxID) bool {
	return t.JoinerBox == from && (t.State == TicketUsed || t.State == TicketOpen && state.IsActive(from))
}

// admitBody returns the body of the membership change that admits joiner to the circle. The
// inviting and the joining box both sign it.
func (a JoinApplication) admitBody(c challengeMessage, inviter, joiner ident.BoxID) roster.AdmitBody {
	return roster.AdmitBody{
		Circle: c.CircleID, InviterBox: inviter, JoiningBox: joiner, BoxRevision: c.JoinerRosterRevision, BoxName: a.BoxName,
		House: a.HouseID, HouseName: a.HouseName, KeeperID: a.KeeperID, KeeperKey: a.KeeperKey, Time: a.JoinerTimeMillis,
		IsGift: a.IsGift,
	}
}
