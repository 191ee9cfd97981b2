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

// Errors for one-time codes (see OneTimeCode). Each error says what happened to the code, so that a
// frontend can tell the user what to do.
var (
	// ErrCodeMalformed means that the text is not a code, or is only part of one.
	ErrCodeMalformed = errors.New("account: malformed code")
	// ErrCodeExpired means that the code has expired.
	ErrCodeExpired = errors.New("account: the code has expired")
	// ErrCodeUsed means that the code has been used, or that the password has changed since the
	// code was issued.
	ErrCodeUsed = errors.New("account: the code was used")
	// ErrCodeNotSynced means that this box has not yet received the version of the account for
	// which the code was issued.
	ErrCodeNotSynced = errors.New("account: the code is newer than this box's circle state")
	// ErrCodeIssuerUnauthorized means that the user who requested a password reset code may no
	// longer authorize a reset. See CanAuthorizeReset.
	ErrCodeIssuerUnauthorized = errors.New("account: the issuer of the code is not authorized")
	// ErrCodeFromOtherCircle means that no box of this circle issued the code.
	ErrCodeFromOtherCircle = errors.New("account: the code was not made in this circle")
)

// CodePurpose says what a code allows its bearer to do.
type CodePurpose uint8

// The purposes of codes. The numeric values are encoded in codes and must never change.
const (
	PurposeLogin         CodePurpose = 1 // log in on another phone or computer
	PurposePasswordReset CodePurpose = 2 // choose a new password
	PurposeConfirmation  CodePurpose = 3 // stand in for the password once; see [PasskeyAuthenticator.FinishConfirmation]
)

// OneTimeCode lets its bearer do one thing for one account, on any box of the circle. Like a
// session, it is signed by the box that issued it, and every other box verifies it locally.
//
// A code is tied to the password that the account had when the code was issued, so a new password
// invalidates it everywhere. A password reset code therefore works exactly once. A login code does
// not change the circle state. It is valid for minutes, and once on each box.
type OneTimeCode struct {
	Purpose  CodePurpose
	Account  circlestate.Account // the account as this box knows it
	IssuedBy ident.AccountID     // the user who requested the code
	Expires  time.Time
}

// oneTimeCodePayload is the signed part of a code. The fields are encoded in this order, big-endian. That
// takes a third of the size of CBOR, which matters because users scan codes and send them in
// messages.
type oneTimeCodePayload struct {
	Purpose             CodePurpose
	Account, IssuedBy   [8]byte
	IssuingBoxKeyPrefix [2]byte // the first bytes of the issuing box's public key
	Nonce               [2]byte // makes two codes from the same second differ
	AccountSessionEpoch uint32  // the account's SessionEpoch at issue; a password change increases it and invalidates the code
	Expires             uint32  // Unix time in seconds
}

const (
	oneTimeCodeSignaturePurpose = "redhen code"
	oneTimeCodeSize             = 1 + 8 + 8 + 2 + 2 + 4 + 4 + ed25519.SignatureSize
)

// IssueCode returns a code for the account id that is valid for the given lifetime. The code
// records by as the user who requested it.
func (a *Authenticator) IssueCode(purpose CodePurpose, id, by ident.AccountID, lifetime time.Duration) (string, error) {
	user, err := a.accountByID(id)
	if err != nil {
		return "", err
	}
	c := oneTimeCodePayload{Purpose: purpose, AccountSessionEpoch: uint32(user.SessionEpoch), Expires: uint32(a.cfg.CircleTime().Add(lifetime).Unix())}
	copy(c.IssuingBoxKeyPrefix[:], a.cfg.BoxKey.Public())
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
	return base64.RawURLEncoding.EncodeToString(append(b, a.cfg.BoxKey.Sign(oneTimeCodeSignaturePurpose, b)...)), nil
}

// decodeCode parses a code without verifying it.
func decodeCode(text string) (c oneTimeCodePayload, body, sig []byte, err error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(b) != oneTimeCodeSize {
		return c, nil, nil, ErrCodeMalformed
	}
	sigStart := oneTimeCodeSize - ed25519.SignatureSize
	if _, err := binary.Decode(b[:sigStart], binary.BigEndian, &c); err != nil {
		return c, nil, nil, ErrCodeMalformed
	}
	return c, b[:sigStart], b[sigStart:], nil
}

// VerifyCode verifies a one-time code using only this box's circle state. The error is
// ErrCodeMalformed, another of the code errors declared with it, or an error from reading the
// circle state.
func (a *Authenticator) VerifyCode(text string) (OneTimeCode, error) {
	b, body, sig, err := decodeCode(text)
	if err != nil {
		return OneTimeCode{}, err
	}
	var boxes []roster.Box
	c := OneTimeCode{Purpose: b.Purpose, IssuedBy: accountIDFromBytes(b.IssuedBy), Expires: time.Unix(int64(b.Expires), 0)}
	known, authorized := false, false
	err = a.readCircleState(func(v circlestate.View) {
		boxes = v.Roster().ActiveBoxes()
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
	case !known || b.AccountSessionEpoch > epoch:
		return c, ErrCodeNotSynced
	case c.Account.IsRemoved || b.AccountSessionEpoch < epoch || a.usedCodesAndTickets.wasUsed(tokenKey(text)):
		return c, ErrCodeUsed
	case c.Purpose == PurposePasswordReset && !authorized:
		return c, ErrCodeIssuerUnauthorized
	}
	return c, nil
}

// verifyCodeSignature checks that sig is a signature of body, the encoded form of the one-time code
// c, by one of boxes. Only current members of the circle count, because a box that has left could
// backdate a code to the time when it was a member.
func verifyCodeSignature(boxes []roster.Box, c oneTimeCodePayload, body, sig []byte) error {
	err := ErrCodeFromOtherCircle
	for _, box := range boxes {
		if key := box.ID.PublicKey(); bytes.HasPrefix(key, c.IssuingBoxKeyPrefix[:]) {
			if ident.Verify(key, oneTimeCodeSignaturePurpose, body, sig) {
				return nil
			}
			err = ErrCodeMalformed // the key prefix matches a box of this circle, so the code was probably mistyped
		}
	}
	return err
}

func accountIDFromBytes(b [8]byte) ident.AccountID { return ident.AccountID(hex.EncodeToString(b[:])) }

// verifyCodeForPurpose is like VerifyCode, but also requires the given purpose.
func (a *Authenticator) verifyCodeForPurpose(purpose CodePurpose, text string) (OneTimeCode, error) {
	c, err := a.VerifyCode(text)
	if err == nil && c.Purpose != purpose {
		err = ErrCodeMalformed
	}
	return c, err
}

// LoginByCode issues a session in exchange for a login code. The code cannot be used again on this
// box.
func (a *Authenticator) LoginByCode(text string) (token string, s Session, err error) {
	c, err := a.verifyCodeForPurpose(PurposeLogin, text)
	if err != nil {
		return "", Session{}, err
	}
	if !a.usedCodesAndTickets.tryUse(tokenKey(text), c.Expires) {
		return "", Session{}, ErrCodeUsed
	}
	token, s = a.startSession(c.Account)
	return token, s, nil
}

// ResetPasswordByCode returns an account update that sets a new password, authorized by the
// password reset code in text. The update applies only if the account still has the version that
// was read here. If the code is used twice, even on different boxes, only one update therefore
// takes effect.
func (a *Authenticator) ResetPasswordByCode(ctx context.Context, text, password string) (circlestate.PutAccount, OneTimeCode, error) {
	c, err := a.verifyCodeForPurpose(PurposePasswordReset, text)
	if err != nil {
		return circlestate.PutAccount{}, c, err
	}
	user := c.Account
	user.SealedKeeperKey = nil // the signing key is encrypted with the forgotten password, so it is lost
	change, err := a.buildPasswordChange(ctx, user, password)
	return change, c, err
}
