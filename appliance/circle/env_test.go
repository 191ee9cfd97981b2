package circle

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/i18n/usererror"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

func (e *testEnv) placement(shard ident.ShardID) (p circlestate.Placement, ok bool) {
	e.t.Helper()
	err := e.node.ViewCircleState(func(v circlestate.View) error {
		p, ok = v.Placement(shard)
		return nil
	})
	if err != nil {
		e.t.Fatal(err)
	}
	return p, ok
}

// testEnv is a box with its [Circle], a fake node and a fake clock.
type testEnv struct {
	t *testing.T
	*Circle
	node *circlestatetest.Node
	key  ident.Key
	now  time.Time
}

// cheapHashCost returns password hashing parameters that are fast enough for tests.
func cheapHashCost() account.HashCost { return account.HashCost{Passes: 1, MemoryKiB: 64} }

func newTestEnv(t *testing.T) *testEnv {
	t.Helper()
	key, err := ident.NewKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	dir, log := t.TempDir(), slog.New(slog.DiscardHandler)
	host, err := p2p.New(p2p.Config{Key: key, AddrBookDir: dir, ListenIP: netip.MustParseAddr("127.0.0.1")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { host.Close() })
	w := &testEnv{t: t, node: circlestatetest.New(key), key: key, now: time.Date(2026, 11, 12, 14, 2, 0, 0, time.UTC)}
	clock := func() time.Time { return w.now }
	w.node.NoCircleErr = raftnode.ErrNoCircle
	w.node.Now = func() time.Time { return time.UnixMilli(1) } // so that the state machine expires nothing
	hasher := account.NewHasher(cheapHashCost())
	accounts, err := account.New(account.Config{BoxKey: key, CircleState: w.node, PasswordHasher: hasher, Now: clock})
	if err != nil {
		t.Fatal(err)
	}
	w.Circle, err = New(Config{BoxKey: key, Dir: dir, RaftNode: w.node, Host: host, Authenticator: accounts, Hasher: hasher, Logger: log, Now: clock})
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func passwordFor(login string) string { return login + " likes old hens" }

func testUser(login string) UserDetails {
	return UserDetails{LoginName: login, Password: passwordFor(login)}
}

// newEnvWithCircle returns a test environment with a circle that anna has created.
func newEnvWithCircle(t *testing.T) *testEnv {
	t.Helper()
	w := newTestEnv(t)
	if err := w.Create(t.Context(), "Hens", BoxLocation{HouseName: "Mill Lane", BoxName: "hen"}, testUser("anna")); err != nil {
		t.Fatal(err)
	}
	return w
}

// admitBox admits another keeper's box and returns its ID.
func (e *testEnv) admitBox(house, box, keeper string) ident.BoxID {
	e.t.Helper()
	key, err := ident.NewKey(nil)
	if err != nil {
		e.t.Fatal(err)
	}
	acc, err := e.cfg.Hasher.NewKeeperAccount(e.t.Context(), keeper, "", passwordFor(keeper))
	if err != nil {
		e.t.Fatal(err)
	}
	acc.PersonalSpace = ident.NewShardID()
	change := roster.AddSignature(roster.NewAdmitChange(roster.AdmitBody{
		Circle: e.Roster().Circle(), InviterBox: e.key.BoxID(), JoiningBox: key.BoxID(), BoxName: box,
		House: ident.NewHouseID(), HouseName: house, KeeperID: acc.ID, KeeperKey: acc.KeeperKey, Time: e.now.UnixMilli(),
	}, key), e.key)
	space, err := e.newAccountSpaceSpec(acc)
	if err != nil {
		e.t.Fatal(err)
	}
	if _, err := e.propose(e.t.Context(), circlestate.Command{AdmitBox: &circlestate.AdmitBox{RosterChange: change, Account: &acc, Space: space}}); err != nil {
		e.t.Fatal(err)
	}
	return key.BoxID()
}

// wantErrorCode checks that err has the given code.
func (e *testEnv) wantErrorCode(what string, err error, code string) {
	e.t.Helper()
	if explanation := usererror.From(err); explanation == nil || explanation.Code() != code {
		e.t.Errorf("%s: %v (%+v), want code %s", what, err, explanation, code)
	}
}
