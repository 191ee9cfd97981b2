package raftnode_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/raftnodetest"
)

// restartWithoutLog crashes the boxes, deletes their Raft logs and starts them again.
func restartWithoutLog(t *testing.T, boxes ...*raftnodetest.Box) {
	t.Helper()
	for _, b := range boxes {
		b.Crash()
	}
	for _, b := range boxes {
		if err := b.DeleteRaftLog(); err != nil {
			t.Fatal(err)
		}
		if err := b.Start(); err != nil {
			t.Fatal(err)
		}
	}
}

func waitForRepair(t *testing.T, ctx context.Context, shard ident.ShardID, boxes ...*raftnodetest.Box) {
	t.Helper()
	for _, b := range boxes {
		waitUntil(t, ctx, "the replica of "+b.Name+" is healed", func() bool {
			sh := shardStatusAt(t, ctx, b, shard)
			return sh.FailureReason == "" && sh.LeaderBox != ""
		})
	}
}

// TestVouch_OtherOfTwoHousesVouchesForLostLog deletes the log of one of two houses. Nothing can be
// committed without that house, but recovery must need no user action, because the other house
// knows what the first one had acknowledged.
func TestVouch_OtherOfTwoHousesVouchesForLostLog(t *testing.T) {
	for _, loser := range []string{"a", "b"} {
		t.Run(loser, func(t *testing.T) {
			withCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
				waitForVoterCount(t, ctx, c, ident.CircleShard, 2)
				space := createSpace(t, ctx, c, 2)
				time.Sleep(10 * time.Second) // lets the states be flushed to disk
				before := map[ident.ShardID]ident.ReplicaID{}
				lost := c.Box(loser)
				for i := range 20 { // the last writes are only in the logs
					if copies := mustPut(t, ctx, c.AllBoxes()[i%2], space, fmt.Sprintf("f%d", i), patternBytes(i*3_000+1)); copies != 2 {
						t.Fatalf("kept in %d houses", copies)
					}
				}
				for _, shard := range []ident.ShardID{ident.CircleShard, space} {
					before[shard] = replicaIDAt(t, ctx, lost, shard)
				}
				restartWithoutLog(t, lost)
				for shard, id := range before {
					waitForRepair(t, ctx, shard, c.AllBoxes()...)
					if got := replicaIDAt(t, ctx, lost, shard); got != id {
						t.Errorf("replica %d became %d: nobody could decide that", id, got)
					}
				}
				for _, b := range c.AllBoxes() {
					if copies := mustPut(t, ctx, b, space, "after-"+b.Name, []byte("whole again")); copies != 2 {
						t.Errorf("kept in %d houses", copies)
					}
				}
				waitUntil(t, ctx, "complete", func() bool { ok, err := c.AllReplicasComplete(ctx, space); return ok && err == nil })
				waitUntilOK(t, ctx, "the same", func() (bool, error) { return c.ReplicaStatesEqual(space) }) // a replica may lag briefly
				c.Network.Partition([]ident.BoxID{lost.BoxKey.BoxID()})                                      // the box must have every file locally
				for i := range 20 {
					mustGet(t, ctx, lost, space, fmt.Sprintf("f%d", i), patternBytes(i*3_000+1))
				}
			})
		})
	}
}

// TestVouch_LearnerVouchesForSoleVoter has the only voter lose its Raft log while a house that has
// just joined is still a learner. The voter must ask the learner for a safe point from which to
// continue.
func TestVouch_LearnerVouchesForSoleVoter(t *testing.T) {
	withCircleConfig(t, raftnodetest.Config{SecondVoterDelay: time.Hour}, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		a, b := c.Box("a"), c.Box("b")
		space := createSpace(t, ctx, c, 1)
		waitUntil(t, ctx, "b has a copy", func() bool {
			ok, err := c.AllReplicasComplete(ctx, space)
			return ok && err == nil && replicaIDAt(t, ctx, b, space) != 0
		})
		time.Sleep(10 * time.Second)
		for i := range 10 {
			mustPut(t, ctx, a, space, fmt.Sprintf("f%d", i), patternBytes(i*3_000+1))
		}
		time.Sleep(time.Second)
		restartWithoutLog(t, a)
		waitForRepair(t, ctx, ident.CircleShard, a, b)
		waitForRepair(t, ctx, space, a, b)
		for i := range 10 {
			mustGet(t, ctx, a, space, fmt.Sprintf("f%d", i), patternBytes(i*3_000+1))
		}
		mustPut(t, ctx, b, space, "after", []byte("goes on"))
		mustGet(t, ctx, a, space, "after", []byte("goes on"))
		if len(c.Logs.Find("b", "handled vouch request for a replica that lost its log")) == 0 || len(c.Logs.Find("", "replica states have diverged")) > 0 {
			t.Error("a went on without asking b") // the files alone prove nothing: a branch merge would restore them too
		}
	})
}

// TestVouch_AllHousesLoseTheirLogs simulates a power failure that destroys the log in every house.
// The houses must continue from their state files.
func TestVouch_AllHousesLoseTheirLogs(t *testing.T) {
	for _, names := range [][]string{{"a", "b"}, {"a", "b", "c"}} {
		t.Run(fmt.Sprint(len(names)), func(t *testing.T) { checkRecoveryFromAllLogsLost(t, names) })
	}
}

func checkRecoveryFromAllLogsLost(t *testing.T, names []string) {
	withCircle(t, names, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, len(names))
		space := createSpace(t, ctx, c, len(names))
		for i := range 10 {
			mustPut(t, ctx, c.AllBoxes()[i%2], space, fmt.Sprintf("f%d", i), patternBytes(i*3_000+1))
		}
		time.Sleep(10 * time.Second) // lets the states be flushed to disk
		restartWithoutLog(t, c.AllBoxes()...)
		waitForRepair(t, ctx, ident.CircleShard, c.AllBoxes()...)
		waitForRepair(t, ctx, space, c.AllBoxes()...)
		for i := range 10 {
			mustGet(t, ctx, c.AllBoxes()[1-i%2], space, fmt.Sprintf("f%d", i), patternBytes(i*3_000+1))
		}
		if copies := mustPut(t, ctx, c.Box("b"), space, "after", []byte("goes on")); copies < 2 {
			t.Errorf("kept in %d houses", copies)
		}
	})
}

// TestVouch_RefusedForUnknownReplica checks that a partitioned box gives no restart point to a
// replica that has lost its log, if it has never heard of that replica. Such a replica may belong
// to another era, that is, to the shard before or after a restart without most of its voters.
func TestVouch_RefusedForUnknownReplica(t *testing.T) {
	withCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 2)
		a, b := c.Box("a"), c.Box("b")
		space := createSpace(t, ctx, c, 2)
		id := replicaIDAt(t, ctx, a, space)
		c.Network.Partition([]ident.BoxID{a.BoxKey.BoxID()})
		time.Sleep(10 * time.Second)
		if b.Node.WouldVouchFor(ctx, space, a.BoxKey.BoxID(), id+100) {
			t.Error("b vouches for a replica that it does not know")
		}
		if !b.Node.WouldVouchFor(ctx, space, a.BoxKey.BoxID(), id) {
			t.Error("b does not vouch for the other one of two")
		}
	})
}

// TestVouch_NewReplicaIDCommitsAfterRestart assigns b a new ID in the circle shard while its replica
// runs, as a request does that commits after b has given up on it.
func TestVouch_NewReplicaIDCommitsAfterRestart(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 3)
		a, b := c.Box("a"), c.Box("b")
		var p circlestate.Placement
		mustSucceed(t, a.Node.ViewCircleState(func(v circlestate.View) error {
			p, _ = v.Placement(ident.CircleShard)
			return nil
		}))
		replicas := slices.DeleteFunc(p.Replicas, func(r placement.Replica) bool { return r.Box == b.BoxKey.BoxID() })
		replicas = append(replicas, placement.Replica{ID: p.NextReplicaID, Box: b.BoxKey.BoxID(), Role: placement.Voter})
		renumber := circlestate.SetPlacement{Shard: ident.CircleShard, IfVersion: p.ModifiedAtIndex, Replicas: replicas, NextReplicaID: p.NextReplicaID + 1}
		if out, err := a.Node.ProposeCommand(ctx, circlestate.Command{SetPlacement: &renumber}); err != nil || out.Code != circlestate.Done {
			t.Fatalf("renumber: %v, %v", out.Code, err)
		}
		time.Sleep(time.Minute)
		if ok, err := c.HasVotersExactlyOn(ctx, ident.CircleShard, "a", "b", "c"); !ok || err != nil {
			t.Fatalf("b does not vote again (%v)", err)
		}
		a.Crash()
		time.Sleep(time.Minute)
		setCopyCount(t, ctx, b, space, 2)
	})
}

// TestRejoin_VoterStaysUntilRemovalCommits has a house that lost its log rejoin right after it was
// declared lost. The other house has just begun to remove its vote and cannot commit that change
// without it. The vote must remain until the change is committed.
func TestRejoin_VoterStaysUntilRemovalCommits(t *testing.T) {
	withCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 2)
		space := createSpace(t, ctx, c, 2)
		a, b := c.Box("a"), c.Box("b")
		waitUntil(t, ctx, "b leads", func() bool {
			mustPut(t, ctx, b, space, "f", []byte("1"))
			return shardStatusAt(t, ctx, b, space).IsLeader
		})
		a.Crash()
		if err := a.DeleteRaftLog(); err != nil {
			t.Fatal(err)
		}
		c.Logs.Reset()
		waitUntil(t, ctx, "b goes on without a", func() bool { return b.TakeOver(ctx, a.BoxKey.BoxID()) == nil })
		waitUntil(t, ctx, "the vote of a is to go, or b went on alone already", func() bool {
			return slices.ContainsFunc(append(c.Logs.Find("b", "conf change proposed"), c.Logs.Find("b", "era begins")...),
				func(l raftnodetest.LogLine) bool { return strings.Contains(l.Attrs, space.String()) })
		})
		if err := a.Start(); err != nil {
			t.Fatal(err)
		}
		waitUntil(t, ctx, "a is home", func() bool { return c.Rejoin(ctx, "a") == nil })
		waitForVoterCount(t, ctx, c, space, 2)
		mustPut(t, ctx, a, space, "f", []byte("2"))
	})
}
