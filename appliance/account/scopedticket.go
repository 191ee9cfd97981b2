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

// scopedTicketPayload is what a box signs for a ticket, in this order, big-endian. A ticket says who somebody is to one
// thing alone, its scope, and opens none of the circle's doors. The scope is signed and not sent: whoever
// checks a ticket names it. Any box can, and it ends with the session that it came from.
type scopedTicketPayload struct {
	Account      [8]byte
	BoxKeyPrefix [2]byte // where the public key of the box begins
	Epoch        uint64  // of the account
	SessionID    uint32  // of the session
	Issued       uint32  // Unix time in seconds
	Nonce        [3]byte // so that two tickets of one second differ
}

const (
	ticketSignaturePurpose = "redhen ticket"
	scopedTicketSize       = 8 + 2 + 8 + 4 + 4 + 3 + ed25519.SignatureSize
)

// IssueScopedTicket returns one for a session that was verified, or for what VerifyScopedTicket gave. It is 124 letters that may stand in an address.
func (a *Authenticator) IssueScopedTicket(s Session, scope string) (string, error) {
	user, err := a.accountByID(s.Account)
	if err != nil {
		return "", err
	}
	t := scopedTicketPayload{Epoch: user.SessionEpoch, SessionID: s.id, Issued: uint32(a.cfg.CircleTime().Unix())}
	copy(t.BoxKeyPrefix[:], a.cfg.Key.Public())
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
	return base64.RawURLEncoding.EncodeToString(append(b, a.cfg.Key.Sign(ticketSignaturePurpose, append(bytes.Clone(b), scope...))...)), nil
}

// VerifyScopedTicket checks a ticket for a scope as Verify checks a token. It holds for life, at most SessionLifetime.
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
	issued := time.Unix(int64(t.Issued), 0)
	c := sessionClaims{Account: accountIDFromBytes(t.Account), Epoch: t.Epoch, Issued: issued.UnixMilli(), Expires: issued.Add(SessionLifetime).UnixMilli() - int64(t.SessionID)}
	if c.IssuingBox, err = a.findTicketSigner(t, append(bytes.Clone(b[:sigStart]), scope...), b[sigStart:]); err != nil {
		return Session{}, err
	}
	if !a.cfg.CircleTime().Before(issued.Add(maxAge)) {
		return Session{}, fmt.Errorf("%w: expired", ErrInvalidSession)
	}
	return a.verifyClaims(c)
}

// RedeemScopedTicket is VerifyScopedTicket for one that works once at this box.
func (a *Authenticator) RedeemScopedTicket(text, scope string, maxAge time.Duration) (Session, error) {
	s, err := a.VerifyScopedTicket(text, scope, maxAge)
	if err == nil && !a.usedCodes.tryUse(text, s.Issued.Add(maxAge)) {
		return Session{}, fmt.Errorf("%w: used", ErrInvalidSession)
	}
	return s, err
}

// findTicketSigner finds the box that signed a ticket, among all that the circle ever had.
func (a *Authenticator) findTicketSigner(t scopedTicketPayload, signed, sig []byte) (ident.BoxID, error) {
	boxes := []ident.BoxID{a.cfg.Key.BoxID()}
	err := a.readCircleState(func(v circlestate.View) {
		for _, b := range v.Roster().Boxes() {
			if b.ID != boxes[0] {
				boxes = append(boxes, b.ID)
			}
		}
	})
	if err != nil {
		return "", err
	}
	for _, box := range boxes {
		if key := box.PublicKey(); bytes.HasPrefix(key, t.BoxKeyPrefix[:]) && ident.Verify(key, ticketSignaturePurpose, signed, sig) {
			return box, nil
		}
	}
	return "", fmt.Errorf("%w: signature does not verify", ErrInvalidSession)
}

// IsLevelOneToken reports whether a token holds, and was made by a box that reads only level 1.
func (a *Authenticator) IsLevelOneToken(token string) bool {
	s, err := a.VerifySession(token)
	return err == nil && s.Expires.Sub(s.Issued) == SessionLifetime
}
