package apiserver

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/appliance/system/disklock"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

// lockCall is a request concerning disk encryption whose keeper and password have been verified.
type lockCall struct {
	api.LockRequest
	keeper ident.AccountID
}

func (s *server) registerEncryptionRoutes(handle func(string, func(*http.Request) (any, error))) {
	handle("GET /v1/lock", s.handleLockStatus)
	handle("POST /v1/lock/on", s.lockHandler(func(ctx context.Context, c lockCall) (any, error) {
		return s.enableWithCode(ctx, c.keeper, s.DiskLock.EnsureRecoveryCode)
	}))
	handle("POST /v1/lock/off", s.lockHandler(func(ctx context.Context, c lockCall) (any, error) { return nil, s.DiskLock.Disable(ctx, c.keeper) }))
	handle("POST /v1/lock/code", s.lockHandler(func(context.Context, lockCall) (any, error) {
		code, err := s.DiskLock.RecoveryCode()
		return api.LockResult{RecoveryCode: code}, err
	}))
	handle("POST /v1/lock/new-code", s.lockHandler(s.replaceRecoveryCode))
	handle("POST /v1/lock/mode", s.lockHandler(s.setLockMode))
	handle("POST /v1/lock/approve", s.lockHandler(s.approveUnlock))
	handle("POST /v1/lock/key", s.lockHandler(s.readDiskKey))
	handle("POST /v1/unlock", func(*http.Request) (any, error) {
		return nil, &api.Error{Code: "not-locked", Message: "This box is already unlocked. Nothing was changed."}
	})
}

func (s *server) handleLockStatus(*http.Request) (any, error) {
	if !s.Circle.IsClaimed() {
		return nil, circle.ErrNoCircle
	}
	status, tr := s.DiskLock.Status(), i18n.English()
	out := api.LockStatus{Enabled: status.Enabled, Boxes: []api.BoxLockStatus{}, Requests: []api.PendingUnlock{}, UnlockedBy: s.DiskLock.KeeperNames()}
	for _, b := range status.Boxes {
		advice, command := s.DiskLock.Advice(tr, b)
		message := strings.TrimSpace(b.Describe(tr) + " " + advice + " " + command)
		out.Boxes = append(out.Boxes, api.BoxLockStatus{
			ID: b.Box, Name: b.BoxName, Mode: string(b.Mode), State: string(b.State), WaitsFor: b.WaitsFor(),
			Unwiped: b.Detail == disklock.DetailUnwiped, Percent: s.DiskLock.Percent(b), Message: message,
		})
	}
	for _, r := range status.Requests {
		out.Requests = append(out.Requests, api.PendingUnlock{ID: r.Box, Name: r.BoxName, Cause: string(r.Cause), Message: r.Describe(tr)})
	}
	return out, nil
}

// lockHandler returns a handler that calls do if the request has the login name and password of the
// keeper of an active box. That keeper needs no signing key.
func (s *server) lockHandler(do func(context.Context, lockCall) (any, error)) func(*http.Request) (any, error) {
	return func(r *http.Request) (any, error) {
		var in api.LockRequest
		if err := decodeRequest(r, &in); err != nil {
			return nil, err
		}
		user, err := s.Circle.Account(in.KeeperLogin)
		if err != nil {
			return nil, err
		}
		if _, err := s.Circle.KeeperKey(r.Context(), in.KeeperLogin, in.Password); err != nil && !errors.Is(err, account.ErrNoKeeperKey) {
			return nil, err
		}
		if !slices.ContainsFunc(s.Circle.Roster().ActiveBoxes(), func(b roster.Box) bool { return b.KeeperID == user.ID }) {
			return nil, circle.ErrNotKeeper
		}
		return do(r.Context(), lockCall{in, user.ID})
	}
}

// enableWithCode confirms the recovery code that getCode returns and turns encryption on. A script
// cannot type the code back, so the caller is responsible for saving it.
func (s *server) enableWithCode(ctx context.Context, keeper ident.AccountID, getCode func(context.Context) (string, error)) (any, error) {
	code, err := getCode(ctx)
	if err != nil {
		return nil, err
	}
	return api.LockResult{RecoveryCode: code}, s.DiskLock.Enable(ctx, keeper, code)
}

func (s *server) replaceRecoveryCode(ctx context.Context, c lockCall) (any, error) {
	if !s.DiskLock.Status().Enabled { // confirming the new code would turn encryption on
		return nil, disklock.ErrNoCode
	}
	return s.enableWithCode(ctx, c.keeper, s.DiskLock.NewRecoveryCode)
}

func (s *server) setLockMode(ctx context.Context, c lockCall) (any, error) {
	if own, err := s.keeperAccountID(); err != nil || own != c.keeper {
		return nil, circle.ErrNotKeeper
	}
	return nil, s.DiskLock.SetMode(ctx, disklock.Mode(c.Mode))
}

func (s *server) approveUnlock(_ context.Context, c lockCall) (any, error) {
	box, err := s.Circle.FindBox(c.BoxNameOrID)
	if err != nil {
		return nil, err
	}
	return nil, s.DiskLock.Approve(c.keeper, box.ID)
}

func (s *server) readDiskKey(_ context.Context, c lockCall) (any, error) {
	box, err := s.Circle.FindBox(c.BoxNameOrID)
	if err != nil {
		return nil, err
	}
	key, err := s.DiskLock.DiskKey(box.ID)
	return api.LockResult{DiskKey: key}, err
}
