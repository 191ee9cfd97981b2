package circle

import (
	"time"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// ResetLinkTTL is how long a password reset link is valid. It allows time to travel to a house of
// the circle, in case the circle has no public address.
const ResetLinkTTL = 24 * time.Hour

// The reasons for which [Circle.IssueResetCode] refuses to issue a code.
var (
	errResetOfOwnAccount = i18n.Refusal("own-account", "reset-link.own")
	errResetByNonKeeper  = i18n.Refusal("forbidden", "ops.not-keeper")
	errResetWithoutVote  = i18n.Refusal("forbidden", "handover.help.wordless")
)

// ResetCode lets a user who has forgotten their password choose a new one.
type ResetCode struct {
	Code    string
	Account circlestate.Account
	Expires time.Time
}

// IssueResetCode returns a code for [Circle.ResetPasswordWithCode], in the name of the keeper by. The
// caller must have checked that keeper's identity. Only a login name finds the account, because a
// similar name could hand out the account of somebody else.
func (c *Circle) IssueResetCode(by ident.AccountID, login string) (ResetCode, error) {
	user, err := c.accountByLogin(login)
	if err != nil {
		return ResetCode{}, err
	}
	err = c.readState(func(v circlestate.View) error {
		switch _, isKeeper := v.Roster().KeeperKey(by); {
		case !isKeeper:
			return errResetByNonKeeper
		case user.ID == by:
			return errResetOfOwnAccount
		case !account.CanAuthorizeReset(v, by, user.ID):
			return errResetWithoutVote
		}
		return v.Err()
	})
	if err != nil {
		return ResetCode{}, err
	}
	code, err := c.cfg.Authenticator.IssueCode(account.PurposePasswordReset, user.ID, by, ResetLinkTTL)
	return ResetCode{Code: code, Account: user, Expires: c.cfg.Now().Add(ResetLinkTTL)}, err
}
