package raftnode_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

// setRefusedAccounts makes a box refuse to host the given accounts and accept all others. The
// spaces of the refused accounts then move away from the box while it is running.
func setRefusedAccounts(t *testing.T, ctx context.Context, b *raftnodetest.Box, accounts ...ident.AccountID) {
	t.Helper()
	out, err := b.Node.ProposeCommand(ctx, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{
		Settings: circlestate.BoxSettings{RefusedAccounts: accounts},
	}})
	if err != nil || out.Code != circlestate.Done {
		t.Fatalf("refuse an account at %s: %v %v", b.Name, out.Code, err)
	}
}

// markLeaving marks a box as leaving, which removes it from all placements immediately. Each Raft
// group must then ensure by itself that no data is lost.
func markLeaving(t *testing.T, ctx context.Context, b *raftnodetest.Box) {
	t.Helper()
	mustSucceed(t, b.UpdateSettings(ctx, func(s *circlestate.BoxSettings) { s.IsRetiring = true }))
}

// setCopyCount changes the number of copies that a space asks for.
func setCopyCount(t *testing.T, ctx context.Context, b *raftnodetest.Box, space ident.ShardID, copies int) {
	t.Helper()
	for tries := 1; ; tries++ { // retries, as the space's members may change concurrently
		var want circlestate.Space
		if err := b.Node.ViewCircleState(func(v circlestate.View) error {
			want, _ = v.Space(space)
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		change := circlestate.UpdateSpace{Space: want, IfVersion: want.ModifiedAtIndex}
		change.Space.DesiredCopyCount = copies
		out, err := b.Node.ProposeCommand(ctx, circlestate.Command{UpdateSpace: &change})
		if err == nil && out.Code == circlestate.Done {
			return
		}
		if err != nil || out.Code != circlestate.VersionConflict || tries == 10 {
			t.Fatalf("want %d copies: %v %v", copies, out.Code, err)
		}
	}
}

// TestVoterSwap_WaitsUntilChunksAreReplicated removes a running voter that is one of the two
// holders of a file. The voter must keep its vote until another replica has the file.
func TestVoterSwap_WaitsUntilChunksAreReplicated(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		d, err := c.AddBox(ctx, "d", "d house")
		if err != nil {
			t.Fatal(err)
		}
		setCopyCount(t, ctx, a, space, 4)
		waitUntilOK(t, ctx, "d learns", func() (bool, error) { return c.AllReplicasComplete(ctx, space) })
		waitUntil(t, ctx, "d holds a replica", func() bool { return shardStatusAt(t, ctx, d, space).AppliedIndex > 1 })
		b.Disk.SetFull(true)
		d.Disk.SetFull(true)
		data := patternBytes(100_000)
		if copies := mustPut(t, ctx, a, space, "x", data); copies < 2 {
			t.Fatalf("kept in %d houses", copies)
		}
		markLeaving(t, ctx, c.Box("c"))
		setCopyCount(t, ctx, a, space, 3)
		time.Sleep(2 * time.Minute)
		if ok, err := c.HasVotersExactlyOn(ctx, space, "a", "b", "c"); !ok || err != nil {
			t.Fatalf("c left, and with it one of two copies (%v)", err)
		}
		b.Disk.SetFull(false)
		d.Disk.SetFull(false)
		waitUntilOK(t, ctx, "d votes instead of c", func() (bool, error) { return c.HasVotersExactlyOn(ctx, space, "a", "b", "d") })
		a.Crash()
		c.Box("c").Crash()
		mustGet(t, ctx, b, space, "x", data)
	})
}

// TestVoterSwap_LosesNothingUnderLoad removes a voter while users write continuously. Every write
// that was acknowledged as durable in two houses must be so at the moment when the voter loses its
// vote. From that moment the other two boxes store nothing more, and the writer's box is then taken
// down.
func TestVoterSwap_LosesNothingUnderLoad(t *testing.T) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) {
		var c *raftnodetest.Circle
		var space atomic.Value
		var left atomic.Bool
		onLogLine := func(line string) {
			id, ok := space.Load().(ident.ShardID)
			if ok && strings.HasPrefix(line, "conf change proposed shard="+id.String()) && strings.Contains(line, "change=v4 ") {
				left.Store(true)
				c.Box("b").Disk.SetFull(true)
				c.Box("d").Disk.SetFull(true)
			}
		}
		c = raftnodetest.New(t, raftnodetest.Config{Seed: 3, Logger: slog.New(callbackLogHandler{onLogLine: onLogLine})})
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Minute)
		defer cancel()
		for _, name := range []string{"a", "b", "c"} {
			if _, err := c.AddBox(ctx, name, name+" house"); err != nil {
				t.Fatal(err)
			}
		}
		a := c.Box("a")
		sp := createSpace(t, ctx, c, 3)
		c.Network.SetUploadRate(a.BoxKey.BoxID(), 20<<20)
		c.Network.SetUploadRate(c.Box("c").BoxKey.BoxID(), 20<<20)
		if _, err := c.AddBox(ctx, "d", "d house"); err != nil {
			t.Fatal(err)
		}
		// A large file goes to the nearest voter first. Make that c, and put b and d far from all
		// other boxes.
		c.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 150 * time.Millisecond})
		c.Network.SetLink(a.BoxKey.BoxID(), c.Box("c").BoxKey.BoxID(), transporttest.LinkConfig{Latency: 5 * time.Millisecond})
		c.Network.SetLink(c.Box("c").BoxKey.BoxID(), a.BoxKey.BoxID(), transporttest.LinkConfig{Latency: 5 * time.Millisecond})
		var mu sync.Mutex
		durable := map[string][]byte{}
		began := time.Now()
		var writers sync.WaitGroup
		for i := range 2 {
			writers.Go(func() {
				for k := 0; !left.Load() && time.Since(began) < 3*time.Minute; k++ {
					time.Sleep(time.Second) // a rate that the uplinks can sustain
					name := fmt.Sprintf("%d-%d", i, k)
					data := bytes.Repeat([]byte(name+" "), (5<<20)/len(name))
					if _, houses, err := a.PutFile(ctx, sp, name, data); err != nil {
						t.Errorf("put %s: %v", name, err)
						return
					} else if houses >= 2 {
						mu.Lock()
						durable[name] = data
						mu.Unlock()
					}
				}
			})
		}
		time.Sleep(5 * time.Second)
		space.Store(sp)
		markLeaving(t, ctx, c.Box("c"))
		waitUntilOK(t, ctx, "d votes instead of c", func() (bool, error) { return c.HasVotersExactlyOn(ctx, sp, "a", "b", "d") })
		writers.Wait()
		t.Logf("c left after %v of writing", time.Since(began))
		a.Crash()
		c.Box("c").Crash()
		for name, data := range durable {
			mustGet(t, ctx, c.Box("d"), sp, name, data)
		}
		if len(durable) < 8 {
			t.Errorf("%d files kept in two houses: too few to tell", len(durable))
		}
		c.Close()
	})
}

// TestVoterSwap_ResumesPromptlyAfterInterruption partitions the incoming voter just when another
// voter is about to be removed in its favor. No write had to be delayed for that attempt, so the
// incoming voter must get its vote within seconds of reconnecting.
func TestVoterSwap_ResumesPromptlyAfterInterruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c *raftnodetest.Circle
		var space atomic.Value
		cut := make(chan struct{})
		var once sync.Once
		onLogLine := func(line string) {
			id, ok := space.Load().(ident.ShardID)
			if ok && strings.HasPrefix(line, "holding writes before removing a voter shard="+id.String()) {
				once.Do(func() {
					c.Network.Partition([]ident.BoxID{c.Box("d").BoxKey.BoxID()})
					close(cut)
				})
			}
		}
		c = raftnodetest.New(t, raftnodetest.Config{Seed: 4, Logger: slog.New(callbackLogHandler{onLogLine: onLogLine})})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		for _, name := range []string{"a", "b", "c"} {
			if _, err := c.AddBox(ctx, name, name+" house"); err != nil {
				t.Fatal(err)
			}
		}
		sp := createSpace(t, ctx, c, 3)
		mustPut(t, ctx, c.Box("a"), sp, "x", patternBytes(100_000))
		if _, err := c.AddBox(ctx, "d", "d house"); err != nil {
			t.Fatal(err)
		}
		var writer sync.WaitGroup
		writing, stop := context.WithCancel(ctx)
		writer.Go(func() { // without writes, the partitioned box would not fall behind
			for i := 0; writing.Err() == nil; i++ {
				if _, _, err := c.Box("a").PutFile(ctx, sp, fmt.Sprint("note ", i), patternBytes(100)); err != nil {
					t.Errorf("put note %d: %v", i, err)
					return
				}
				time.Sleep(100 * time.Millisecond) // simulated time
			}
		})
		space.Store(sp)
		markLeaving(t, ctx, c.Box("c"))
		<-cut
		time.Sleep(8 * time.Second) // simulated time; the leader has stopped holding back writes
		c.Network.Heal()
		began := time.Now()
		waitUntilOK(t, ctx, "d votes instead of c", func() (bool, error) { return c.HasVotersExactlyOn(ctx, sp, "a", "b", "d") })
		if took := time.Since(began); took > 15*time.Second {
			t.Errorf("d voted %v after it was back", took)
		}
		stop()
		writer.Wait()
		c.Close()
	})
}

// TestVoterRemoval_NotProposedWithoutMajority readmits a box right after a takeover, before its
// space has begun a new era. A removal that the leader had logged in the meantime would commit with
// the returning box's vote, and make that box delete the only other copy.
func TestVoterRemoval_NotProposedWithoutMajority(t *testing.T) {
	withCircle(t, []string{"a", "b"}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle) {
		waitForVoterCount(t, ctx, c, ident.CircleShard, 2)
		space := createSpace(t, ctx, c, 2)
		// Box b does not lead the circle, so it can take over while it still leads the space.
		leader, other := c.Box("b"), c.Box("a")
		waitUntil(t, ctx, "b leads the space", func() bool {
			mustPut(t, ctx, leader, space, "x", []byte(time.Now().String()))
			return shardStatusAt(t, ctx, leader, space).IsLeader
		})
		time.Sleep(time.Minute) // the group sleeps, so its leader steps down later
		before := shardStatusAt(t, ctx, other, space).LocalReplicaID

		c.Network.Partition([]ident.BoxID{other.BoxKey.BoxID()})
		waitUntil(t, ctx, "the takeover begins", func() bool { return leader.TakeOver(ctx, other.BoxKey.BoxID()) == nil })
		time.Sleep(3 * time.Second)
		c.Network.Heal()
		mustSucceed(t, c.Rejoin(ctx, other.Name))
		time.Sleep(time.Minute)

		if eraAt(t, leader, space) != 0 {
			t.Fatal("the space began a new era before the box returned")
		}
		if got := shardStatusAt(t, ctx, other, space).LocalReplicaID; got != before {
			t.Errorf("the returning box replaced its complete replica %d with replica %d", before, got)
		}
	})
}
