package pair

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hmac"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

const (
	maxInfoRequestSize = 512
	maxCircleInfoSize  = 32 << 10
	maxLoginLen        = 64
	maxSealedKeySize   = 1 << 10
	maxDisclosedKeys   = 3 // accounts whose sealed key is shown to the holder of one ticket

	keeperSignaturePurpose = "redhen pair keeper"
)

// CircleInfo is what a joiner is told of the circle once it has proved that it knows the
// ticket's secret, and never before: where it could stand, and who is there already.
type CircleInfo struct {
	Houses          []House          `cbor:"1,keyasint,omitempty"` // that have boxes
	KeeperLogins    []string         `cbor:"2,keyasint,omitempty"` // login names of those who keep a box
	Account         *ExistingAccount `cbor:"3,keyasint,omitempty"` // the account of the login that was asked about; nil = none
	AlreadyAdmitted bool             `cbor:"4,keyasint,omitempty"` // the joiner was let in already, and comes for its welcome
}

// House is a house of the circle.
type House struct {
	ID   ident.HouseID `cbor:"1,keyasint"`
	Name string        `cbor:"2,keyasint"`
}

// ExistingAccount is an account of the circle. Whoever can open the sealed key, by the
// account's password, may bring a box under it.
type ExistingAccount struct {
	ID        ident.AccountID   `cbor:"1,keyasint"`
	KeeperKey ed25519.PublicKey `cbor:"2,keyasint,omitempty"` // of the keeper; nil = the account has none
	SealedKey []byte            `cbor:"3,keyasint,omitempty"` // the private half, opaque here; nil = lost
}

func (g CircleInfo) validate() error {
	if len(g.Houses) > p2p.MaxMembers || len(g.KeeperLogins) > p2p.MaxMembers {
		return fmt.Errorf("guide: %w", wire.ErrTooLarge)
	}
	for _, h := range g.Houses {
		if err := roster.ValidateName(h.Name); err != nil {
			return err
		}
	}
	for _, k := range g.KeeperLogins {
		if err := roster.ValidateName(k); err != nil {
			return err
		}
	}
	if k := g.Account; k != nil && (len(k.KeeperKey) != 0 && len(k.KeeperKey) != ed25519.PublicKeySize || len(k.SealedKey) > maxSealedKeySize) {
		return fmt.Errorf("guide: %w", wire.ErrTooLarge)
	}
	return nil
}

// infoRequest is what a joiner asks before it applies, with its proof.
type infoRequest struct {
	Proof []byte `cbor:"1,keyasint"`
	Login string `cbor:"2,keyasint,omitempty"` // of the keeper
}

func (q infoRequest) encodeWithoutProof() []byte {
	q.Proof = nil
	return wire.MustMarshal(q)
}

// sendCircleInfo answers a joiner's question, if it is proved; in says that it was let in.
func (d *Inviter) sendCircleInfo(t ticketRecord, c challengeMessage, tr transcript, alreadyAdmitted bool, s p2p.Stream) error {
	var q infoRequest
	if err := wire.Read(s, maxInfoRequestSize, &q); err != nil || len(q.Login) > maxLoginLen {
		return &RefusalError{CodeMalformed}
	}
	tr.Role, tr.Body = "asker", append(c.encodeWithoutProof(), q.encodeWithoutProof()...)
	if !hmac.Equal(tr.mac(t.ProofKey), q.Proof) {
		return d.recordWrongProof(t.ID)
	}
	g := d.circleInfo(q.Login)
	g.AlreadyAdmitted = alreadyAdmitted
	if g.Account != nil && len(g.Account.SealedKey) > 0 && !alreadyAdmitted {
		if err := d.recordKeyDisclosure(t, g.Account.ID); err != nil {
			return err
		}
	}
	return wire.Write(s, inviterReply{CircleInfo: &g})
}

// circleInfo is the guide of the circle as it is now.
func (d *Inviter) circleInfo(login string) CircleInfo {
	if d.cfg.CircleInfo == nil {
		return CircleInfo{}
	}
	return d.cfg.CircleInfo(login)
}

// recordKeyDisclosure notes that the holder of a ticket sees the sealed key of an account, at which
// passwords can be guessed without asking us. Who goes through the accounts with one
// ticket is no friend: it is burnt.
func (d *Inviter) recordKeyDisclosure(t ticketRecord, account ident.AccountID) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	s := d.store.tickets[t.ID]
	switch {
	case slices.Contains(s.DisclosedAccounts, account):
		return nil
	case s.State != TicketOpen:
		return &RefusalError{CodeTicketUsed}
	case len(s.DisclosedAccounts) < maxDisclosedKeys:
		s.DisclosedAccounts = append(slices.Clone(s.DisclosedAccounts), account)
		return d.store.put(s, now)
	}
	s.State, s.EndedAt = TicketLocked, now.UnixMilli()
	d.refuseWaiting(t.ID, "", CodeTicketLocked)
	if err := d.store.put(s, now); err != nil {
		return err
	}
	return &RefusalError{CodeTicketLocked}
}

// verifyKeeper checks that who applies under an account of the circle holds its
// keeper's key, which only the account's password opens. It reports whether the
// account is one of the circle; a new one is named by the application itself.
func (d *Inviter) verifyKeeper(app Application, a applicationMessage, tr transcript) (existing bool, err error) {
	if app.Gift || len(app.Account) > 0 && len(a.KeeperSignature) == 0 { // a gift names this box's own keeper; accept has seen to that
		return false, nil
	}
	k := d.circleInfo(app.KeeperName).Account
	if k == nil || len(app.Account) > 0 || k.ID != app.Keeper || !bytes.Equal(k.KeeperKey, app.KeeperKey) ||
		!ident.Verify(k.KeeperKey, keeperSignaturePurpose, tr.keeperMessage(a.Admission), a.KeeperSignature) {
		return false, &RefusalError{CodeKeeperKeyMismatch}
	}
	return true, nil
}

// keeperMessage is what the keeper's key signs: this admission, in this talk.
func (t transcript) keeperMessage(change []byte) []byte {
	t.Role, t.Body = "keeper", change
	return wire.MustMarshal(t)
}

// joinsExistingHouse reports whether the application names a house that has boxes.
func (a Application) joinsExistingHouse(state *roster.State) bool {
	h, ok := state.House(a.House)
	return ok && len(h.Boxes) > 0
}
