package web

import (
	"errors"
	"testing"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
	"redhen/provision/testtier/testkit"
)

// TestCircleOperations_RefuseWhatNoPageAllows covers the checks that follow the declared access. Ada
// keeps this box, and Ben keeps another.
func TestCircleOperations_RefuseWhatNoPageAllows(t *testing.T) {
	w, _ := newTwoHouseEnv(t)
	registry := w.newOperations(w.cfg)
	registry.Add(ops.Encryption{Circle: w.Circle}.Operations()...)
	for _, c := range []struct {
		caller, route string
		in            any
		want          error
	}{
		{"ben", api.DisableLock.Route, api.LockRequest{KeeperLogin: "ada", Password: testPassword}, ops.ErrOtherUser},
		{"ben", api.DisableLock.Route, api.LockRequest{KeeperLogin: "ada", Password: "a guess"}, ops.ErrOtherUser},
		{"ben", api.DisableLock.Route, api.LockRequest{KeeperLogin: "nobody"}, ops.ErrOtherUser},
		{"ben", api.DisableLock.Route, api.LockRequest{KeeperLogin: "ben", Password: "a guess"}, account.ErrWrongCredentials},
		{"ada", api.ApproveUnlock.Route, api.LockRequest{KeeperLogin: "ben", Password: testPassword, BoxNameOrID: "none"}, circle.ErrBoxNotFound},
		{"ben", api.PreviewTakeover.Route, api.TakeoverPreviewRequest{}, ops.ErrNotBoxKeeper},
		{"ada", api.PreviewTakeover.Route, api.TakeoverPreviewRequest{}, nil},
		{"ben", api.TakeOver.Route, api.TakeoverRequest{LostHouses: []string{"Oak Street"}, Password: testPassword}, circle.ErrNotKeeper},
		{"ada", api.TakeOver.Route, api.TakeoverRequest{LostHouses: []string{"Oak Street"}, Password: testPassword, Inherit: true}, ops.ErrAtMachine},
		{"ben", api.DeclareLost.Route, api.DeclareLostRequest{BoxNameOrID: "Mabel", TypedHouseName: "Mill Lane", Password: testPassword}, ops.ErrAtMachine},
		{"ben", api.CreateGift.Route, api.GiftRequest{TargetDevice: "/dev/none"}, ops.ErrNotBoxKeeper},
	} {
		user, err := w.Account(c.caller)
		testkit.Must(t, err)
		by := api.Caller{Account: user.ID, Credential: api.ByPassword, Translator: i18n.English()}
		if _, err := registry.Run(t.Context(), by, c.route, c.in); !errors.Is(err, c.want) {
			t.Errorf("%s by %s with %+v: %v, want %v", c.route, c.caller, c.in, err, c.want)
		}
	}
}
