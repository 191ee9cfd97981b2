package account

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// Errors of codes: each says what became of one, so that a door can say what to do.
var (
	// ErrCodeText says that a text is no code, or only a part of one.
	ErrCodeText = errors.New("account: no code")
	// ErrCodeLate says that the time of a code is over.
	ErrCodeLate = errors.New("account: the code is too old")
	// ErrCodeUsed says that a code was used, or that the password changed since it was made.
	ErrCodeUsed = errors.New("account: the code was used")
	// ErrCodeEarly says that this box has not yet heard of the password for which the code was made.
	ErrCodeEarly = errors.New("account: the code is newer than what this box knows")
	// ErrCodeMaker says that whoever had a code to a new password made may help no more; see MayHelp.
	ErrCodeMaker = errors.New("account: the maker of the code has no say")
	// ErrCodeStranger says that no box of this circle made the code.
	ErrCodeStranger = errors.New("account: the code was not made in this circle")
)

// Purpose says what a code opens.
type Purpose uint8

// The purposes. The numbers are part of codes and never change.
const (
	ToEnter Purpose = 1 // log in on one more phone or computer
	ToReset Purpose = 2 // choose a new password
)

// Code lets whoever has it do one thing for one account, at any box of the circle: like a
// session it is signed by the box that made it, and the others ask nobody.
//
// It belongs to the account's password of that moment, so a new password ends it everywhere.
// That makes a code to a new password good for exactly one. One to log in changes nothing
// that all boxes know: it holds for minutes, and once at each box.
type Code struct {
	Purpose Purpose
	Person  circlestate.Account // as this box knows them
	By      ident.AccountID     // who had it made
	Until   time.Time
}

// codeBody is what the box signs, in this order, big-endian: a third of what CBOR takes, since
// people scan codes, and send them in messages.
type codeBody struct {
	Purpose     Purpose
	Account, By [8]byte
	Box         [2]byte // where the public key of the box begins
	Nonce       [2]byte // so that two codes of one second differ
	Epoch       uint32  // of the account
	Until       uint32  // Unix time in seconds
}

const (
	codePurpose = "redhen code"
	codeSize    = 1 + 8 + 8 + 2 + 2 + 4 + 4 + ed25519.SignatureSize
)

// IssueCode makes a code that holds for so long.
func (a *Accounts) IssueCode(what Purpose, id, by ident.AccountID, life time.Duration) (string, error) {
	person, err := a.byID(id)
	if err != nil {
		return "", err
	}
	c := codeBody{Purpose: what, Epoch: uint32(person.Epoch), Until: uint32(a.cfg.Date().Add(life).Unix())}
	copy(c.Box[:], a.cfg.Key.Public())
	rand.Read(c.Nonce[:]) // never fails (crypto/rand, Go 1.24)
	if _, err = hex.Decode(c.Account[:], []byte(id)); err == nil {
		_, err = hex.Decode(c.By[:], []byte(by))
	}
	if err != nil || len(id) != 16 || len(by) != 16 {
		return "", fmt.Errorf("%w: %q, %q", ErrUnknown, id, by)
	}
	b, err := binary.Append(nil, binary.BigEndian, c)
	if err != nil {
		return "", fmt.Errorf("account: code: %w", err)
	}
	return base64.RawURLEncoding.EncodeToString(append(b, a.cfg.Key.Sign(codePurpose, b)...)), nil
}

// decodeCode reads a code, which is not to be believed yet.
func decodeCode(text string) (c codeBody, body, sig []byte, err error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) != codeSize {
		return c, nil, nil, ErrCodeText
	}
	cut := codeSize - ed25519.SignatureSize
	if _, err := binary.Decode(b[:cut], binary.BigEndian, &c); err != nil {
		return c, nil, nil, ErrCodeText
	}
	return c, b[:cut], b[cut:], nil
}

// OpenCode reads a code by the directory at this box alone. The errors are ErrCode…, or the
// directory's.
func (a *Accounts) OpenCode(text string) (Code, error) {
	b, body, sig, err := decodeCode(text)
	if err != nil {
		return Code{}, err
	}
	var boxes []roster.Box
	c := Code{Purpose: b.Purpose, By: accountID(b.By), Until: time.Unix(int64(b.Until), 0)}
	known, mayHelp := false, false
	err = a.look(func(v circlestate.View) {
		boxes = v.Roster().Members()
		c.Person, known = v.Account(accountID(b.Account))
		mayHelp = MayHelp(v, c.By, c.Person.ID)
	})
	if err != nil {
		return Code{}, err
	}
	if err := signedBy(boxes, b, body, sig); err != nil {
		return Code{}, err
	}
	epoch := uint32(c.Person.Epoch)
	switch {
	case a.cfg.Date().After(c.Until):
		return c, ErrCodeLate
	case !known || b.Epoch > epoch:
		return c, ErrCodeEarly
	case c.Person.Removed || b.Epoch < epoch || a.codes.has(text):
		return c, ErrCodeUsed
	case c.Purpose == ToReset && !mayHelp:
		return c, ErrCodeMaker
	}
	return c, nil
}

// signedBy looks for the box that made the code. Only the word of a box that is in the circle
// counts: one that left could sign under any date.
func signedBy(boxes []roster.Box, c codeBody, body, sig []byte) error {
	err := ErrCodeStranger
	for _, box := range boxes {
		if key := box.ID.PublicKey(); bytes.HasPrefix(key, c.Box[:]) {
			if ident.Verify(key, codePurpose, body, sig) {
				return nil
			}
			err = ErrCodeText // mistyped
		}
	}
	return err
}

func accountID(b [8]byte) ident.AccountID { return ident.AccountID(hex.EncodeToString(b[:])) }

// openFor is OpenCode for one purpose.
func (a *Accounts) openFor(what Purpose, text string) (Code, error) {
	c, err := a.OpenCode(text)
	if err == nil && c.Purpose != what {
		err = ErrCodeText
	}
	return c, err
}

// LoginByCode issues a session for a code, which is used up at this box.
func (a *Accounts) LoginByCode(text string) (token string, s Session, err error) {
	c, err := a.openFor(ToEnter, text)
	if err != nil {
		return "", Session{}, err
	}
	if !a.codes.do(text, c.Until) {
		return "", Session{}, ErrCodeUsed
	}
	token, s = a.begin(c.Person)
	return token, s, nil
}

// ResetByCode makes the change that sets a new password by a code. It names the version of the
// account for which the code holds: of two such changes, at whatever boxes, one comes to pass.
func (a *Accounts) ResetByCode(ctx context.Context, text, password string) (circlestate.PutAccount, Code, error) {
	c, err := a.openFor(ToReset, text)
	if err != nil {
		return circlestate.PutAccount{}, c, err
	}
	person := c.Person
	person.SealedKey = nil // lost with the old password
	change, err := a.withPassword(ctx, person, password)
	return change, c, err
}
