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
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/raftnodetest"
)

// setRefusedAccounts has the keeper of a box host these accounts no longer, and any other: their spaces move away
// from a box that lives.
func setRefusedAccounts(t *testing.T, ctx context.Context, b *raftnodetest.Box, accounts ...ident.AccountID) {
	t.Helper()
	out, err := b.Node.ProposeCommand(ctx, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{
		Settings: circlestate.BoxSettings{RefusedAccounts: accounts},
	}})
	if err != nil || out.Code != circlestate.Done {
		t.Fatalf("refuse an account at %s: %v %v", b.Name, out.Code, err)
	}
}

// markLeaving has the placements name a box no more, at once: it is the group's own care that nothing is lost by that.
func markLeaving(t *testing.T, ctx context.Context, b *raftnodetest.Box) {
	t.Helper()
	mustSucceed(t, b.UpdateSettings(ctx, func(s *circlestate.BoxSettings) { s.Retiring = true }))
}

func setCopyCount(t *testing.T, ctx context.Context, b *raftnodetest.Box, space ident.ShardID, copies int) {
	t.Helper()
	for tries := 1; ; tries++ { // its members may change in the same moment
		var want circlestate.Space
		if err := b.Node.ViewCircleState(func(v circlestate.View) error {
			want, _ = v.Space(space)
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		change := circlestate.UpdateSpace{Space: want, IfVersion: want.Version}
		change.Space.Copies = copies
		out, err := b.Node.ProposeCommand(ctx, circlestate.Command{UpdateSpace: &change})
		if err == nil && out.Code == circlestate.Done {
			return
		}
		if err != nil || out.Code != circlestate.VersionConflict || tries == 10 {
			t.Fatalf("want %d copies: %v %v", copies, out.Code, err)
		}
	}
}

// A voter that lives is to leave, and is one of the two that have a file: it stays
// until another one has it.
func TestVoterSwap_WaitsUntilChunksAreReplicated(t *testing.T) {
	withThreeHouses(t, raftnodetest.Config{}, func(t *testing.T, ctx context.Context, c *raftnodetest.Circle, space ident.ShardID) {
		a, b := c.Box("a"), c.Box("b")
		d, err := c.AddBox(ctx, "d", "d house")
		if err != nil {
			t.Fatal(err)
		}
		setCopyCount(t, ctx, a, space, 4)
		waitUntilOK(t, ctx, "d learns", func() (bool, error) { return c.AllReplicasComplete(ctx, space) })
		waitUntil(t, ctx, "d holds a replica", func() bool { return shardStatusAt(t, ctx, d, space).Applied > 1 })
		b.Disk.SetFull(true)
		d.Disk.SetFull(true)
		data := patternBytes(100_000)
		if copies := mustPut(t, ctx, a, space, "x", data); copies < 2 {
			t.Fatalf("kept in %d houses", copies)
		}
		markLeaving(t, ctx, c.Box("c"))
		setCopyCount(t, ctx, a, space, 3)
		time.Sleep(2 * time.Minute)
		if ok, err := c.HasVoters(ctx, space, "a", "b", "c"); !ok || err != nil {
			t.Fatalf("c left, and with it one of two copies (%v)", err)
		}
		b.Disk.SetFull(false)
		d.Disk.SetFull(false)
		waitUntilOK(t, ctx, "d votes instead of c", func() (bool, error) { return c.HasVoters(ctx, space, "a", "b", "d") })
		a.Crash()
		c.Box("c").Crash()
		mustGet(t, ctx, b, space, "x", data)
	})
}

// A voter leaves although people write all the time, and what they were told is
// kept in two houses is so at the very moment when its vote ends: from then on the
// other two get nothing more, and the writer's house burns.
func TestVoterSwap_LosesNothingUnderLoad(t *testing.T) {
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
		c.Mesh.SetUploadRate(a.Key.BoxID(), 20<<20)
		c.Mesh.SetUploadRate(c.Box("c").Key.BoxID(), 20<<20)
		if _, err := c.AddBox(ctx, "d", "d house"); err != nil {
			t.Fatal(err)
		}
		// The nearest voter gets a large file first: that is c; b and d are far from everybody.
		c.Mesh.SetDefaultLink(transport.LinkConfig{Latency: 150 * time.Millisecond})
		c.Mesh.SetLink(a.Key.BoxID(), c.Box("c").Key.BoxID(), transport.LinkConfig{Latency: 5 * time.Millisecond})
		c.Mesh.SetLink(c.Box("c").Key.BoxID(), a.Key.BoxID(), transport.LinkConfig{Latency: 5 * time.Millisecond})
		var mu sync.Mutex
		durable := map[string][]byte{}
		began := time.Now()
		var writers sync.WaitGroup
		for i := range 2 {
			writers.Go(func() {
				for k := 0; !left.Load() && time.Since(began) < 3*time.Minute; k++ {
					time.Sleep(time.Second) // the lines between the houses can carry it
					name := fmt.Sprintf("%d-%d", i, k)
					data := bytes.Repeat([]byte(name+" "), (5<<20)/len(name))
					if _, houses, err := a.Put(ctx, sp, name, data); err != nil {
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
		waitUntilOK(t, ctx, "d votes instead of c", func() (bool, error) { return c.HasVoters(ctx, sp, "a", "b", "d") })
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

// The box that is to vote is cut off for a while, just when another one was about to
// leave for it. Nobody had to wait for that, so once it is back it votes within seconds.
func TestVoterSwap_ResumesPromptlyAfterInterruption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c *raftnodetest.Circle
		var space atomic.Value
		cut := make(chan struct{})
		var once sync.Once
		onLogLine := func(line string) {
			id, ok := space.Load().(ident.ShardID)
			if ok && strings.HasPrefix(line, "a voter is to leave shard="+id.String()) {
				once.Do(func() {
					c.Mesh.Partition([]ident.BoxID{c.Box("d").Key.BoxID()})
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
		writer.Go(func() { // or the box that is cut off would lack nothing
			for i := 0; writing.Err() == nil; i++ {
				if _, _, err := c.Box("a").Put(ctx, sp, fmt.Sprint("note ", i), patternBytes(100)); err != nil {
					t.Errorf("put note %d: %v", i, err)
					return
				}
				time.Sleep(100 * time.Millisecond) // simulated
			}
		})
		space.Store(sp)
		markLeaving(t, ctx, c.Box("c"))
		<-cut
		time.Sleep(8 * time.Second) // simulated; the brake has let go
		c.Mesh.Heal()
		began := time.Now()
		waitUntilOK(t, ctx, "d votes instead of c", func() (bool, error) { return c.HasVoters(ctx, sp, "a", "b", "d") })
		if took := time.Since(began); took > 15*time.Second {
			t.Errorf("d voted %v after it was back", took)
		}
		stop()
		writer.Wait()
		c.Close()
	})
}
