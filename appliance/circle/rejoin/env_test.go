package rejoin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
)

// testBox is a box with its own circle state in memory, and its keeper's key.
type testBox struct {
	t                 *testing.T
	name              string
	key, keeperKey    ident.Key
	machine           circlestate.StateMachine
	state             *kv.Layer // nil if the box is not in a circle
	index             uint64
	formatLevel       uint64 // zero if the box does not report a level
	partitioned       bool
	seesOnlyRequester bool // the box is in contact with no box except the requester
	*Manager

	pendingRoster *roster.State
	rejoinedAs    ident.ReplicaID
	mergedAs      ident.ReplicaID
	members       []ident.BoxID
}

var _ RaftNode = (*testBox)(nil)

func (b *testBox) ViewCircleState(fn func(circlestate.View) error) error {
	if b.state == nil {
		return raftnode.ErrNoCircle
	}
	return fn(b.machine.View(b.state))
}

func (b *testBox) ProposeCommand(_ context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	b.index++
	c.ID, c.ProposerBox, c.Time = [16]byte{byte(b.index >> 8), byte(b.index), b.name[0]}, b.key.BoxID(), int64(b.index)
	raw, err := circlestate.EncodeCommand(c)
	if err != nil {
		return circlestate.Outcome{}, err
	}
	if c, err = circlestate.DecodeCommand(raw); err != nil {
		return circlestate.Outcome{}, err
	}
	return b.machine.Apply(b.state, b.index, c)
}

func (b *testBox) Rejoin(_ context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	b.rejoinedAs, b.members = id, boxes
	return nil
}

func (b *testBox) MergeInto(_ context.Context, id ident.ReplicaID, boxes []ident.BoxID) error {
	b.mergedAs, b.members = id, boxes
	return nil
}

func (b *testBox) Partitioned() bool { return b.partitioned }

func (b *testBox) HasQuorumWithout(ident.BoxID) bool { return !b.partitioned && !b.seesOnlyRequester }

// testEnv connects test boxes through in-memory pipes.
type testEnv struct {
	t        *testing.T
	handlers map[ident.BoxID]func(context.Context, ident.BoxID, p2papi.Stream)
}

// fakeHost implements [Host] for one test box.
type fakeHost struct {
	env  *testEnv
	self ident.BoxID
}

func (h fakeHost) Handle(_ string, _ p2papi.ProtocolAccess, fn func(context.Context, ident.BoxID, p2papi.Stream)) {
	h.env.handlers[h.self] = fn
}

func (h fakeHost) ConnectDeparted(context.Context, ident.BoxID) error { return nil }

func (h fakeHost) Open(ctx context.Context, to ident.BoxID, _ string) (p2papi.Stream, error) {
	fn := h.env.handlers[to]
	if fn == nil {
		return nil, p2papi.ErrNoLink
	}
	here, there := net.Pipe()
	go func() { // ends when the stream is closed
		defer there.Close()
		fn(ctx, h.self, pipeStream{there})
	}()
	return pipeStream{here}, nil
}

// pipeStream is a stream that does not support half-closing.
type pipeStream struct{ net.Conn }

func (p pipeStream) CloseWrite() error { return nil }
func (p pipeStream) Reset() error      { return p.Close() }

func newTestEnv(t *testing.T) *testEnv {
	return &testEnv{t: t, handlers: map[ident.BoxID]func(context.Context, ident.BoxID, p2papi.Stream){}}
}

func (e *testEnv) newBox(n byte, name string) *testBox {
	e.t.Helper()
	key := func(b byte) ident.Key {
		k, err := ident.KeyFromSeed(bytes.Repeat([]byte{b}, 32))
		if err != nil {
			e.t.Fatal(err)
		}
		return k
	}
	b := &testBox{t: e.t, name: name, key: key(n), keeperKey: key(n + 100)}
	b.Manager = New(Config{
		BoxKey: b.key, Host: fakeHost{e, b.key.BoxID()}, RaftNode: b, Dir: e.t.TempDir(), Logger: slog.New(slog.DiscardHandler),
		SetPendingRoster:     func(r *roster.State) { b.pendingRoster = r },
		SupportedFormatLevel: func() uint64 { return b.formatLevel },
		ProposeAdmission: func(ctx context.Context, change roster.Change, formatLevel uint64) error {
			if b.machine.View(b.state).StoredFormatLevel() < 2 {
				formatLevel = 0
			}
			out, err := b.ProposeCommand(ctx, circlestate.Command{AdmitBox: &circlestate.AdmitBox{RosterChange: change, SupportedLevel: formatLevel}})
			if err == nil && out.Code != circlestate.Done {
				err = errors.New(string(out.Code))
			}
			return err
		},
		Now: func() time.Time { return time.UnixMilli(1_000_000) },
	})
	return b
}

func (b *testBox) id() ident.BoxID { return b.key.BoxID() }

func (b *testBox) keeperAccount() circlestate.Account {
	id := ident.AccountID(fmt.Sprintf("%016x", b.name[0]))
	return circlestate.Account{ID: id, LoginName: "keeper-" + b.name, KeeperKey: b.keeperKey.Public(), SealedKeeperKey: []byte{1}, PasswordRecord: []byte{1}}
}

func (b *testBox) houseID() ident.HouseID { return ident.HouseID(fmt.Sprintf("%016x", b.name[0])) }

// createCircle creates a circle that consists of this box.
func (b *testBox) createCircle() {
	b.t.Helper()
	b.state = kv.NewLayer(kv.EmptyReader{})
	b.mustApply(circlestate.Command{CreateCircle: &circlestate.CreateCircle{Account: b.keeperAccount(), RosterChange: roster.NewCreateCircleChange(roster.CreateCircleBody{
		CircleName: "Hens", Box: b.id(), BoxName: b.name, HouseID: b.houseID(), HouseName: b.name + " house",
		KeeperID: b.keeperAccount().ID, KeeperKey: b.keeperKey.Public(), Time: 1,
	}, b.key)}})
}

func (b *testBox) admit(o *testBox) {
	b.t.Helper()
	acc := o.keeperAccount()
	b.mustApply(circlestate.Command{AdmitBox: &circlestate.AdmitBox{Account: &acc, RosterChange: roster.NewAdmitChange(roster.AdmitBody{
		Circle: b.roster().Circle(), InviterBox: b.id(), JoiningBox: o.id(), BoxName: o.name, House: o.houseID(), HouseName: o.name + " house",
		KeeperID: acc.ID, KeeperKey: o.keeperKey.Public(), Time: 2,
	}, b.key, o.key)}})
}

// copyStateFrom replaces this box's circle state with a copy of the current state of o.
func (b *testBox) copyStateFrom(o *testBox) {
	b.t.Helper()
	b.state = kv.NewLayer(kv.EmptyReader{})
	for k, v := range o.state.Scan(nil, nil) {
		b.state.Put(slices.Clone(k), slices.Clone(v))
	}
	b.index = o.index
}

func (b *testBox) mustApply(c circlestate.Command) {
	b.t.Helper()
	out, err := b.ProposeCommand(context.Background(), c)
	if err != nil || out.Code != circlestate.Done {
		b.t.Fatalf("%+v: %q %v", c, out.Code, err)
	}
}

func (b *testBox) takeOver(lost ...*testBox) {
	b.t.Helper()
	r := b.roster()
	body := roster.TakeoverBody{CircleID: r.Circle(), SurvivingBox: b.id(), NewEra: r.Era() + 1, RosterHeadHash: r.HeadHash(), Time: 3}
	for _, o := range lost {
		box, _ := r.Box(o.id())
		body.LostBoxes = append(body.LostBoxes, roster.BoxRevision{Box: box.ID, Rev: box.StatusRevision})
	}
	slices.SortFunc(body.LostBoxes, func(x, y roster.BoxRevision) int { return strings.Compare(string(x.Box), string(y.Box)) })
	b.mustApply(circlestate.Command{Takeover: &circlestate.Takeover{RosterChange: roster.NewTakeoverChange(body, b.key, b.keeperKey), ReplicaID: 50}})
}

func (b *testBox) removalBody(o *testBox) roster.RemoveBody {
	box, _ := b.roster().Box(o.id())
	return roster.RemoveBody{CircleID: b.roster().Circle(), RemovedBox: o.id(), BoxRevision: box.StatusRevision, Time: 4}
}

func (b *testBox) poll() error { return b.pollMembers(b.t.Context()) }
