package rejoin

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

// testBox is a box with its own circle state in memory, and its keeper's key.
type testBox struct {
	t                 *testing.T
	name              string
	key, keeperKey    ident.Key
	formatLevel       uint64 // zero if the box does not report a level
	partitioned       bool
	seesOnlyRequester bool // the box is in contact with no box except the requester
	*Manager
	*circlestatetest.Node

	pendingRoster *roster.State
	rejoinedAs    ident.ReplicaID
	mergedAs      ident.ReplicaID
	members       []ident.BoxID
}

var _ RaftNode = (*testBox)(nil)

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
	b := &testBox{t: e.t, name: name, key: identtest.Key(n), keeperKey: identtest.Key(n + 100), Node: circlestatetest.New(identtest.Key(n))}
	b.NoCircleErr, b.Now = raftnode.ErrNoCircle, func() time.Time { return time.UnixMilli(1) }
	b.Manager = New(Config{
		BoxKey: b.key, Host: fakeHost{e, b.key.BoxID()}, RaftNode: b, Dir: e.t.TempDir(), Logger: slog.New(slog.DiscardHandler),
		SetPendingRoster:     func(r *roster.State) { b.pendingRoster = r },
		SupportedFormatLevel: func() uint64 { return b.formatLevel },
		ProposeAdmission: func(ctx context.Context, change roster.Change, formatLevel uint64) error {
			if b.View().StoredFormatLevel() < 2 {
				formatLevel = 0
			}
			return b.Apply(circlestate.Command{AdmitBox: &circlestate.AdmitBox{RosterChange: change, SupportedLevel: formatLevel}})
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
func (b *testBox) createCircle() { b.admit(b) }

func (b *testBox) admit(o *testBox) {
	b.t.Helper()
	b.Add(b.t, circlestatetest.Member{Key: o.key, BoxName: o.name, HouseName: o.name + " house", House: o.houseID(), Keeper: o.keeperAccount()})
}

func (b *testBox) mustApply(c circlestate.Command) { b.t.Helper(); b.MustApply(b.t, c) }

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
