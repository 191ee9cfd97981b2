package raftnode_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
	"redhen/raftnode/raftnodetest/seeded"
	"redhen/raftnode/storage/chunk"
)

// silenceFixture is a circle with one box in each house, and a space of box a that is on the boxes
// a, b and c.
type silenceFixture struct {
	*testing.T
	*raftnodetest.Circle
	ctx   context.Context
	space ident.ShardID
	files []string // the files that were written with put
}

// withSilenceFixture runs test in a circle of the boxes whose one-letter names are in names. Every
// box supports format level 4, except the box named outdated, which supports level 3.
func withSilenceFixture(t *testing.T, hour time.Duration, names, outdated string, test func(*silenceFixture)) {
	seeded.Run(t, cmp.Or(*seedFlag, 1), func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 100*24*time.Hour)
		defer cancel()
		cfg := raftnodetest.Config{Seed: 1, AbsenceHourLength: hour, RetainedLogEntries: 16, CompactionThreshold: 48, Logger: testLogger()}
		f := &silenceFixture{T: t, Circle: raftnodetest.New(t, cfg), ctx: ctx}
		defer f.Close()
		for i, name := range names {
			b, err := f.AddBox(ctx, string(name), string(name)+" house")
			requireNoErrors(t, err)
			f.waitFor("a circle state", func() bool { return b.RosterEntry(b).ID != "" })
			if i == 2 {
				waitForVoterCount(t, ctx, f.Circle, ident.CircleShard, 3)
				f.space = createSpace(t, ctx, f.Circle, 3)
			}
		}
		for _, b := range f.AllBoxes() {
			requireNoErrors(t, b.AnnounceSupportedFormatLevel(ctx, map[bool]uint64{true: 3, false: 4}[b.Name == outdated]))
		}
		waitForVoterCount(t, ctx, f.Circle, ident.CircleShard, (len(names)-1)/2*2+1)
		f.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 10 * time.Millisecond})
		f.put("a", "first")
		f.waitForCopies("a", "b", "c")
		test(f)
	})
}

func (f *silenceFixture) waitFor(what string, ok func() bool) {
	f.Helper()
	if !testkit.Poll(10*time.Minute, 200*time.Millisecond, ok) {
		f.Logs.Dump(f.T, 60)
		f.Fatalf("not within ten minutes: %s", what)
	}
}

func chunkedContent(name string) []byte { return append(patternBytes(20_000), name...) }

// put writes a file that has a chunk, and returns the number of houses in which it is durable.
func (f *silenceFixture) put(box, name string) int {
	f.Helper()
	f.files = append(f.files, name)
	return mustPut(f.T, f.ctx, f.Box(box), f.space, name, chunkedContent(name))
}

// hasAllFiles reports whether a box has a replica, and the content of every file on its own disk.
func (f *silenceFixture) hasAllFiles(b *raftnodetest.Box) bool {
	_, _, err := b.Node.StateHash(f.space)
	return err == nil && !slices.ContainsFunc(f.files, func(name string) bool {
		_, err := b.Stat(f.ctx, f.space, name)
		return err != nil || !hasChunkOnDisk(b, chunk.Sum(chunkedContent(name)))
	})
}

// waitForCopies waits until exactly the named boxes vote in the space, and each has every file.
func (f *silenceFixture) waitForCopies(names ...string) {
	f.Helper()
	f.waitFor(fmt.Sprint("complete copies that vote at ", names), func() bool {
		ok, _ := f.HasVotersExactlyOn(f.ctx, f.space, names...)
		return ok && !slices.ContainsFunc(names, func(name string) bool { return !f.hasAllFiles(f.Box(name)) })
	})
}

// holders returns the names of the boxes in the placement of the space, as a box knows it.
func (f *silenceFixture) holders(at string) string {
	var names []byte
	requireNoErrors(f.T, f.Box(at).ViewCircleState(func(v circlestate.View) {
		p, _ := v.Placement(f.space)
		for _, r := range p.Replicas {
			names = append(names, f.BoxName(r.Box)...)
		}
	}))
	slices.Sort(names)
	return string(names)
}

// spareAt waits until one of the boxes d and e is in the placement, and returns it and the other.
func (f *silenceFixture) spareAt(at string) (chosen, other string) {
	f.Helper()
	f.waitFor("a spare", func() bool { return len(f.holders(at)) > 3 })
	if f.holders(at)[3] == 'd' {
		return "d", "e"
	}
	return "e", "d"
}

func (f *silenceFixture) absenceOf(name, at string) (a circlestate.Absence) {
	requireNoErrors(f.T, f.Box(at).ViewCircleState(func(v circlestate.View) { a = v.Absences()[f.Box(name).BoxKey.BoxID()] }))
	return a
}

// TestSilence_FiveHousesSurviveTwoDeaths lets two holders die one after the other. No keeper acts.
func TestSilence_FiveHousesSurviveTwoDeaths(t *testing.T) {
	testtier.LongOnly(t)
	withSilenceFixture(t, 100*time.Millisecond, "abcde", "", func(f *silenceFixture) {
		f.Network.Partition([]ident.BoxID{f.Box("a").BoxKey.BoxID()})
		mustPut(f.T, f.ctx, f.Box("a"), f.space, "journaled", chunkedContent("journaled"))
		f.Box("a").CutPower()
		f.Network.Heal()
		spare, _ := f.spareAt("c")
		f.waitForCopies("b", "c", spare)
		f.Box("b").CutPower()
		f.waitForCopies("c", "d", "e")
		for i := range 70 { // the boxes that return will need a snapshot
			if houses := f.put("d", fmt.Sprint("later", i)); houses < 2 {
				f.Fatalf("a write is durable in %d houses", houses)
			}
		}
		if got := f.holders("c"); got != "abcde" {
			f.Errorf("the space is placed on %s, want the silent boxes too", got)
		}
		requireNoErrors(f.T, f.Box("c").ViewCircleState(func(v circlestate.View) {
			if p, _ := v.Placement(f.space); len(v.Roster().ActiveBoxes()) != 5 || v.Roster().Era()+p.Era != 0 {
				f.Error("silence has changed the roster or begun an era")
			}
		}))

		requireNoErrors(f.T, f.Box("a").Start(), f.Box("b").Start())
		f.files = append(f.files, "journaled")
		f.waitFor("no surplus copy", func() bool { return len(f.holders("c")) == 3 })
		left := f.holders("c")
		if left[0] != 'a' {
			f.Errorf("the space is placed on %s, want its owner's box among them", left)
		}
		f.waitForCopies(left[:1], left[1:2], left[2:])
	})
}

// TestSilence_OneReportFillsReplacement replaces a burnt box in a circle that stays at format level
// 3, because the burnt box was never updated.
func TestSilence_OneReportFillsReplacement(t *testing.T) {
	withSilenceFixture(t, time.Hour, "abc", "c", func(f *silenceFixture) {
		requireNoErrors(f.T, f.Box("c").Destroy())
		fresh, err := f.AddBox(f.ctx, "n", "c house")
		requireNoErrors(f.T, err)
		f.waitFor("a circle state", func() bool { return fresh.RosterEntry(fresh).ID != "" })
		requireNoErrors(f.T, fresh.AnnounceSupportedFormatLevel(f.ctx, 4))
		time.Sleep(20 * time.Second)
		if got := f.holders("a"); got != "abc" {
			f.Fatalf("before the report, the space is placed on %s", got)
		}
		requireNoErrors(f.T, f.Box("b").ReportLost(f.ctx, f.Box("c")))
		reportedAt := time.Now()
		f.waitForCopies("a", "b", "n")
		f.waitFor("the vote in the circle shard", func() bool {
			ok, _ := f.HasVotersExactlyOn(f.ctx, ident.CircleShard, "a", "b", "n")
			return ok
		})
		if took := time.Since(reportedAt); took > 30*time.Second {
			f.Errorf("the repair took %v", took)
		}
	})
}
