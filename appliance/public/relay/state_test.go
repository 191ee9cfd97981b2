package relay

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
)

func newTestAdmin(t *testing.T) Admin {
	a := Admin{filepath.Join(t.TempDir(), "relay")}
	_, err := a.List()
	wantErr(t, "list before init", err, ErrNotInitialized)
	wantErr(t, "init", a.Init(Identity{Zone: testZone, Host: "relay.test"}, 4717), nil)
	return a
}

func TestAdmin_InvitationExpiresOrIsWithdrawn(t *testing.T) {
	a := newTestAdmin(t)
	inv, info, err := a.Invite(InviteOptions{})
	wantErr(t, "invite", err, nil)
	if bytes.Contains(must(os.ReadFile(filepath.Join(a.StateDir, stateFile))), hex.AppendEncode(nil, inv.Secret[:])) {
		t.Error("the state file contains the secret")
	}
	redeemOnDay := func(day time.Duration) error {
		return must(a.read()).redeem(inv.Secret[:], "hens", "Hens", time.Now().Add(day*24*time.Hour))
	}
	wantErr(t, "day 13", redeemOnDay(13), nil)
	wantErr(t, "day 14", redeemOnDay(14), relayapi.ErrInvitationExpired)
	must(a.Remove(info.ID))
	wantErr(t, "withdrawn", redeemOnDay(0), relayapi.ErrInvitationUnknown)
	_, err = a.Remove(info.ID)
	wantErr(t, "second removal", err, ErrNotFound)
}

func TestAdmin_KeepsConcurrentChanges(t *testing.T) {
	a := newTestAdmin(t)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() { a.Invite(InviteOptions{}) })
	}
	wg.Wait()
	if got := len(must(a.List()).Invitations); got != 8 {
		t.Errorf("got %d invitations, want 8", got)
	}
}

func TestAdmin_RefusesNewZoneOnceNamesExist(t *testing.T) {
	a := newTestAdmin(t)
	wantErr(t, "grant", a.update(func(s *state) error { return s.grantLabel("hens", "hens", time.Now()) }), nil)
	wantErr(t, "other zone", a.Init(Identity{Zone: "other.test", Host: "relay.test"}, 4717), ErrZoneChanged)
}

func TestOpen_RefusesDamagedOrNewerState(t *testing.T) {
	for _, content := range []string{"", "{}", "null", `{"version":1,"lab`, `{"version":1,"labels":null}`, `{"version":2}`} {
		cfg := zoneConfig(t)
		path := filepath.Join(cfg.StateDir, stateFile)
		wantErr(t, "write", os.WriteFile(path, []byte(content), 0o600), nil)
		if r, err := Open(cfg); err == nil {
			r.close()
			t.Errorf("opened with the state %q", content)
		}
		if got := string(must(os.ReadFile(path))); got != content {
			t.Errorf("the state %q was replaced by %q", content, got)
		}
	}
}

func TestState_LimitsNewLabels(t *testing.T) {
	s, now := newState(), time.Now()
	wantErr(t, "no zone", s.grantLabel("hens", "0", now), relayapi.ErrNoZone)
	s.Zone = testZone
	wantErr(t, "two labels", s.grantLabel("www.hens", "0", now), relayapi.ErrInvalidLabel)
	for i := range maxNewLabelsPerWeek {
		wantErr(t, "within the limits", s.grantLabel(fmt.Sprint("name", i), ident.CircleID(fmt.Sprint(i/maxLabelsPerCircle)), now), nil)
	}
	wantErr(t, "own label again", s.grantLabel("name0", "0", now), nil)
	wantErr(t, "same week", s.grantLabel("late", "new", now.Add(week-time.Second)), relayapi.ErrWeeklyNameLimit)
	wantErr(t, "one circle", s.grantLabel("late", "0", now.Add(week)), relayapi.ErrTooManyLabels)
	wantErr(t, "next week", s.grantLabel("late", "new", now.Add(week)), nil)
}

func TestRateLimiter_CountsPerCircleAndMinute(t *testing.T) {
	l, now := rateLimiter{perMinute: 1}, time.Now()
	got := [...]bool{l.allow("a", now), l.allow("a", now), l.allow("b", now), l.allow("a", now.Add(time.Minute))}
	if want := [...]bool{true, false, true, true}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
