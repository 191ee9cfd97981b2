package raftnode_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

// oneRoundTrip is the round-trip time of a wanFixture, with some tolerance.
const oneRoundTrip = 115 * time.Millisecond

// twoWriterFixture is a space to which the leader and one follower have just written in turns.
type twoWriterFixture struct {
	*wanFixture
	leader, follower *raftnodetest.Box
	others           []*raftnodetest.Box
}

func withTwoWriters(t *testing.T, voters int, test func(twoWriterFixture)) {
	withWANFixture(t, voters, voters, func(f *wanFixture) {
		leader, others := f.leaderAndOthers()
		for range 3 {
			f.timedPut(others[0], 100)
			f.timedPut(leader, 100)
		}
		time.Sleep(time.Second)
		test(twoWriterFixture{f, leader, others[0], others[1:]})
	})
}

// putAheadOfLeader writes a file at the follower. Messages from the follower to the leader, and so
// its confirmation of the entry, take 600 ms once the leader has received the write.
func (f twoWriterFixture) putAheadOfLeader(name string) {
	f.Helper()
	time.AfterFunc(75*time.Millisecond, func() {
		f.circle.Network.SetLink(f.follower.BoxKey.BoxID(), f.leader.BoxKey.BoxID(), transporttest.LinkConfig{Latency: 600 * time.Millisecond})
	})
	copies := mustPut(f.T, f.ctx, f.follower, f.space, name, []byte("text"))
	if _, err := f.leader.Stat(f.ctx, f.space, name); err == nil || copies < 2 {
		f.Fatalf("the follower did not commit before the leader (%d copies)", copies)
	}
}

func (f twoWriterFixture) checkFileExists(at *raftnodetest.Box, name string) {
	f.Helper()
	if _, err := at.Stat(f.ctx, f.space, name); err != nil {
		f.Errorf("box %s does not show the acknowledged write: %v", at.Name, err)
	}
}

func TestFollowerCommit_WritesAndBarrierTakeOneRoundTrip(t *testing.T) {
	for _, voters := range []int{2, 3} {
		withTwoWriters(t, voters, func(f twoWriterFixture) {
			var wg sync.WaitGroup
			repeat := func(name string, pause time.Duration, op func(i int) error) {
				wg.Go(func() {
					for i := range 10 {
						time.Sleep(pause)
						began := time.Now()
						if err := op(i); err != nil || time.Since(began) > oneRoundTrip {
							f.Errorf("%d voters: %s took %v: %v", voters, name, time.Since(began), err)
						}
					}
				})
			}
			for _, b := range []*raftnodetest.Box{f.leader, f.follower} {
				repeat("a write at "+b.Name, 0, func(i int) error {
					_, _, err := b.PutFile(f.ctx, f.space, fmt.Sprint(b.Name, i), []byte("text"))
					return err
				})
			}
			repeat("a barrier at the leader", 13*time.Millisecond, func(int) error { return f.leader.Node.Space(f.space).Barrier(f.ctx) })
			wg.Wait()
		})
	}
}

// TestFollowerCommit_WaitsForBothDisks stalls the disk of each of two voters in turn.
func TestFollowerCommit_WaitsForBothDisks(t *testing.T) {
	withTwoWriters(t, 2, func(f twoWriterFixture) {
		for _, stalled := range []*raftnodetest.Box{f.leader, f.follower} {
			time.AfterFunc(time.Second, stalled.Disk.StallSyncs())
			if took := f.timedPut(f.follower, 100); took < time.Second {
				f.Errorf("the write was acknowledged after %v, before box %s had flushed it", took, stalled.Name)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestFollowerCommit_NeedsMajority(t *testing.T) {
	withTwoWriters(t, 5, func(f twoWriterFixture) {
		f.circle.Network.Partition([]ident.BoxID{f.leader.BoxKey.BoxID(), f.follower.BoxKey.BoxID()})
		ctx, cancel := context.WithTimeout(f.ctx, 300*time.Millisecond)
		defer cancel()
		if f.follower.Node.Space(f.space).Barrier(ctx) == nil {
			f.Error("two of five voters completed a barrier")
		}
		if copies := mustPut(f.T, f.ctx, f.follower, f.space, "new", []byte("text")); copies > 1 {
			f.Error("two of five voters committed a write")
		}
	})
}

// TestFollowerCommit_IsVisibleAfterBarrier has the third voter confirm the leader for a barrier
// while its disk is stalled, so that the leader's commit index still lacks the write.
func TestFollowerCommit_IsVisibleAfterBarrier(t *testing.T) {
	withTwoWriters(t, 3, func(f twoWriterFixture) {
		time.AfterFunc(time.Second, f.others[0].Disk.StallSyncs())
		f.putAheadOfLeader("new")
		var wg sync.WaitGroup
		for _, b := range f.circle.AllBoxes() {
			wg.Go(func() {
				if err := b.Node.Space(f.space).Barrier(f.ctx); err != nil {
					f.Error(err)
				}
				f.checkFileExists(b, "new")
			})
		}
		wg.Wait()
	})
}

func TestFollowerCommit_IsVisibleAfterCatchUp(t *testing.T) {
	withTwoWriters(t, 3, func(f twoWriterFixture) {
		space := f.leader.Node.Space(f.space)
		mustSucceed(f.T, space.CatchUp(f.ctx, true)) // the first call always runs a barrier
		f.putAheadOfLeader("new")
		mustSucceed(f.T, space.CatchUp(f.ctx, true))
		f.checkFileExists(f.leader, "new")
	})
}

// TestFollowerCommit_SurvivesLossOfEitherCopy cuts the power of both boxes that have a write which
// only the follower knows to be committed. Only one of them starts again.
func TestFollowerCommit_SurvivesLossOfEitherCopy(t *testing.T) {
	for survivor := range 2 {
		withTwoWriters(t, 3, func(f twoWriterFixture) {
			third, holders := f.others[0], []*raftnodetest.Box{f.leader, f.follower}
			f.circle.Network.Partition([]ident.BoxID{third.BoxKey.BoxID()})
			f.putAheadOfLeader("new")
			for _, b := range holders {
				b.CutPower()
			}
			f.circle.Network.Heal()
			mustSucceed(f.T, holders[survivor].Start())
			mustSucceed(f.T, third.Node.Space(f.space).Barrier(f.ctx))
			f.checkFileExists(third, "new")
		})
	}
}

func TestBarrier_TakesOneRoundTripAtEveryVoter(t *testing.T) {
	withTwoWriters(t, 3, func(f twoWriterFixture) {
		for _, b := range f.circle.AllBoxes() {
			f.timedPut(b, 100)
			began := time.Now()
			if err := b.Node.Space(f.space).Barrier(f.ctx); err != nil || time.Since(began) > oneRoundTrip {
				f.Errorf("the barrier at %s took %v: %v", b.Name, time.Since(began), err)
			}
		}
	})
}

// TestBarrier_WaitsForNewLeadersFirstCommit elects a leader that has an acknowledged write, but does
// not know that it is committed. The reader's log lacks that write.
func TestBarrier_WaitsForNewLeadersFirstCommit(t *testing.T) {
	withTwoWriters(t, 3, func(f twoWriterFixture) {
		reader := f.others[0]
		f.circle.Network.Partition([]ident.BoxID{reader.BoxKey.BoxID()})
		time.AfterFunc(75*time.Millisecond, func() { f.circle.Network.CutLink(f.leader.BoxKey.BoxID(), f.follower.BoxKey.BoxID()) })
		mustPut(f.T, f.ctx, f.leader, f.space, "new", []byte("text"))
		f.leader.CutPower()
		f.circle.Network.Heal()
		mustSucceed(f.T, reader.Node.Space(f.space).Barrier(f.ctx))
		f.checkFileExists(reader, "new")
	})
}
