package ops

import (
	"context"

	"redhen/appliance/account"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/provision/ident"
)

func (s Accounts) createResetLink(ctx context.Context, by api.Caller, in boxapi.ResetLinkRequest) (link boxapi.ResetLink, err error) {
	issuer := by.Account
	if by.IsAtMachine() { // the event log will name the issuer, so access to the machine is not enough
		if issuer, err = ConfirmingUser(ctx, s.Circle, by, in.As, in.Password); err != nil {
			return link, err
		}
	}
	code, err := s.Circle.IssueResetCode(issuer, in.Login)
	if err != nil {
		return link, err
	}
	link = boxapi.ResetLink{Login: code.Account.LoginName, Code: code.Code, Expires: code.Expires}
	name := account.FullName(code.Account)
	link.Warnings = []string{by.Translator.Translate("help.care", "name", name)}
	if key := s.keeperResetWarningKey(code.Account.ID); key != "" {
		link.Warnings = append(link.Warnings, by.Translator.Translate(key, "name", name))
	}
	return link, nil
}

// keeperResetWarningKey returns the message that says what a reset link costs a keeper, or "" if the
// user keeps no box.
func (s Accounts) keeperResetWarningKey(user ident.AccountID) string {
	keepers := map[ident.AccountID]bool{}
	for _, b := range s.Circle.Roster().ActiveBoxes() {
		keepers[b.KeeperID] = true
	}
	switch level, _, _ := s.Circle.FormatLevels(); { // zero if unknown
	case !keepers[user]:
		return ""
	case level < 2: // a keeper cannot get a new signing key
		return "reset-link.keeper-loses-key"
	case len(keepers) == 2: // no third keeper can confirm a new signing key
		return "handover.help.two"
	}
	return "handover.help"
}
