package account

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// scopedTicketPayload is the signed part of a scoped ticket. The fields are encoded in this order,
// big-endian.
//
// A scoped ticket identifies a user to a single audience, its scope, and gives no access to the
// circle's own frontends. The scope is signed but not transmitted, so the verifier has to supply
// it. Any box can verify a scoped ticket. The ticket ends together with the session from which it
// was issued.
type scopedTicketPayload struct {
	Account             [8]byte
	IssuingBoxKeyPrefix [2]byte // the first bytes of the issuing box's public key
	AccountSessionEpoch uint64  // the account's SessionEpoch at issue; the ticket is invalid once that has increased
	SessionID           uint32  // the session from which the ticket was issued
	IssuedAt            uint32  // Unix time in seconds
	Nonce               [3]byte // makes two tickets from the same second differ
}

const (
	ticketSignaturePurpose = "redhen ticket"
	scopedTicketSize       = 8 + 2 + 8 + 4 + 4 + 3 + ed25519.SignatureSize
)

// IssueScopedTicket returns a signed ticket that identifies the user of session s to one audience,
// named by scope, and gives no other access. The session must have been verified, or have been
// returned by VerifyScopedTicket. The ticket consists of 124 URL-safe characters.
func (a *Authenticator) IssueScopedTicket(s Session, scope string) (string, error) {
	user, err := a.accountByID(s.Account)
	if err != nil {
		return "", err
	}
	t := scopedTicketPayload{AccountSessionEpoch: user.SessionEpoch, SessionID: s.id, IssuedAt: uint32(a.cfg.CircleTime().Unix())}
	copy(t.IssuingBoxKeyPrefix[:], a.cfg.BoxKey.Public())
	rand.Read(t.Nonce[:]) // never fails (crypto/rand, Go 1.24)
	id, err := hex.DecodeString(string(s.Account))
	if err != nil || len(id) != len(t.Account) {
		return "", fmt.Errorf("%w: %q", ErrUnknownAccount, s.Account)
	}
	copy(t.Account[:], id)
	b, err := binary.Append(nil, binary.BigEndian, t)
	if err != nil {
		return "", fmt.Errorf("account: ticket: %w", err)
	}
	return base64.RawURLEncoding.EncodeToString(append(b, a.cfg.BoxKey.Sign(ticketSignaturePurpose, append(bytes.Clone(b), scope...))...)), nil
}

// VerifyScopedTicket verifies a ticket for scope in the way that VerifySession verifies a token.
// The ticket is valid for maxAge after it was issued, and at most for SessionLifetime.
func (a *Authenticator) VerifyScopedTicket(text, scope string, maxAge time.Duration) (Session, error) {
	var t scopedTicketPayload
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) != scopedTicketSize {
		return Session{}, ErrInvalidSession
	}
	sigStart, err := binary.Decode(b, binary.BigEndian, &t)
	if err != nil {
		return Session{}, ErrInvalidSession
	}
	issued := time.Unix(int64(t.IssuedAt), 0)
	c := sessionClaims{Account: accountIDFromBytes(t.Account), SessionEpoch: t.AccountSessionEpoch, Issued: issued.UnixMilli(), Expires: issued.Add(SessionLifetime).UnixMilli() - int64(t.SessionID)}
	if c.IssuingBox, err = a.findTicketSigner(t, append(bytes.Clone(b[:sigStart]), scope...), b[sigStart:]); err != nil {
		return Session{}, err
	}
	if !a.cfg.CircleTime().Before(issued.Add(maxAge)) {
		return Session{}, fmt.Errorf("%w: expired", ErrInvalidSession)
	}
	return a.verifyClaims(c)
}

// RedeemScopedTicket is like VerifyScopedTicket, but accepts each ticket only once on this box.
func (a *Authenticator) RedeemScopedTicket(text, scope string, maxAge time.Duration) (Session, error) {
	s, err := a.VerifyScopedTicket(text, scope, maxAge)
	if err == nil && !a.usedCodesAndTickets.tryUse(tokenKey(text), s.Issued.Add(maxAge)) {
		return Session{}, fmt.Errorf("%w: used", ErrInvalidSession)
	}
	return s, err
}

// findTicketSigner returns the box that signed a ticket. It considers every box that has ever been
// in the circle.
func (a *Authenticator) findTicketSigner(t scopedTicketPayload, signed, sig []byte) (ident.BoxID, error) {
	boxes := []ident.BoxID{a.cfg.BoxKey.BoxID()}
	err := a.readCircleState(func(v circlestate.View) {
		for _, b := range v.Roster().AllBoxes() {
			if b.ID != boxes[0] {
				boxes = append(boxes, b.ID)
			}
		}
	})
	if err != nil {
		return "", err
	}
	for _, box := range boxes {
		if key := box.PublicKey(); bytes.HasPrefix(key, t.IssuingBoxKeyPrefix[:]) && ident.Verify(key, ticketSignaturePurpose, signed, sig) {
			return box, nil
		}
	}
	return "", fmt.Errorf("%w: signature does not verify", ErrInvalidSession)
}

// IsFormatLevelOneToken reports whether a session token is valid and was issued by a box with older
// software that reads only data format level 1. Only such a box issues tokens that last exactly
// SessionLifetime.
func (a *Authenticator) IsFormatLevelOneToken(token string) bool {
	s, err := a.VerifySession(token)
	return err == nil && s.Expires.Sub(s.Issued) == SessionLifetime
}
