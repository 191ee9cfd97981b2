package account

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// ConfirmationLifetime is how long a confirmation with a passkey is valid.
	ConfirmationLifetime = 5 * time.Minute
	// minConfirmingPasskeyAge is how old a passkey must be to stand in for the password. At a box of
	// format level 3, a session is enough to add a passkey.
	minConfirmingPasskeyAge = 24 * time.Hour
)

// ErrPasskeyTooNew means that a passkey was added too recently to stand in for the password.
var ErrPasskeyTooNew = errors.New("account: the passkey is too new")

// FinishConfirmation verifies that a passkey of the account id has answered a challenge from
// BeginLogin. It returns a one-time code for [Authenticator.UseConfirmation].
func (p *PasskeyAuthenticator) FinishConfirmation(rp RelyingParty, id ident.AccountID, state string, response []byte) (code string, err error) {
	acc, passkeyID, err := p.verifyAssertion(rp, state, response)
	latest := p.auth.cfg.CircleTime().Add(-minConfirmingPasskeyAge).UnixMilli()
	switch {
	case err != nil:
		return "", err
	case acc.ID != id:
		return "", ErrInvalidPasskey
	case !slices.ContainsFunc(acc.Passkeys, func(k circlestate.Passkey) bool { return bytes.Equal(k.ID, passkeyID) && k.CreatedAt <= latest }):
		return "", ErrPasskeyTooNew
	}
	return p.auth.IssueCode(PurposeConfirmation, id, id, ConfirmationLifetime)
}

// IsConfirmation reports whether code is an unused confirmation by the account id.
func (a *Authenticator) IsConfirmation(code string, id ident.AccountID) bool {
	c, err := a.verifyCodeForPurpose(PurposeConfirmation, code)
	return err == nil && c.Account.ID == id
}

// UseConfirmation is like IsConfirmation, but the code cannot be used again on this box.
func (a *Authenticator) UseConfirmation(code string, id ident.AccountID) bool {
	c, err := a.verifyCodeForPurpose(PurposeConfirmation, code)
	return err == nil && c.Account.ID == id && a.usedCodesAndTickets.tryUse(tokenKey(code), c.Expires)
}
