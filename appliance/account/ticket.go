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

// ticketBody is what a box signs for a ticket, in this order, big-endian. A ticket says who somebody is to one
// thing alone, its scope, and opens none of the circle's doors. The scope is signed and not sent: whoever
// checks a ticket names it. Any box can, and it ends with the session that it came from.
type ticketBody struct {
	Account [8]byte
	Box     [2]byte // where the public key of the box begins
	Epoch   uint64  // of the account
	Number  uint32  // of the session
	Issued  uint32  // Unix time in seconds
	Nonce   [3]byte // so that two tickets of one second differ
}

const (
	ticketPurpose = "redhen ticket"
	ticketSize    = 8 + 2 + 8 + 4 + 4 + 3 + ed25519.SignatureSize
)

// Ticket returns one for a session that was verified, or for what OpenTicket gave. It is 124 letters that may stand in an address.
func (a *Accounts) Ticket(s Session, scope string) (string, error) {
	person, err := a.byID(s.Account)
	if err != nil {
		return "", err
	}
	t := ticketBody{Epoch: person.Epoch, Number: s.number, Issued: uint32(a.cfg.Date().Unix())}
	copy(t.Box[:], a.cfg.Key.Public())
	rand.Read(t.Nonce[:]) // never fails (crypto/rand, Go 1.24)
	id, err := hex.DecodeString(string(s.Account))
	if err != nil || len(id) != len(t.Account) {
		return "", fmt.Errorf("%w: %q", ErrUnknown, s.Account)
	}
	copy(t.Account[:], id)
	b, err := binary.Append(nil, binary.BigEndian, t)
	if err != nil {
		return "", fmt.Errorf("account: ticket: %w", err)
	}
	return base64.RawURLEncoding.EncodeToString(append(b, a.cfg.Key.Sign(ticketPurpose, append(bytes.Clone(b), scope...))...)), nil
}

// OpenTicket checks a ticket for a scope as Verify checks a token. It holds for life, at most SessionLife.
func (a *Accounts) OpenTicket(text, scope string, life time.Duration) (Session, error) {
	var t ticketBody
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) != ticketSize {
		return Session{}, ErrSession
	}
	cut, err := binary.Decode(b, binary.BigEndian, &t)
	if err != nil {
		return Session{}, ErrSession
	}
	issued := time.Unix(int64(t.Issued), 0)
	c := claims{Account: accountID(t.Account), Epoch: t.Epoch, Issued: issued.UnixMilli(), Expires: issued.Add(SessionLife).UnixMilli() - int64(t.Number)}
	if c.Box, err = a.signer(t, append(bytes.Clone(b[:cut]), scope...), b[cut:]); err != nil {
		return Session{}, err
	}
	if !a.cfg.Date().Before(issued.Add(life)) {
		return Session{}, fmt.Errorf("%w: expired", ErrSession)
	}
	return a.verify(c)
}

// SpendTicket is OpenTicket for one that works once at this box.
func (a *Accounts) SpendTicket(text, scope string, life time.Duration) (Session, error) {
	s, err := a.OpenTicket(text, scope, life)
	if err == nil && !a.codes.do(text, s.Issued.Add(life)) {
		return Session{}, fmt.Errorf("%w: used", ErrSession)
	}
	return s, err
}

// signer finds the box that signed a ticket, among all that the circle ever had.
func (a *Accounts) signer(t ticketBody, signed, sig []byte) (ident.BoxID, error) {
	boxes := []ident.BoxID{a.cfg.Key.BoxID()}
	err := a.look(func(v circlestate.View) {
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
		if key := box.PublicKey(); bytes.HasPrefix(key, t.Box[:]) && ident.Verify(key, ticketPurpose, signed, sig) {
			return box, nil
		}
	}
	return "", fmt.Errorf("%w: signature does not verify", ErrSession)
}

// FromLevelOne reports whether a token holds, and was made by a box that reads only level 1.
func (a *Accounts) FromLevelOne(token string) bool {
	s, err := a.Verify(token)
	return err == nil && s.Expires.Sub(s.Issued) == SessionLife
}
