package web

import (
	"errors"
	"testing"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/feature/encryption"
	"redhen/appliance/feature/gifts"
	"redhen/appliance/feature/losthouse"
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
	registry.Add(encryption.Encryption{Circle: w.Circle}.Operations()...)
	for _, c := range []struct {
		caller, route string
		in            any
		want          error
	}{
		{"ben", encryption.DisableLock.Route, encryption.LockRequest{KeeperLogin: "ada", Password: testPassword}, ops.ErrOtherUser},
		{"ben", encryption.DisableLock.Route, encryption.LockRequest{KeeperLogin: "ada", Password: "a guess"}, ops.ErrOtherUser},
		{"ben", encryption.DisableLock.Route, encryption.LockRequest{KeeperLogin: "nobody"}, ops.ErrOtherUser},
		{"ben", encryption.DisableLock.Route, encryption.LockRequest{KeeperLogin: "ben", Password: "a guess"}, account.ErrWrongCredentials},
		{"ada", encryption.ApproveUnlock.Route, encryption.LockRequest{KeeperLogin: "ben", Password: testPassword, BoxNameOrID: "none"}, circle.ErrBoxNotFound},
		{"ben", losthouse.PreviewTakeover.Route, losthouse.TakeoverPreviewRequest{}, ops.ErrNotBoxKeeper},
		{"ada", losthouse.PreviewTakeover.Route, losthouse.TakeoverPreviewRequest{}, nil},
		{"ben", losthouse.TakeOver.Route, losthouse.TakeoverRequest{LostHouses: []string{"Oak Street"}, Password: testPassword}, circle.ErrNotKeeper},
		{"ada", losthouse.TakeOver.Route, losthouse.TakeoverRequest{LostHouses: []string{"Oak Street"}, Password: testPassword, Inherit: true}, ops.ErrAtMachine},
		{"ben", losthouse.DeclareLost.Route, losthouse.DeclareLostRequest{BoxNameOrID: "Mabel", TypedHouseName: "Mill Lane", Password: testPassword}, ops.ErrAtMachine},
		{"ben", gifts.CreateGift.Route, gifts.GiftRequest{TargetDevice: "/dev/none"}, ops.ErrNotBoxKeeper},
	} {
		user, err := w.Account(c.caller)
		testkit.Must(t, err)
		by := api.Caller{Account: user.ID, Credential: api.ByPassword, Translator: i18n.English()}
		if _, err := registry.Run(t.Context(), by, c.route, c.in); !errors.Is(err, c.want) {
			t.Errorf("%s by %s with %+v: %v, want %v", c.route, c.caller, c.in, err, c.want)
		}
	}
}
