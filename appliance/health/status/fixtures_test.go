package status

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
)

// testNoon is the current time in most tests. It is noon on a Thursday.
var testNoon = time.Date(2026, 11, 12, 12, 0, 0, 0, time.UTC)

const adaShard = ident.ShardID(77)

func boxID(n int) ident.BoxID { return boxKey(n).BoxID() }

func boxKey(n int) ident.Key {
	k, err := ident.KeyFromSeed(bytes.Repeat([]byte{byte(n)}, 32))
	if err != nil {
		panic(err)
	}
	return k
}

func houseID(n int) ident.HouseID { return ident.HouseID(fmt.Sprintf("%016x", n)) }

// healthyFacts returns the facts of n healthy houses with one box each, as box 1 sees them.
func healthyFacts(n int) Facts {
	f := Facts{Now: testNoon, StartedAt: testNoon.Add(-time.Hour), LocalBoxID: boxID(1), AnyBoxInternetReachable: true,
		Circle: CircleFacts{Name: "Riverside", Spaces: []SpaceFacts{{ID: ident.CircleShard, WantedCopies: 3}, {ID: adaShard, Name: "ada", WantedCopies: 3}}}}
	names := []string{"Oak Street", "Mill Lane", "Hill Farm", "Quay"}
	for i := 1; i <= n; i++ {
		f.Circle.Houses = append(f.Circle.Houses, HouseFacts{houseID(i), names[i-1]})
		f.Circle.Boxes = append(f.Circle.Boxes, BoxFacts{ID: boxID(i), Name: fmt.Sprint("box ", i), House: houseID(i), Keeper: []string{"Ada", "Ben", "Cleo", "Dora"}[i-1]})
		st := raftnode.Status{Box: boxID(i), Time: testNoon.UnixMilli(), ChunkBytes: 5 << 30}
		for j := 1; j <= n; j++ {
			if j != i {
				st.Boxes = append(st.Boxes, raftnode.BoxStatus{Box: boxID(j), Online: true, OnlineSince: testNoon.Add(-time.Hour).UnixMilli(), LastSeen: testNoon.UnixMilli()})
			}
		}
		for _, shard := range []ident.ShardID{ident.CircleShard, adaShard} {
			st.Shards = append(st.Shards, raftnode.ShardStatus{Shard: shard, Replica: ident.ReplicaID(i), IsLeader: i == 1, Term: 3, Leader: boxID(1)})
		}
		f.BoxStatuses = append(f.BoxStatuses, st)
		if i > 1 {
			f.PeerLinks = append(f.PeerLinks, p2p.Link{Box: boxID(i), State: p2p.LinkDirect, StateChangedAt: testNoon.Add(-time.Hour)})
		}
	}
	for s := range f.BoxStatuses[0].Shards {
		for i := 1; i <= n; i++ {
			f.BoxStatuses[0].Shards[s].Members = append(f.BoxStatuses[0].Shards[s].Members,
				raftnode.MemberStatus{Replica: ident.ReplicaID(i), Box: boxID(i), IsVoter: true, Online: true, ProgressKnown: true})
		}
	}
	return f
}

// withOfflineBox changes f so that box n has been offline for two hours.
func withOfflineBox(f Facts, n int) Facts {
	f.BoxStatuses[0].Boxes[n-2] = raftnode.BoxStatus{Box: boxID(n), LastSeen: testNoon.Add(-2 * time.Hour).UnixMilli()}
	f.PeerLinks[n-2] = p2p.Link{Box: boxID(n), State: p2p.LinkDown, StateChangedAt: testNoon.Add(-2 * time.Hour)}
	for s := range f.BoxStatuses[0].Shards {
		f.BoxStatuses[0].Shards[s].Members[n-1].Online = false
	}
	for i, st := range f.BoxStatuses {
		if st.Box == boxID(n) {
			f.BoxStatuses = append(f.BoxStatuses[:i:i], f.BoxStatuses[i+1:]...)
			break
		}
	}
	return f
}

// fakeNode implements [RaftNode] for box 1 with an in-memory circle state.
type fakeNode struct {
	machine  circlestate.StateMachine
	state    *kv.Layer
	index    uint64
	statuses []raftnode.Status
}

func newFakeNode(t *testing.T) *fakeNode {
	t.Helper()
	c := &fakeNode{state: kv.NewLayer(kv.EmptyReader{}), statuses: healthyFacts(1).BoxStatuses}
	keeper := boxKey(101)
	c.mustApply(t, circlestate.Command{CreateCircle: &circlestate.CreateCircle{
		Account: circlestate.Account{ID: "00000000000000aa", LoginName: "ada", FullName: "Ada", KeeperKey: keeper.Public(), SealedKeeperKey: []byte{1}},
		Change: roster.NewCreateCircle(roster.CreateCircleBody{
			CircleName: "Riverside", Box: boxID(1), BoxName: "box 1", House: houseID(1), HouseName: "Oak Street",
			Keeper: "00000000000000aa", KeeperKey: keeper.Public(), Time: testNoon.UnixMilli(),
		}, boxKey(1)),
	}})
	return c
}

func (c *fakeNode) mustApply(t *testing.T, cmd circlestate.Command) {
	t.Helper()
	if cmd.ID == ([16]byte{}) {
		cmd.ID[0], cmd.ID[1] = 1, byte(c.index)
	}
	if out, err := c.ProposeCommand(t.Context(), cmd); err != nil || out.Code != circlestate.Done {
		t.Fatalf("command: %q, %v", out.Code, err)
	}
}

// ProposeCommand implements [RaftNode].
func (c *fakeNode) ProposeCommand(_ context.Context, cmd circlestate.Command) (circlestate.Outcome, error) {
	c.index++
	cmd.Proposer, cmd.Time = boxID(1), testNoon.UnixMilli()
	return c.machine.Apply(c.state, c.index, cmd)
}

// ViewCircleState implements [RaftNode].
func (c *fakeNode) ViewCircleState(fn func(circlestate.View) error) error {
	return fn(c.machine.View(c.state))
}

// CircleStatus implements [RaftNode].
func (c *fakeNode) CircleStatus(context.Context) ([]raftnode.Status, error) { return c.statuses, nil }
