package ops

import (
	"context"
	"errors"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/system/disklock"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

// Encryption manages disk encryption.
type Encryption struct {
	Circle  *circle.Circle
	Manager *disklock.Manager
}

// Operations returns the operations of this family.
func (s Encryption) Operations() []Operation {
	return []Operation{
		bind(api.GetLockStatus, s.status),
		bind(api.EnableLock, s.signed(s.enable)),
		bind(api.DisableLock, s.signed(s.disable)),
		bind(api.GetRecoveryCode, s.signed(s.recoveryCode)),
		bind(api.ReplaceRecoveryCode, s.signed(s.replaceRecoveryCode)),
		bind(api.SetLockMode, s.signed(s.setMode)),
		bind(api.ApproveUnlock, s.signed(s.approveUnlock)),
		bind(api.GetDiskKey, s.signed(s.diskKey)),
	}
}

// lockCall is a request concerning disk encryption whose keeper and password have been verified.
type lockCall struct {
	api.LockRequest
	keeper ident.AccountID
}

func (s Encryption) status(_ context.Context, by api.Caller, _ api.None) (api.LockStatus, error) {
	status, tr := s.Manager.Status(), by.Translator
	out := api.LockStatus{Enabled: status.Enabled, Boxes: []api.BoxLockStatus{}, Requests: []api.PendingUnlock{}}
	isKeeper := by.IsBoxKeeper || isActiveKeeper(s.Circle, by.Account)
	if isKeeper {
		out.UnlockedBy = s.Manager.KeeperNames()
	} else if status.Requests = nil; !status.Enabled {
		return out, nil
	}
	for _, b := range status.Boxes {
		var advice, command string
		if isKeeper {
			advice, command = s.Manager.Advice(tr, b)
		}
		message := strings.TrimSpace(b.Describe(tr) + " " + advice + " " + command)
		out.Boxes = append(out.Boxes, api.BoxLockStatus{
			ID: b.Box, Name: b.BoxName, Mode: string(b.Mode), State: string(b.State), WaitsFor: b.WaitsFor(),
			Unwiped: b.Detail == disklock.DetailUnwiped, Percent: s.Manager.Percent(b), Message: message,
		})
	}
	for _, r := range status.Requests {
		out.Requests = append(out.Requests, api.PendingUnlock{ID: r.Box, Name: r.BoxName, Cause: string(r.Cause), Message: r.Describe(tr)})
	}
	return out, nil
}

// signed returns an operation that calls do if the keeper of an active box has confirmed the request.
func (s Encryption) signed(do func(context.Context, lockCall) (api.LockResult, error)) func(context.Context, api.Caller, api.LockRequest) (api.LockResult, error) {
	return func(ctx context.Context, by api.Caller, in api.LockRequest) (api.LockResult, error) {
		keeper, err := s.authenticate(ctx, by, in)
		if err != nil {
			return api.LockResult{}, err
		}
		if !isActiveKeeper(s.Circle, keeper) {
			return api.LockResult{}, circle.ErrNotKeeper
		}
		return do(ctx, lockCall{in, keeper})
	}
}

// authenticate returns the user who has confirmed a request. That user needs no signing key.
func (s Encryption) authenticate(ctx context.Context, by api.Caller, in api.LockRequest) (ident.AccountID, error) {
	if by.IsConfirmed {
		return by.Account, nil
	}
	user, err := s.Circle.Account(in.KeeperLogin)
	if user.ID != by.Account && !by.IsBoxKeeper {
		return "", ErrOtherUser
	}
	if err == nil {
		_, err = s.Circle.KeeperKey(ctx, in.KeeperLogin, in.Password)
	}
	if errors.Is(err, account.ErrNoKeeperKey) {
		err = nil
	}
	return user.ID, err
}

// isActiveKeeper reports whether an account is the keeper of an active box.
func isActiveKeeper(c *circle.Circle, id ident.AccountID) bool {
	return slices.ContainsFunc(c.Roster().ActiveBoxes(), func(b roster.Box) bool { return b.KeeperID == id })
}

func (s Encryption) enable(ctx context.Context, c lockCall) (api.LockResult, error) {
	return s.enableWithCode(ctx, c.keeper, s.Manager.EnsureRecoveryCode)
}

func (s Encryption) disable(ctx context.Context, c lockCall) (api.LockResult, error) {
	return api.LockResult{}, s.Manager.Disable(ctx, c.keeper)
}

func (s Encryption) recoveryCode(context.Context, lockCall) (api.LockResult, error) {
	code, err := s.Manager.RecoveryCode()
	return api.LockResult{RecoveryCode: code}, err
}

// enableWithCode confirms the recovery code that getCode returns and turns encryption on. A script
// cannot type the code back, so the caller is responsible for saving it.
func (s Encryption) enableWithCode(ctx context.Context, keeper ident.AccountID, getCode func(context.Context) (string, error)) (api.LockResult, error) {
	code, err := getCode(ctx)
	if err != nil {
		return api.LockResult{}, err
	}
	return api.LockResult{RecoveryCode: code}, s.Manager.Enable(ctx, keeper, code)
}

func (s Encryption) replaceRecoveryCode(ctx context.Context, c lockCall) (api.LockResult, error) {
	if !s.Manager.Status().Enabled { // confirming the new code would turn encryption on
		return api.LockResult{}, disklock.ErrNoCode
	}
	return s.enableWithCode(ctx, c.keeper, s.Manager.NewRecoveryCode)
}

func (s Encryption) setMode(ctx context.Context, c lockCall) (api.LockResult, error) {
	if own, _ := s.Circle.Roster().Box(s.Circle.BoxID()); own.KeeperID != c.keeper {
		return api.LockResult{}, circle.ErrNotKeeper
	}
	return api.LockResult{}, s.Manager.SetMode(ctx, disklock.Mode(c.Mode))
}

func (s Encryption) approveUnlock(_ context.Context, c lockCall) (api.LockResult, error) {
	box, err := s.Circle.FindBox(c.BoxNameOrID)
	if err != nil {
		return api.LockResult{}, err
	}
	return api.LockResult{}, s.Manager.Approve(c.keeper, box.ID)
}

func (s Encryption) diskKey(_ context.Context, c lockCall) (api.LockResult, error) {
	box, err := s.Circle.FindBox(c.BoxNameOrID)
	if err != nil {
		return api.LockResult{}, err
	}
	key, err := s.Manager.DiskKey(box.ID)
	return api.LockResult{DiskKey: key}, err
}
