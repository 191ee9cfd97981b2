package raftnode_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/provision/testtier"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

// setUplink sets the links from a box to all other boxes.
func (f *wanFixture) setUplink(from *raftnodetest.Box, link transporttest.LinkConfig) {
	for _, to := range f.circle.AllBoxes() {
		f.circle.Network.SetLink(from.BoxKey.BoxID(), to.BoxKey.BoxID(), link)
	}
}

// leaderDisturbances returns faults at the leader's house that are too short for heartbeats to
// cause an election. Each function causes its fault once.
func leaderDisturbances() map[string]func(*wanFixture, *raftnodetest.Box, *rand.Rand) {
	const latency = 50 * time.Millisecond
	return map[string]func(*wanFixture, *raftnodetest.Box, *rand.Rand){
		"random loss": func(f *wanFixture, leader *raftnodetest.Box, _ *rand.Rand) {
			f.setUplink(leader, transporttest.LinkConfig{Latency: latency, Jitter: latency, LossRate: 0.05})
		},
		"bursts of loss": func(f *wanFixture, leader *raftnodetest.Box, r *rand.Rand) {
			// QUIC retransmits what the burst has dropped, so everything arrives when it ends.
			for left := time.Duration(2+r.IntN(13)) * latency; left >= 0; left -= latency {
				f.setUplink(leader, transporttest.LinkConfig{Latency: latency + left})
				time.Sleep(latency)
			}
		},
		"full router queue": func(f *wanFixture, leader *raftnodetest.Box, _ *rand.Rand) {
			for _, queue := range []time.Duration{100, 300, 700, 1000, 1000, 1000, 500, 0} { // TCP doubles it in each round trip
				f.setUplink(leader, transporttest.LinkConfig{Latency: latency + queue*time.Millisecond})
				time.Sleep(2*latency + queue*time.Millisecond)
			}
		},
		"slow disk": func(_ *wanFixture, leader *raftnodetest.Box, _ *rand.Rand) {
			defer leader.Disk.StallSyncs()()
			leader.Node.PauseLoop(2 * time.Second)
			time.Sleep(2 * time.Second)
		},
	}
}

// TestFailover_ProbesCauseNoElection checks that writes that wait at the followers cause no election
// where heartbeats alone cause none. That must also hold beside boxes of a release without probes.
func TestFailover_ProbesCauseNoElection(t *testing.T) {
	testtier.LongOnly(t)
	for fault, disturb := range leaderDisturbances() {
		for name, oldBoxes := range map[string][]int{"new boxes": nil, "old leader": {0}, "old follower": {1}, "old boxes": {0, 1, 2}} {
			t.Run(fault+"/"+name, func(t *testing.T) {
				withWANFixture(t, 3, 3, func(f *wanFixture) {
					leader, others := f.leaderAndOthers()
					for _, i := range oldBoxes {
						append([]*raftnodetest.Box{leader}, others...)[i].Node.DisableProbes()
					}
					before := f.raftTermsAt(leader)
					if fault == "bursts of loss" {
						// The first long burst on a punctual line looks just like a failure, so one heartbeat
						// is late first. Random bursts might miss every heartbeat, or make an idle box overdue.
						for _, latency := range []time.Duration{400 * time.Millisecond, 50 * time.Millisecond} {
							f.setUplink(leader, transporttest.LinkConfig{Latency: latency})
							time.Sleep(3 * time.Second)
						}
					}
					ctx, stop := context.WithCancel(f.ctx)
					var wg sync.WaitGroup
					wg.Go(func() {
						for r := rand.New(rand.NewPCG(*seedFlag, 1)); sleep.For(ctx, 2*time.Second+time.Duration(r.Int64N(2e9))) == nil; {
							disturb(f, leader, r)
						}
					})
					for began := time.Now(); time.Since(began) < 30*time.Second; time.Sleep(200 * time.Millisecond) {
						f.timedPut(others[f.filesWritten%2], 100) // a box that wrote alone would become the leader
					}
					stop()
					wg.Wait()
					if got := f.raftTermsAt(leader); got != before {
						f.Errorf("terms %v, were %v", got, before)
					}
				})
			})
		}
	}
}

// TestFailover_WorksBesideBoxWithoutProbes checks that a silent leader is replaced if one box has a
// release without probes. That is fast unless the box is a follower.
func TestFailover_WorksBesideBoxWithoutProbes(t *testing.T) {
	testtier.LongOnly(t)
	for old, limit := range []time.Duration{1200 * time.Millisecond, 2500 * time.Millisecond, 2500 * time.Millisecond} {
		withWANFixture(t, 3, 3, func(f *wanFixture) {
			leader, others := f.leaderAndOthers()
			append([]*raftnodetest.Box{leader}, others...)[old].Node.DisableProbes()
			f.timedPut(leader, 100)
			f.circle.Network.Partition([]ident.BoxID{leader.BoxKey.BoxID()})
			if took := f.timedPut(others[0], 100); took > limit {
				f.Errorf("with box %d old, the write took %v", old, took)
			}
		})
	}
}
