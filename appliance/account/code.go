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
	// ErrCodeMalformed says that a text is no code, or only a part of one.
	ErrCodeMalformed = errors.New("account: no code")
	// ErrCodeExpired says that the time of a code is over.
	ErrCodeExpired = errors.New("account: the code is too old")
	// ErrCodeUsed says that a code was used, or that the password changed since it was made.
	ErrCodeUsed = errors.New("account: the code was used")
	// ErrCodeNotSynced says that this box has not yet heard of the password for which the code was made.
	ErrCodeNotSynced = errors.New("account: the code is newer than what this box knows")
	// ErrCodeIssuerUnauthorized says that whoever had a code to a new password made may help no more; see CanAuthorizeReset.
	ErrCodeIssuerUnauthorized = errors.New("account: the maker of the code has no say")
	// ErrCodeFromOtherCircle says that no box of this circle made the code.
	ErrCodeFromOtherCircle = errors.New("account: the code was not made in this circle")
)

// CodePurpose says what a code opens.
type CodePurpose uint8

// The purposes. The numbers are part of codes and never change.
const (
	PurposeLogin         CodePurpose = 1 // log in on one more phone or computer
	PurposePasswordReset CodePurpose = 2 // choose a new password
)

// OneTimeCode lets whoever has it do one thing for one account, at any box of the circle: like a
// session it is signed by the box that made it, and the others ask nobody.
//
// It belongs to the account's password of that moment, so a new password ends it everywhere.
// That makes a code to a new password good for exactly one. One to log in changes nothing
// that all boxes know: it holds for minutes, and once at each box.
type OneTimeCode struct {
	Purpose  CodePurpose
	Account  circlestate.Account // as this box knows them
	IssuedBy ident.AccountID     // who had it made
	Expires  time.Time
}

// codePayload is what the box signs, in this order, big-endian: a third of what CBOR takes, since
// people scan codes, and send them in messages.
type codePayload struct {
	Purpose           CodePurpose
	Account, IssuedBy [8]byte
	BoxKeyPrefix      [2]byte // where the public key of the box begins
	Nonce             [2]byte // so that two codes of one second differ
	Epoch             uint32  // of the account
	Expires           uint32  // Unix time in seconds
}

const (
	codeSignaturePurpose = "redhen code"
	codeSize             = 1 + 8 + 8 + 2 + 2 + 4 + 4 + ed25519.SignatureSize
)

// IssueCode makes a code that holds for so long.
func (a *Authenticator) IssueCode(purpose CodePurpose, id, by ident.AccountID, lifetime time.Duration) (string, error) {
	user, err := a.accountByID(id)
	if err != nil {
		return "", err
	}
	c := codePayload{Purpose: purpose, Epoch: uint32(user.SessionEpoch), Expires: uint32(a.cfg.CircleTime().Add(lifetime).Unix())}
	copy(c.BoxKeyPrefix[:], a.cfg.Key.Public())
	rand.Read(c.Nonce[:]) // never fails (crypto/rand, Go 1.24)
	if _, err = hex.Decode(c.Account[:], []byte(id)); err == nil {
		_, err = hex.Decode(c.IssuedBy[:], []byte(by))
	}
	if err != nil || len(id) != 16 || len(by) != 16 {
		return "", fmt.Errorf("%w: %q, %q", ErrUnknownAccount, id, by)
	}
	b, err := binary.Append(nil, binary.BigEndian, c)
	if err != nil {
		return "", fmt.Errorf("account: code: %w", err)
	}
	return base64.RawURLEncoding.EncodeToString(append(b, a.cfg.Key.Sign(codeSignaturePurpose, b)...)), nil
}

// decodeCode reads a code, which is not to be believed yet.
func decodeCode(text string) (c codePayload, body, sig []byte, err error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) != codeSize {
		return c, nil, nil, ErrCodeMalformed
	}
	sigStart := codeSize - ed25519.SignatureSize
	if _, err := binary.Decode(b[:sigStart], binary.BigEndian, &c); err != nil {
		return c, nil, nil, ErrCodeMalformed
	}
	return c, b[:sigStart], b[sigStart:], nil
}

// VerifyCode reads a code by the directory at this box alone. The errors are ErrWrongClaimCode…, or the
// directory's.
func (a *Authenticator) VerifyCode(text string) (OneTimeCode, error) {
	b, body, sig, err := decodeCode(text)
	if err != nil {
		return OneTimeCode{}, err
	}
	var boxes []roster.Box
	c := OneTimeCode{Purpose: b.Purpose, IssuedBy: accountIDFromBytes(b.IssuedBy), Expires: time.Unix(int64(b.Expires), 0)}
	known, authorized := false, false
	err = a.readCircleState(func(v circlestate.View) {
		boxes = v.Roster().Members()
		c.Account, known = v.Account(accountIDFromBytes(b.Account))
		authorized = CanAuthorizeReset(v, c.IssuedBy, c.Account.ID)
	})
	if err != nil {
		return OneTimeCode{}, err
	}
	if err := verifyCodeSignature(boxes, b, body, sig); err != nil {
		return OneTimeCode{}, err
	}
	epoch := uint32(c.Account.SessionEpoch)
	switch {
	case a.cfg.CircleTime().After(c.Expires):
		return c, ErrCodeExpired
	case !known || b.Epoch > epoch:
		return c, ErrCodeNotSynced
	case c.Account.Removed || b.Epoch < epoch || a.usedCodes.wasUsed(text):
		return c, ErrCodeUsed
	case c.Purpose == PurposePasswordReset && !authorized:
		return c, ErrCodeIssuerUnauthorized
	}
	return c, nil
}

// verifyCodeSignature looks for the box that made the code. Only the word of a box that is in the circle
// counts: one that left could sign under any date.
func verifyCodeSignature(boxes []roster.Box, c codePayload, body, sig []byte) error {
	err := ErrCodeFromOtherCircle
	for _, box := range boxes {
		if key := box.ID.PublicKey(); bytes.HasPrefix(key, c.BoxKeyPrefix[:]) {
			if ident.Verify(key, codeSignaturePurpose, body, sig) {
				return nil
			}
			err = ErrCodeMalformed // mistyped
		}
	}
	return err
}

func accountIDFromBytes(b [8]byte) ident.AccountID { return ident.AccountID(hex.EncodeToString(b[:])) }

// verifyCodeForPurpose is VerifyCode for one purpose.
func (a *Authenticator) verifyCodeForPurpose(purpose CodePurpose, text string) (OneTimeCode, error) {
	c, err := a.VerifyCode(text)
	if err == nil && c.Purpose != purpose {
		err = ErrCodeMalformed
	}
	return c, err
}

// LoginByCode issues a session for a code, which is used up at this box.
func (a *Authenticator) LoginByCode(text string) (token string, s Session, err error) {
	c, err := a.verifyCodeForPurpose(PurposeLogin, text)
	if err != nil {
		return "", Session{}, err
	}
	if !a.usedCodes.tryUse(text, c.Expires) {
		return "", Session{}, ErrCodeUsed
	}
	token, s = a.startSession(c.Account)
	return token, s, nil
}

// ResetPasswordByCode makes the change that sets a new password by a code. It names the version of the
// account for which the code holds: of two such changes, at whatever boxes, one comes to pass.
func (a *Authenticator) ResetPasswordByCode(ctx context.Context, text, password string) (circlestate.PutAccount, OneTimeCode, error) {
	c, err := a.verifyCodeForPurpose(PurposePasswordReset, text)
	if err != nil {
		return circlestate.PutAccount{}, c, err
	}
	user := c.Account
	user.SealedKey = nil // lost with the old password
	change, err := a.buildPasswordChange(ctx, user, password)
	return change, c, err
}
