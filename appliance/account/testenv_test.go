package account

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

const testPassword = "three brown hens"

// testEnv is a circle of boxes 1, 2 and 3 that share one circle state and one clock. Their keepers
// are hen1, hen2 and hen3.
type testEnv struct {
	t *testing.T
	*circlestatetest.Node
	hasher  *Hasher
	keepers []circlestate.Account

	mu  sync.Mutex
	now time.Time
}

func newFastHasher() *Hasher { return NewHasher(HashCost{Passes: 1, MemoryKiB: 64}) }

func newTestEnv(t *testing.T) *testEnv {
	t.Helper()
	w := &testEnv{t: t, Node: circlestatetest.New(identtest.Key(1)), hasher: newFastHasher(), now: time.UnixMilli(1_790_000_000_000)}
	w.Now = w.clock
	for n := 1; n <= 3; n++ {
		user, err := w.hasher.NewKeeperAccount(t.Context(), fmt.Sprintf("hen%d", n), "Hen", testPassword)
		if err != nil {
			t.Fatal(err)
		}
		w.keepers = append(w.keepers, user)
		w.Add(t, circlestatetest.Member{Key: identtest.Key(n), BoxName: fmt.Sprint("box ", n), HouseName: fmt.Sprint("house ", n), Keeper: user})
	}
	return w
}

// applyCommand applies a command to the circle state. The proposer is box 1, unless the command
// names another box.
func (e *testEnv) applyCommand(c circlestate.Command) { e.t.Helper(); e.MustApply(e.t, c) }

func (e *testEnv) readCircleState(fn func(circlestate.View)) { fn(e.View()) }

// removeThirdBox removes box 3 from the circle. Depending on kind, the change is signed by the
// keepers of the other boxes or by box 3 itself.
func (e *testEnv) removeThirdBox(kind roster.ChangeKind) {
	e.t.Helper()
	at := e.clock().UnixMilli()
	body := roster.RemoveBody{RemovedBox: identtest.Key(3).BoxID(), Time: at}
	e.readCircleState(func(v circlestate.View) {
		b, _ := v.Roster().Box(body.RemovedBox)
		body.CircleID, body.BoxRevision = v.Roster().Circle(), b.StatusRevision
	})
	var keys []ident.Key
	for _, k := range e.keepers[:2] {
		key, err := e.hasher.DecryptKeeperKey(e.t.Context(), k.SealedKeeperKey, testPassword)
		if err != nil {
			e.t.Fatal(err)
		}
		keys = append(keys, key)
	}
	change := map[roster.ChangeKind]func() roster.Change{
		roster.KindDeclareLost:   func() roster.Change { return roster.NewDeclareLostChange(body, keys...) },
		roster.KindDeclareStolen: func() roster.Change { return roster.NewDeclareStolenChange(body, keys...) },
		roster.KindSplit: func() roster.Change {
			for n := range 3 {
				e.applyCommand(circlestate.Command{ProposerBox: identtest.Key(n + 1).BoxID(), SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: 2}}})
			}
			return roster.NewSplitChange(roster.SplitBody{CircleID: body.CircleID, LeavingBoxes: []roster.BoxRevision{{Box: body.RemovedBox, Rev: body.BoxRevision}}, Time: at}, keys...)
		},
		roster.KindRetire: func() roster.Change {
			return roster.NewRetireChange(roster.RetireBody{CircleID: body.CircleID, Box: body.RemovedBox, BoxRevision: body.BoxRevision, Time: at}, identtest.Key(3))
		},
	}[kind]()
	e.applyCommand(circlestate.Command{RosterChange: &circlestate.RosterChange{Change: change}})
}

func (e *testEnv) clock() time.Time {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.now
}

func (e *testEnv) advanceClock(d time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.now = e.now.Add(d)
}

// authenticatorOnBox returns a new Authenticator for box n.
func (e *testEnv) authenticatorOnBox(n int) *Authenticator {
	e.t.Helper()
	a, err := New(Config{BoxKey: identtest.Key(n), CircleState: e, PasswordHasher: e.hasher, Now: e.clock})
	if err != nil {
		e.t.Fatal(err)
	}
	return a
}

func (e *testEnv) accountByLogin(name string) (user circlestate.Account) {
	e.readCircleState(func(v circlestate.View) { user, _ = v.AccountByName(name) })
	return user
}

func contextFromAddr(t *testing.T, address string) context.Context {
	return WithSourceAddr(t.Context(), netip.MustParseAddr(address))
}

func accountIfAccepted(id ident.AccountID, err error) (ident.AccountID, bool) { return id, err == nil }
