package raftnode_test

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/raftnodetest"
)

// TestRandomSilences lets holders of a space die or lose their connection for longer than it takes
// to become silent, while users write and other faults occur. At most one keeper reports a box, and
// nobody confirms. The disks must show that the copies were restored, and the status must agree
// with the disks (see [testEnv.runStatusChecker]).
func TestRandomSilences(t *testing.T) {
	forEachSeed(t, 8, func(t *testing.T, seed uint64) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		s := &silenceScenario{testEnv: newTestEnv(t, ctx, seed, rand.NewPCG(seed, 55)), silent: map[*raftnodetest.Box]ident.ReplicaID{}}
		s.reporters = map[*raftnodetest.Box]*raftnodetest.Box{}
		s.c = raftnodetest.New(t, raftnodetest.Config{Seed: seed, RetainedLogEntries: 16, CompactionThreshold: 48, AbsenceHourLength: 200 * time.Millisecond, Logger: testLogger()})
		defer s.tearDown()
		s.setUp()
		if boxes := s.c.AllBoxes(); len(boxes) == 3 && s.rng.IntN(4) > 0 { // most circles have a spare
			spare, err := s.c.AddBox(ctx, "d", []string{"d house", "b house"}[s.rng.IntN(2)])
			requireNoErrors(t, err)
			waitUntil(t, ctx, "a circle state", func() bool { return spare.RosterEntry(spare).ID != "" })
		}
		requireNoErrors(t, s.c.RaiseFormatLevel(ctx, circlestate.SilenceMinFormatLevel))
		s.startSyncClients(seed)
		s.workers.Go(func() { s.runAlbumSharing(rand.New(rand.NewPCG(seed, 300))) })
		s.workers.Go(func() { s.runStatusChecker(rand.New(rand.NewPCG(seed, 500))) })
		s.workers.Go(func() { s.runUser(rand.New(rand.NewPCG(seed, 2))) })
		s.workers.Go(s.recordSurplus)
		for range 3 {
			s.silenceHolder()
			s.injectMildFaults()
			s.checkRepair()
			if len(s.silent) == s.maxSilentBoxes() || s.rng.IntN(3) == 0 {
				s.returnSilentBoxes()
			}
		}
		s.returnSilentBoxes()
		s.stopWorkers()
		s.checkFinalInvariants()
	})
}

type silenceScenario struct {
	*testEnv
	silent map[*raftnodetest.Box]ident.ReplicaID // the silenced boxes, with their replicas of the space
	// reporters has the box whose keeper reported each box. A report outlasts the return of its box,
	// so a later one by another keeper would confirm it.
	reporters map[*raftnodetest.Box]*raftnodetest.Box
	// hadSurplus has the IDs of the boxes that held one of too many copies, before the circle marked
	// them as silent. The planner may drop such a copy, and prefers one that has not caught up.
	hadSurplus sync.Map
}

// recordSurplus fills hadSurplus. A surplus arises if a mild fault lasts long enough to count as a
// silence, and the box then returns.
func (s *silenceScenario) recordSurplus() {
	for {
		select {
		case <-s.stop:
			return
		case <-time.After(time.Second):
		}
		for _, b := range s.c.AllBoxes() {
			_ = b.ViewCircleState(func(v circlestate.View) { // a stopped box knows nothing
				p, _ := v.Placement(s.space)
				var counted []ident.BoxID
				for _, r := range p.Replicas {
					if v.Absences()[r.Box].State != circlestate.BoxSilent {
						counted = append(counted, r.Box)
					}
				}
				if len(counted) > 3 {
					for _, box := range counted {
						s.hadSurplus.Store(box, true)
					}
				}
			})
		}
	}
}

func (s *silenceScenario) reachableBoxes() []*raftnodetest.Box {
	return slices.DeleteFunc(s.c.AllBoxes(), func(b *raftnodetest.Box) bool { return s.silent[b] != 0 })
}

func countHouses(boxes []*raftnodetest.Box) int {
	houses := map[string]bool{}
	for _, b := range boxes {
		houses[b.HouseName] = true
	}
	return len(houses)
}

// maxSilentBoxes returns how many boxes can go silent one after the other while a majority remains.
func (s *silenceScenario) maxSilentBoxes() int { return min(countHouses(s.c.AllBoxes())-2, 2) }

func (s *silenceScenario) placement() (p circlestate.Placement) {
	requireNoErrors(s.T, s.reachableBoxes()[0].ViewCircleState(func(v circlestate.View) { p, _ = v.Placement(s.space) }))
	return p
}

// silenceHolder cuts the power or the connection of a voter. A box without a connection continues
// to accept writes.
func (s *silenceScenario) silenceHolder() {
	p := s.placement()
	holders := slices.DeleteFunc(s.reachableBoxes(), func(b *raftnodetest.Box) bool { return p.ReplicaIDOnBox(b.BoxKey.BoxID()) == 0 })
	victim := holders[s.rng.IntN(len(holders))]
	s.silent[victim] = p.ReplicaIDOnBox(victim.BoxKey.BoxID())
	s.hadSurplus.Delete(victim.BoxKey.BoxID())
	if s.rng.IntN(2) == 0 {
		s.shutDownRandomly(victim)
	} else {
		for _, o := range s.reachableBoxes() {
			cutBothWays(s.testEnv, victim, o)
		}
	}
	if by := s.reachableBoxes()[0]; s.rng.IntN(3) == 0 && cmp.Or(s.reporters[victim], by) == by {
		s.reporters[victim] = by
		_ = by.ReportLost(s.ctx, victim) // without the report, the box is silent later
	}
}

// injectMildFaults disturbs the reachable boxes while they count the hours or make the new copy.
func (s *silenceScenario) injectMildFaults() {
	faults := []faultFunc{(*testEnv).cutPower, (*testEnv).killBox, (*testEnv).stopGracefully, (*testEnv).pauseBox, (*testEnv).jumpClock}
	for range s.rng.IntN(4) {
		time.Sleep(s.randomDuration(12 * time.Second))
		b := s.reachableBoxes()[s.rng.IntN(len(s.reachableBoxes()))]
		s.injectRandomFault(faults, b, nil)
		s.ensureRunning(b)
		s.checkInvariants()
	}
}

// checkRepair waits until as many reachable boxes as are wanted and possible have every write that
// was durable in two houses. It then checks that the silence has taken nothing away.
func (s *silenceScenario) checkRepair() {
	s.mu.Lock()
	due := slices.DeleteFunc(slices.Clone(s.ackedWrites), func(k ackedWrite) bool { return !k.mustStayVisible || k.copies < 2 })
	s.mu.Unlock()
	reachable := s.reachableBoxes()
	if !s.eventually("the copies are restored", func() (bool, error) {
		p := s.placement()
		complete := slices.DeleteFunc(slices.Clone(reachable), func(b *raftnodetest.Box) bool {
			return p.ReplicaIDOnBox(b.BoxKey.BoxID()) == 0 || !s.mayHaveWrites(b, due)
		})
		houses := countHouses(reachable)
		return len(complete) == min(3, len(reachable)) && countHouses(complete) == min(3, houses) && s.areSilentBoxesMarked() &&
			s.hasVoters(s.space, 3, min(3, houses)) && s.hasVoters(ident.CircleShard, s.circleVoterCount(), min(s.circleVoterCount(), houses)), nil
	}) {
		s.FailNow()
	}
	s.checkInvariants()
	p := s.placement()
	for b, id := range s.silent {
		_, hadSurplus := s.hadSurplus.Load(b.BoxKey.BoxID())
		if p.ReplicaIDOnBox(b.BoxKey.BoxID()) != id && !hadSurplus || p.Era != 0 || reachable[0].RosterEntry(b).Status != reachable[0].RosterEntry(reachable[0]).Status {
			s.Errorf("%s is silent, and has lost replica %d or its membership: %+v", b.Name, id, p)
		}
	}
}

func (s *silenceScenario) circleVoterCount() int { return (countHouses(s.c.AllBoxes())-1)/2*2 + 1 }

func (s *silenceScenario) areSilentBoxesMarked() (all bool) {
	_ = s.reachableBoxes()[0].ViewCircleState(func(v circlestate.View) { // the box is running
		all = !slices.ContainsFunc(s.c.AllBoxes(), func(b *raftnodetest.Box) bool {
			return (v.Absences()[b.BoxKey.BoxID()].State == circlestate.BoxSilent) != (s.silent[b] != 0)
		})
	})
	return all
}

// hasVoters reports whether a reachable leader of the shard has the given numbers of voters. It is false
// during a swap of voters, because the shard then still needs a majority of the outgoing ones.
func (s *silenceScenario) hasVoters(shard ident.ShardID, total, online int) bool {
	if slices.ContainsFunc(s.reachableBoxes(), func(b *raftnodetest.Box) bool { return b.Node.IsInJointConfig(shard) }) {
		return false
	}
	return slices.ContainsFunc(s.reachableBoxes(), func(b *raftnodetest.Box) bool {
		sh, missing, missingOnline := shardStatusAt(s.T, s.ctx, b, shard), total, online
		for _, m := range sh.Members {
			if m.IsVoter {
				missing--
			}
			if m.IsVoter && m.Online {
				missingOnline--
			}
		}
		return sh.IsLeader && missing == 0 && missingOnline == 0
	})
}

// returnSilentBoxes ends all silences, and waits until the surplus copies are gone.
func (s *silenceScenario) returnSilentBoxes() {
	clear(s.silent)
	s.healAll()
	s.checkRepair()
	s.eventually("the surplus is gone", func() (bool, error) {
		var names []string
		for _, r := range s.placement().Replicas {
			names = append(names, s.c.BoxName(r.Box))
		}
		ok, err := s.c.HasReplicasExactlyOn(s.ctx, s.space, names...)
		return ok && len(names) == 3, err
	})
}
