package ops

import (
	"context"

	"redhen/appliance/account/audit"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

func (s Accounts) getPasswordOnlyAtHome(_ context.Context, by api.Caller, in boxapi.AccountRequest) (boxapi.PasswordOnlyAtHome, error) {
	acc, err := s.Circle.Account(in.Login)
	if err != nil {
		return boxapi.PasswordOnlyAtHome{}, err
	}
	return s.describePasswordOnlyAtHome(by, acc)
}

func (s Accounts) describePasswordOnlyAtHome(by api.Caller, acc circlestate.Account) (boxapi.PasswordOnlyAtHome, error) {
	out := boxapi.PasswordOnlyAtHome{Login: acc.LoginName, Enabled: acc.PasswordOnlyAtHome, PasskeyCount: len(acc.Passkeys)}
	boxes, err := s.Circle.BoxesBelowLevel(circlestate.PasswordOnlyAtHomeMinFormatLevel)
	for _, b := range boxes {
		house, _ := s.Circle.Roster().House(b.House)
		out.OutdatedBoxes = append(out.OutdatedBoxes, by.Translator.FormatBoxAndHouse(b.Name, house.Name))
	}
	return out, err
}

func (s Accounts) setPasswordOnlyAtHome(ctx context.Context, by api.Caller, in boxapi.SetPasswordOnlyAtHomeRequest) (out boxapi.PasswordOnlyAtHome, err error) {
	if in.Enabled == nil {
		return out, ErrUnreadable
	}
	acc, err := s.Circle.Account(in.Login)
	if err == nil {
		out, err = s.describePasswordOnlyAtHome(by, acc)
	}
	if err != nil {
		return out, err
	}
	if out.Enabled = *in.Enabled; out.Enabled && len(out.OutdatedBoxes) > 0 {
		return out, i18n.Conflict("old-box", "only-at-home.outdated", "boxes", by.Translator.JoinList(out.OutdatedBoxes))
	}
	if err = s.Circle.SetPasswordOnlyAtHome(ctx, acc, out.Enabled); out.Enabled != acc.PasswordOnlyAtHome {
		AuditFor(s.Audit, by, acc.ID).RecordCommand(err, acc.ID, audit.OnlyAtHome, "")
	}
	return out, err
}
