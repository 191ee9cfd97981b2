package encryption

import (
	"context"
	"strings"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/system/disklock"
	"redhen/provision/ident"
)

// Encryption manages disk encryption.
type Encryption struct {
	Circle  *circle.Circle
	Manager *disklock.Manager
}

// Operations returns the operations of this family.
func (s Encryption) Operations() []ops.Operation {
	return []ops.Operation{
		ops.Bind(GetLockStatus, s.status),
		ops.Bind(EnableLock, s.signed(s.enable)),
		ops.Bind(DisableLock, s.signed(s.disable)),
		ops.Bind(GetRecoveryCode, s.signed(s.recoveryCode)),
		ops.Bind(ReplaceRecoveryCode, s.signed(s.replaceRecoveryCode)),
		ops.Bind(SetLockMode, s.signed(s.setMode)),
		ops.Bind(ApproveUnlock, s.signed(s.approveUnlock)),
		ops.Bind(GetDiskKey, s.signed(s.diskKey)),
	}
}

// lockCall is a request concerning disk encryption whose keeper and password have been verified.
type lockCall struct {
	LockRequest
	keeper ident.AccountID
}

func (s Encryption) status(_ context.Context, by api.Caller, _ api.None) (LockStatus, error) {
	status, tr := s.Manager.Status(), by.Translator
	out := LockStatus{Enabled: status.Enabled, Boxes: []BoxLockStatus{}, Requests: []PendingUnlock{}}
	isKeeper := by.IsBoxKeeper || ops.IsActiveKeeper(s.Circle, by.Account)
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
		out.Boxes = append(out.Boxes, BoxLockStatus{
			ID: b.Box, Name: b.BoxName, Mode: string(b.Mode), State: string(b.State), WaitsFor: b.WaitsFor(),
			Unwiped: b.Detail == disklock.DetailUnwiped, Percent: s.Manager.Percent(b), Message: message,
		})
	}
	for _, r := range status.Requests {
		out.Requests = append(out.Requests, PendingUnlock{ID: r.Box, Name: r.BoxName, Cause: string(r.Cause), Message: r.Describe(tr)})
	}
	return out, nil
}

// signed returns an operation that calls do if the keeper of an active box has confirmed the request.
func (s Encryption) signed(do func(context.Context, lockCall) (LockResult, error)) func(context.Context, api.Caller, LockRequest) (LockResult, error) {
	return func(ctx context.Context, by api.Caller, in LockRequest) (LockResult, error) {
		keeper, err := ops.ConfirmingUser(ctx, s.Circle, by, in.KeeperLogin, in.Password)
		if err != nil {
			return LockResult{}, err
		}
		if !ops.IsActiveKeeper(s.Circle, keeper) {
			return LockResult{}, circle.ErrNotKeeper
		}
		return do(ctx, lockCall{in, keeper})
	}
}

func (s Encryption) enable(ctx context.Context, c lockCall) (LockResult, error) {
	return s.enableWithCode(ctx, c.keeper, s.Manager.EnsureRecoveryCode)
}

func (s Encryption) disable(ctx context.Context, c lockCall) (LockResult, error) {
	return LockResult{}, s.Manager.Disable(ctx, c.keeper)
}

func (s Encryption) recoveryCode(context.Context, lockCall) (LockResult, error) {
	code, err := s.Manager.RecoveryCode()
	return LockResult{RecoveryCode: code}, err
}

// enableWithCode confirms the recovery code that getCode returns and turns encryption on. A script
// cannot type the code back, so the caller is responsible for saving it.
func (s Encryption) enableWithCode(ctx context.Context, keeper ident.AccountID, getCode func(context.Context) (string, error)) (LockResult, error) {
	code, err := getCode(ctx)
	if err != nil {
		return LockResult{}, err
	}
	return LockResult{RecoveryCode: code}, s.Manager.Enable(ctx, keeper, code)
}

func (s Encryption) replaceRecoveryCode(ctx context.Context, c lockCall) (LockResult, error) {
	if !s.Manager.Status().Enabled { // confirming the new code would turn encryption on
		return LockResult{}, disklock.ErrNoCode
	}
	return s.enableWithCode(ctx, c.keeper, s.Manager.NewRecoveryCode)
}

func (s Encryption) setMode(ctx context.Context, c lockCall) (LockResult, error) {
	if own, _ := s.Circle.Roster().Box(s.Circle.BoxID()); own.KeeperID != c.keeper {
		return LockResult{}, circle.ErrNotKeeper
	}
	return LockResult{}, s.Manager.SetMode(ctx, disklock.Mode(c.Mode))
}

func (s Encryption) approveUnlock(_ context.Context, c lockCall) (LockResult, error) {
	box, err := s.Circle.FindBox(c.BoxNameOrID)
	if err != nil {
		return LockResult{}, err
	}
	return LockResult{}, s.Manager.Approve(c.keeper, box.ID)
}

func (s Encryption) diskKey(_ context.Context, c lockCall) (LockResult, error) {
	box, err := s.Circle.FindBox(c.BoxNameOrID)
	if err != nil {
		return LockResult{}, err
	}
	key, err := s.Manager.DiskKey(box.ID)
	return LockResult{DiskKey: key}, err
}
