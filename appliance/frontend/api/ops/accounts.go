package ops

import (
	"context"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/audit"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/provision/ident"
)

// Accounts manages the users of the circle and their passwords.
type Accounts struct {
	Circle *circle.Circle
	Spaces SpaceProvider
	Audit  *audit.Log
	// SetDeletesPhotos records whether the device with a new app password deletes what it has uploaded.
	// It may be nil.
	SetDeletesPhotos func(ctx context.Context, user ident.AccountID, appPasswordID string, deletes bool) error
}

// Operations returns the operations of this family.
func (s Accounts) Operations() []Operation {
	return []Operation{
		Bind(boxapi.ListAccounts, s.list),
		Bind(boxapi.AddAccount, s.add),
		Bind(boxapi.InviteUser, s.invite),
		Bind(boxapi.ListUserInvitations, s.listInvitations),
		BindAction(boxapi.RevokeUserInvitation, s.revokeInvitation),
		Bind(boxapi.CreateResetLink, s.createResetLink),
		BindAction(boxapi.RemoveAccount, s.remove),
		BindAction(boxapi.SetPassword, s.setPassword),
		Bind(boxapi.GetPasswordOnlyAtHome, s.getPasswordOnlyAtHome),
		Bind(boxapi.SetPasswordOnlyAtHome, s.setPasswordOnlyAtHome),
		Bind(boxapi.ListAppPasswords, s.listAppPasswords),
		Bind(boxapi.AddAppPassword, s.addAppPassword),
		BindAction(boxapi.RemoveAppPassword, s.removeAppPassword),
		Bind(boxapi.LogIn, s.logIn),
		BindAction(boxapi.LogOut, s.logOut),
	}
}

func (s Accounts) list(_ context.Context, by api.Caller, _ api.None) ([]boxapi.Account, error) {
	all, err := s.Circle.Accounts()
	if err != nil {
		return nil, err
	}
	boxes := map[ident.AccountID][]string{}
	for _, b := range s.Circle.Roster().ActiveBoxes() {
		boxes[b.KeeperID] = append(boxes[b.KeeperID], b.Name)
	}
	spaces, err := s.Spaces.AllSpaces()
	if err != nil {
		return nil, err
	}
	list := []boxapi.Account{}
	for _, a := range all {
		item := boxapi.Account{Login: a.LoginName, ID: a.ID, FullName: a.FullName, KeptBoxNames: boxes[a.ID]}
		seesAll := by.IsAtMachine() || a.ID == by.Account
		if seesAll {
			item.AppPasswordCount = new(len(account.ValidAppPasswords(a)))
		}
		if seesAll || len(boxes[by.Account]) > 0 {
			item.CreatedAt = time.UnixMilli(a.CreatedAt)
		}
		for _, sp := range spaces {
			if sp.ID == a.PersonalSpace {
				item.SpaceName = sp.Name
			}
		}
		list = append(list, item)
	}
	return list, nil
}

func (s Accounts) add(ctx context.Context, by api.Caller, in boxapi.AddAccountRequest) (boxapi.Account, error) {
	a, err := s.Circle.AddAccount(ctx, by.Account, circle.UserDetails{LoginName: in.Login, FullName: in.FullName, Password: in.Password})
	return boxapi.Account{Login: a.LoginName, ID: a.ID, FullName: a.FullName, SpaceName: a.LoginName, AppPasswordCount: new(0), CreatedAt: time.UnixMilli(a.CreatedAt)}, err
}

func (s Accounts) invite(ctx context.Context, by api.Caller, in boxapi.InviteUserRequest) (boxapi.UserInvitation, error) {
	inv, err := s.Circle.InviteUser(ctx, by.Account, in.Login, in.FullName)
	return boxapi.UserInvitation{Code: inv.Code, Expires: inv.Expires}, err
}

func (s Accounts) remove(ctx context.Context, _ api.Caller, in boxapi.RemoveAccountRequest) error {
	return s.Circle.RemoveAccount(ctx, in.Login)
}

func (s Accounts) setPassword(ctx context.Context, by api.Caller, in boxapi.SetPasswordRequest) error {
	if in.OldPassword != "" || !by.IsAtMachine() { // a reset bypasses account.CanAuthorizeReset
		return s.Circle.ChangePassword(ctx, in.Login, in.OldPassword, in.Password)
	}
	return s.Circle.ResetPassword(ctx, in.Login, in.Password)
}

func (s Accounts) listAppPasswords(_ context.Context, _ api.Caller, in boxapi.AccountRequest) ([]boxapi.AppPassword, error) {
	a, err := s.Circle.Account(in.Login)
	list := []boxapi.AppPassword{}
	for _, d := range account.ValidAppPasswords(a) {
		list = append(list, boxapi.AppPassword{ID: d.ID, Label: d.Name, CreatedAt: time.UnixMilli(d.CreatedAt)})
	}
	slices.SortFunc(list, func(a, b boxapi.AppPassword) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return list, err
}

func (s Accounts) addAppPassword(ctx context.Context, by api.Caller, in boxapi.AddAppPasswordRequest) (boxapi.AppPassword, error) {
	id, password, err := s.Circle.AddAppPassword(ctx, in.Login, in.Label)
	user, _ := s.Circle.Account(in.Login) // without the account, err is set
	AuditFor(s.Audit, by, user.ID).RecordCommand(err, user.ID, audit.AppPassword, in.Label, id)
	if err == nil && !in.IsUnasked && s.SetDeletesPhotos != nil {
		// If this fails for a device that keeps its photos, it waits, and its page asks again.
		settingErr := s.SetDeletesPhotos(ctx, user.ID, id, in.WaitsForBackup)
		if settingErr != nil && in.WaitsForBackup {
			_ = s.Circle.RemoveAppPassword(ctx, in.Login, id) // nobody learns the password in any case
			return boxapi.AppPassword{}, settingErr
		}
	}
	return boxapi.AppPassword{ID: id, Label: in.Label, CreatedAt: time.Now(), Password: password}, err
}

func (s Accounts) removeAppPassword(ctx context.Context, _ api.Caller, in boxapi.RemoveAppPasswordRequest) error {
	return s.Circle.RemoveAppPassword(ctx, in.Login, in.ID)
}
