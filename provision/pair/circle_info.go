package pair

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hmac"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

const (
	maxInfoRequestSize        = 512
	maxCircleInfoSize         = 32 << 10
	maxLoginLen               = 64
	maxSealedKeySize          = 1 << 10
	maxKeysDisclosedPerTicket = 3 // password-encrypted account keys that one invitation may reveal

	keeperSignaturePurpose = "redhen pair keeper"
)

// CircleInfo describes the circle to a box that wants to join it: the houses that the box could
// join and the keepers who are already members. The inviting box sends it only after the joining
// box has proved that it knows the invitation's secret.
type CircleInfo struct {
	Houses                  []House          `cbor:"1,keyasint,omitempty"` // houses that have boxes
	KeeperLogins            []string         `cbor:"2,keyasint,omitempty"` // login names of the users who own a box
	RequestedAccount        *ExistingAccount `cbor:"3,keyasint,omitempty"` // account with the login name that the joining box sent; nil if none
	IsJoinerAlreadyAdmitted bool             `cbor:"4,keyasint,omitempty"` // the joining box is already a member and only lacks the Welcome message
}

// House identifies a house of the circle.
type House struct {
	ID   ident.HouseID `cbor:"1,keyasint"`
	Name string        `cbor:"2,keyasint"`
}

// ExistingAccount is an existing user account of the circle. Anyone who can decrypt SealedKey, the
// keeper's private key, with the account's password may add a box under this account.
type ExistingAccount struct {
	ID        ident.AccountID   `cbor:"1,keyasint"`
	KeeperKey ed25519.PublicKey `cbor:"2,keyasint,omitempty"` // public keeper key; nil if the account has none
	SealedKey []byte            `cbor:"3,keyasint,omitempty"` // encrypted private key, opaque here; nil if lost
}

func (c CircleInfo) validate() error {
	if len(c.Houses) > p2papi.MaxMembers || len(c.KeeperLogins) > p2papi.MaxMembers {
		return fmt.Errorf("circle info: %w", wire.ErrTooLarge)
	}
	for _, h := range c.Houses {
		if err := roster.ValidateName(h.Name); err != nil {
			return err
		}
	}
	for _, k := range c.KeeperLogins {
		if err := roster.ValidateName(k); err != nil {
			return err
		}
	}
	if k := c.RequestedAccount; k != nil && (len(k.KeeperKey) != 0 && len(k.KeeperKey) != ed25519.PublicKeySize || len(k.SealedKey) > maxSealedKeySize) {
		return fmt.Errorf("circle info: %w", wire.ErrTooLarge)
	}
	return nil
}

// circleInfoRequest asks the inviting box for the CircleInfo. The joining box sends it before its
// JoinApplication, together with a proof that it knows the invitation's secret.
type circleInfoRequest struct {
	SecretProof []byte `cbor:"1,keyasint"`
	KeeperLogin string `cbor:"2,keyasint,omitempty"` // login name of the joining box's keeper
}

func (r circleInfoRequest) encodeWithoutProof() []byte {
	r.SecretProof = nil
	return wire.MustMarshal(r)
}

// sendCircleInfo reads a joining box's request for the CircleInfo, and answers it if the request
// proves knowledge of the secret of the invitation t. The proof covers the challenge c and the
// handshake data tr. alreadyAdmitted says whether the box has been admitted with this invitation
// before.
func (inviter *Inviter) sendCircleInfo(t ticketRecord, c challengeMessage, tr handshakeTranscript, alreadyAdmitted bool, s p2papi.Stream) error {
	var q circleInfoRequest
	if err := wire.Read(s, maxInfoRequestSize, &q); err != nil || len(q.KeeperLogin) > maxLoginLen {
		return &RefusalError{CodeMalformed}
	}
	tr.Role, tr.Body = "asker", append(c.encodeWithoutProof(), q.encodeWithoutProof()...)
	if !hmac.Equal(tr.mac(t.ProofKey), q.SecretProof) {
		return inviter.recordWrongProof(t.ID)
	}
	g := inviter.circleInfo(q.KeeperLogin)
	g.IsJoinerAlreadyAdmitted = alreadyAdmitted
	if g.RequestedAccount != nil && len(g.RequestedAccount.SealedKey) > 0 && !alreadyAdmitted {
		if err := inviter.recordKeyDisclosure(t, g.RequestedAccount.ID); err != nil {
			return err
		}
	}
	return wire.Write(s, inviterReply{CircleInfo: &g})
}

// circleInfo returns the current description of the circle for a joining box, including the account
// with the given login name if there is one.
func (inviter *Inviter) circleInfo(login string) CircleInfo {
	if inviter.cfg.CircleInfo == nil {
		return CircleInfo{}
	}
	return inviter.cfg.CircleInfo(login)
}

// recordKeyDisclosure records that a box that presented the invitation t is about to receive an
// account's password-encrypted private key. Such a key allows offline password guessing. A box that
// requests the keys of more than maxKeysDisclosedPerTicket accounts with one invitation is therefore treated
// as hostile, and the invitation is locked.
func (inviter *Inviter) recordKeyDisclosure(t ticketRecord, account ident.AccountID) error {
	inviter.mu.Lock()
	defer inviter.mu.Unlock()
	now := inviter.now()
	s := inviter.ticketStore.tickets[t.ID]
	switch {
	case slices.Contains(s.KeyDisclosedAccounts, account):
		return nil
	case s.State != TicketOpen:
		return &RefusalError{CodeTicketUsed}
	case len(s.KeyDisclosedAccounts) < maxKeysDisclosedPerTicket:
		s.KeyDisclosedAccounts = append(slices.Clone(s.KeyDisclosedAccounts), account)
		return inviter.ticketStore.put(s, now)
	}
	s.State, s.EndedAt = TicketLocked, now.UnixMilli()
	inviter.refuseWaitingJoiners(t.ID, "", CodeTicketLocked)
	if err := inviter.ticketStore.put(s, now); err != nil {
		return err
	}
	return &RefusalError{CodeTicketLocked}
}

// verifyKeeper checks that a box that wants to join under an existing account has signed the
// handshake with that keeper's private key, which only the account's password can decrypt. It
// reports whether the account already exists in the circle. A new account needs no such check,
// because the application itself contains the account record.
func (inviter *Inviter) verifyKeeper(app JoinApplication, a applicationMessage, tr handshakeTranscript) (existing bool, err error) {
	if app.IsGift || len(app.NewAccountRecord) > 0 && len(a.KeeperSignature) == 0 { // a box prepared as a gift starts under the inviter's keeper; validateApplication checked that
		return false, nil
	}
	k := inviter.circleInfo(app.KeeperName).RequestedAccount
	if k == nil || len(app.NewAccountRecord) > 0 || k.ID != app.KeeperID || !bytes.Equal(k.KeeperKey, app.KeeperKey) ||
		!ident.Verify(k.KeeperKey, keeperSignaturePurpose, tr.keeperSigningInput(a.EncodedAdmission), a.KeeperSignature) {
		return false, &RefusalError{CodeKeeperKeyMismatch}
	}
	return true, nil
}

// keeperSigningInput returns the message that a keeper signs to add a box under an existing account. It
// combines change, the encoded membership change that admits the box, with the handshake data t, so
// that the signature is valid only in this handshake.
func (t handshakeTranscript) keeperSigningInput(change []byte) []byte {
	t.Role, t.Body = "keeper", change
	return wire.MustMarshal(t)
}

// joinsExistingHouse reports whether the application names a house that already has boxes.
func (a JoinApplication) joinsExistingHouse(state *roster.State) bool {
	h, ok := state.House(a.HouseID)
	return ok && len(h.ActiveBoxIDs) > 0
}
