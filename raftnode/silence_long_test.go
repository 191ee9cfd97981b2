//go:build long

package raftnode_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

func (f *silenceFixture) circleLeader() (leader *raftnodetest.Box) {
	f.waitFor("a leader", func() bool {
		for _, b := range f.RunningBoxes() {
			if leads, _ := f.IsLeader(f.ctx, ident.CircleShard, b.Name); leads {
				leader = b
			}
		}
		return leader != nil
	})
	return leader
}

// silence stops a box and has the keeper of box a report it, which makes it silent at once.
func (f *silenceFixture) silence(name string) {
	f.Box(name).CutPower()
	time.Sleep(6 * time.Second)
	requireNoErrors(f.T, f.Box("a").ReportLost(f.ctx, f.Box(name)))
	f.waitFor("the mark", func() bool { return f.absenceOf(name, "a").State == circlestate.BoxSilent })
}

// TestSilence_CountsOnlyRunningTime switches the whole circle off for a month, and sets its clocks
// years ahead and back. An hour lasts five seconds.
func TestSilence_CountsOnlyRunningTime(t *testing.T) {
	withSilenceFixture(t, 5*time.Second, "abcd", "", func(f *silenceFixture) {
		f.Box("c").CutPower()
		time.Sleep(3 * time.Minute)
		before := f.absenceOf("c", "a")
		running := f.RunningBoxes()
		for _, b := range running {
			b.Stop()
		}
		time.Sleep(31 * 24 * time.Hour)
		for i, b := range running {
			b.SetClockOffset(int64(2*i-1) * 400 * 86400)
			requireNoErrors(f.T, b.Start())
		}
		time.Sleep(time.Minute)
		after := f.absenceOf("c", "a")
		if before.Hours < 12 || after.State != circlestate.BoxOffline || after.Hours < before.Hours || after.Hours > before.Hours+12 {
			f.Fatalf("the absence was %+v, and is %+v after a month off and 12 hours on", before, after)
		}
		f.waitForCopies("a", "b", "d")
	})
}

// TestSilence_NeedsEveryBoxToMissIt cuts off an observer from all boxes, and then the leader from
// one box.
func TestSilence_NeedsEveryBoxToMissIt(t *testing.T) {
	withSilenceFixture(t, 100*time.Millisecond, "abcd", "", func(f *silenceFixture) {
		leader := f.circleLeader()
		f.Network.Partition([]ident.BoxID{leader.BoxKey.BoxID()})
		f.waitFor("a spare", func() bool { return f.holders("d") == "abcd" })
		f.Network.Heal()
		f.waitFor("no surplus copy", func() bool { return len(f.holders("d")) == 3 })
		leader = f.circleLeader()
		others := slices.DeleteFunc(f.AllBoxes(), func(b *raftnodetest.Box) bool { return b == leader })
		f.Network.CutLink(leader.BoxKey.BoxID(), others[0].BoxKey.BoxID())
		f.Network.CutLink(others[0].BoxKey.BoxID(), leader.BoxKey.BoxID())
		time.Sleep(3 * time.Minute)
		if marks := f.Logs.Find("", "box is silent, restoring its copies elsewhere"); len(marks) != 1 {
			f.Errorf("boxes were marked as silent %d times, want only the one that was cut off: %v", len(marks), marks)
		}
	})
}

// TestSilence_IsIdleWithoutSpare checks that a repair that cannot progress costs almost nothing.
func TestSilence_IsIdleWithoutSpare(t *testing.T) {
	withSilenceFixture(t, 100*time.Millisecond, "abc", "", func(f *silenceFixture) {
		f.silence("c")
		time.Sleep(time.Minute)
		measure := func() (streamBytes int64, index uint64) {
			a, b := f.Box("a").BoxKey.BoxID(), f.Box("b").BoxKey.BoxID()
			return f.Network.Traffic(a, b).StreamBytes + f.Network.Traffic(b, a).StreamBytes, shardStatusAt(f.T, f.ctx, f.Box("a"), ident.CircleShard).AppliedIndex
		}
		bytesBefore, indexBefore := measure()
		time.Sleep(5 * time.Minute)
		if bytes, index := measure(); bytes-bytesBefore > 5_000 || index != indexBefore {
			f.Errorf("%d bytes and %d commands in five minutes", bytes-bytesBefore, index-indexBefore)
		}
	})
}

func TestSilence_WaitsForOutdatedBox(t *testing.T) {
	withSilenceFixture(t, 100*time.Millisecond, "abcd", "b", func(f *silenceFixture) {
		f.Box("c").CutPower()
		time.Sleep(3 * time.Minute)
		if got := f.holders("a"); got != "abc" {
			f.Fatalf("the space is placed on %s, which an older leader would undo", got)
		}
		requireNoErrors(f.T, f.Box("b").AnnounceSupportedFormatLevel(f.ctx, 4))
		f.waitForCopies("a", "b", "d")
	})
}

func TestSilence_ReturnCancelsTheCopy(t *testing.T) {
	withSilenceFixture(t, time.Hour, "abcd", "", func(f *silenceFixture) {
		f.silence("c")
		f.waitFor("the new replica", func() bool { return shardStatusAt(f.T, f.ctx, f.Box("d"), f.space).LocalReplicaID != 0 })
		resume := sync.OnceFunc(f.Box("d").Node.StallApply(f.space)) // the new copy makes no progress
		defer resume()
		requireNoErrors(f.T, f.Box("c").Start())
		f.waitFor("no surplus copy", func() bool { return len(f.holders("a")) == 3 })
		resume()
		f.waitForCopies("a", "b", "c")
		f.Box("c").Stop() // the report is still open, but the box has disproved it
		time.Sleep(2 * time.Minute)
		if got := f.holders("a"); got != "abc" {
			f.Errorf("a short outage has placed the space on %s", got)
		}
	})
}

func TestSilence_UnfinishedCopyIsMadeElsewhere(t *testing.T) {
	withSilenceFixture(t, time.Minute, "abcde", "", func(f *silenceFixture) {
		f.silence("c")
		spare, other := f.spareAt("a")
		f.Box(spare).CutPower()
		f.waitForCopies("a", "b", other)
		if a := f.absenceOf(spare, "a"); a.State != circlestate.BoxOffline {
			f.Errorf("the spare is %+v, want the repair before it is silent", a)
		}
	})
}

// TestSilence_KeepersNewBoxNeedsNoReport has the keeper of a burnt box add a new one. A box that the
// keeper had added earlier does not count as a replacement.
func TestSilence_KeepersNewBoxNeedsNoReport(t *testing.T) {
	withSilenceFixture(t, time.Hour, "abc", "", func(f *silenceFixture) {
		addBoxOfSameKeeper := func(name, keeper string) {
			b, err := f.AddSecondBox(f.ctx, name, f.Box(keeper))
			requireNoErrors(f.T, err)
			f.waitFor("a circle state", func() bool { return b.RosterEntry(b).ID != "" })
		}
		addBoxOfSameKeeper("m", "b")
		f.Box("b").Stop()
		time.Sleep(3 * time.Minute)
		if a := f.absenceOf("b", "a"); a.State != circlestate.BoxPresent {
			f.Fatalf("a box that has a second box beside it is %+v after a short outage", a)
		}
		requireNoErrors(f.T, f.Box("b").Start(), f.Box("a").Destroy())
		time.Sleep(10 * time.Second)
		addBoxOfSameKeeper("n", "a")
		f.waitForCopies("b", "c", "n")
	})
}

// TestSilence_DoesNotBlockOtherChanges changes the roster in several ways while box c is silent and
// box d has taken its place.
func TestSilence_DoesNotBlockOtherChanges(t *testing.T) {
	for name, change := range map[string]func(*silenceFixture){
		"retirement": func(f *silenceFixture) {
			requireNoErrors(f.T, f.Box("b").Retire(f.ctx), f.Box("b").Destroy())
		},
		"theft": func(f *silenceFixture) {
			requireNoErrors(f.T, f.DeclareStolen(f.ctx, "b"))
			f.waitFor("the theft", func() bool { return !strings.Contains(f.holders("a"), "b") })
			requireNoErrors(f.T, f.Box("b").Destroy())
		},
		"split": func(f *silenceFixture) {
			leaving := []*raftnodetest.Box{f.Box("b")}
			requireNoErrors(f.T, f.Box("b").SubmitCircleSplit(f.ctx, leaving, leaving))
			f.waitFor("the split", func() bool { return !strings.Contains(f.holders("a"), "b") })
			f.Box("b").Stop()
		},
		"takeover": func(f *silenceFixture) {
			requireNoErrors(f.T, f.Box("b").Destroy(), f.Box("d").Destroy())
			time.Sleep(10 * time.Second)
			lost := []ident.BoxID{f.Box("b").BoxKey.BoxID(), f.Box("c").BoxKey.BoxID(), f.Box("d").BoxKey.BoxID()}
			requireNoErrors(f.T, f.Box("a").TakeOver(f.ctx, lost...), f.Rejoin(f.ctx, "e"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSilenceFixture(t, time.Hour, "abcd", "", func(f *silenceFixture) {
				f.silence("c")
				f.waitForCopies("a", "b", "d")
				_, err := f.AddBox(f.ctx, "e", "e house")
				requireNoErrors(f.T, err)
				time.Sleep(10 * time.Second)
				change(f)
				f.waitForCopies(slices.DeleteFunc([]string{"a", "d", "e"}, func(name string) bool { return f.Box(name).Node == nil })...)
				if houses := f.put("a", "afterwards"); houses < 2 {
					f.Errorf("a write is durable in %d houses", houses)
				}
			})
		})
	}
}

// TestSilence_EraDoesNotWaitForSilentLearner removes two voters of a space whose former voter is
// silent.
func TestSilence_EraDoesNotWaitForSilentLearner(t *testing.T) {
	withSilenceFixture(t, time.Hour, "abcd", "", func(f *silenceFixture) {
		f.silence("c")
		f.waitForCopies("a", "b", "d")
		for _, name := range []string{"e", "f"} {
			_, err := f.AddBox(f.ctx, name, name+" house")
			requireNoErrors(f.T, err)
		}
		waitForVoterCount(f.T, f.ctx, f.Circle, ident.CircleShard, 5)
		requireNoErrors(f.T, f.Box("b").Destroy(), f.Box("d").Destroy())
		requireNoErrors(f.T, f.DeclareLost(f.ctx, "b", ""), f.DeclareLost(f.ctx, "d", ""))
		f.waitForCopies("a", "e", "f")
	})
}

// writeSteadily keeps a write to the space in flight at every moment, until stop is called.
func (f *silenceFixture) writeSteadily(box string, writers int) (stop func()) {
	ctx, cancel := context.WithCancel(f.ctx)
	var all sync.WaitGroup
	for w := range writers {
		all.Go(func() {
			time.Sleep(time.Duration(w) * 170 * time.Millisecond)
			for i := 0; ctx.Err() == nil; i++ {
				name := fmt.Sprint("steady", w, "-", i)
				_, _, _ = f.Box(box).PutFile(ctx, f.space, name, chunkedContent(name)) // only the load matters
			}
		})
	}
	return func() { cancel(); all.Wait() }
}

// TestRebalance_ProceedsUnderSteadyWrites adds a house while one box is silent, its report is
// unconfirmed, and one space is written to without a pause.
func TestRebalance_ProceedsUnderSteadyWrites(t *testing.T) {
	withSilenceFixture(t, time.Hour, "abcd", "", func(f *silenceFixture) {
		f.silence("c")
		for i := range 4 {
			_, err := f.Box("a").CreateSpace(f.ctx, fmt.Sprint("album", i))
			requireNoErrors(f.T, err)
		}
		f.waitForCopies("a", "b", "d")
		fresh, err := f.AddBox(f.ctx, "e", "e house")
		requireNoErrors(f.T, err)
		time.Sleep(110 * time.Second) // rebalancing begins after two minutes
		f.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 150 * time.Millisecond})
		defer f.writeSteadily("a", 2)()
		began := time.Now()
		f.waitFor("a replica on the new box", func() bool {
			st, _ := fresh.Node.Status(f.ctx)
			return len(st.Shards) > 1 || time.Since(began) > 90*time.Second
		})
		if time.Since(began) > 90*time.Second {
			f.Error("no replica has moved")
		}
	})
}

// TestSilence_RepairProceedsUnderSteadyWrites also delays the leader's applier, as a slow card does,
// so that some committed entries are unapplied at every heartbeat.
func TestSilence_RepairProceedsUnderSteadyWrites(t *testing.T) {
	withSilenceFixture(t, time.Hour, "abcd", "", func(f *silenceFixture) {
		f.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 50 * time.Millisecond})
		defer f.writeSteadily("a", 4)()
		time.Sleep(5 * time.Second)
		ctx, cancel := context.WithCancel(f.ctx)
		var slow sync.WaitGroup
		defer func() { cancel(); slow.Wait() }()
		for _, name := range []string{"a", "b"} {
			slow.Go(func() {
				for resume := func() {}; ; time.Sleep(700 * time.Millisecond) {
					if ctx.Err() != nil {
						resume()
						return
					}
					next := f.Box(name).Node.StallApply(f.space)
					time.Sleep(500 * time.Millisecond)
					resume()
					resume = next
				}
			})
		}
		f.silence("c")
		began := time.Now()
		f.waitFor("the vote", func() bool {
			ok, _ := f.HasVotersExactlyOn(f.ctx, f.space, "a", "b", "d")
			return ok || time.Since(began) > 30*time.Second
		})
		if time.Since(began) > 30*time.Second {
			f.Error("the spare has not become a voter")
		}
	})
}
