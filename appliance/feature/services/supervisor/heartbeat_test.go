package supervisor

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"redhen/appliance/feature/services/lease"
	"redhen/provision/ident"
)

func (r *testRunner) IsEnabled() bool { return r.usesHeartbeats.Load() }

func (r *testRunner) delay() { time.Sleep(time.Duration(r.latency.Load())) }

func (r *testRunner) Send(_ context.Context, to ident.BoxID) bool {
	r.delay()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.agents {
		peer := a.Bucket.(*testRunner)
		if a.Box == to && !r.isCutOff.Load() && !peer.isCutOff.Load() && !peer.isStopped.Load() && !peer.missesHeartbeats.Load() {
			a.ReceiveHeartbeat()
			return true
		}
	}
	return false
}

// expectWrites checks how often the lease is written in a period.
func (s *testService) expectWrites(period time.Duration, least, most uint64) {
	s.t.Helper()
	s.mu.Lock()
	before := s.writes
	s.mu.Unlock()
	time.Sleep(period)
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := s.writes - before; n < least || n > most {
		s.t.Errorf("%d writes in %v, want %d to %d", n, period, least, most)
	}
}

func TestHeartbeats_ReplaceWritesWhileEnabled(t *testing.T) {
	withRenewals(t, false, func(_ *testing.T, a, b *testRunner) {
		a.expectWrites(time.Minute, 12, 12)
		a.usesHeartbeats.Store(true)
		a.expectWrites(time.Minute, 2, 2) // the holder's last renewal, and the subscription
		a.expectWrites(time.Hour, 6, 6)
		b.stop()
		a.expectWrites(5*time.Minute, 1, 1)
		b.start() // subscribes
		a.expectWrites(time.Minute, 0, 0)
		a.usesHeartbeats.Store(false)
		a.expectWrites(time.Minute, 12, 12)
		a.expectAfter(0, "a")
	})
}

func TestHeartbeats_UnreachableStandbyWaitsForHolder(t *testing.T) {
	withRenewals(t, true, func(t *testing.T, a, b *testRunner) {
		b.missesHeartbeats.Store(true)
		if !a.expectAfter(10*time.Minute, "a")[0].end.IsZero() {
			t.Error("the program was stopped")
		}
		a.isCutOff.Store(true)
		a.expectAfter(lease.TakeoverDelay+3*time.Second, "ab")
	})
}

// A standby that has decided to take over may need seconds for its write.
func TestHeartbeats_LateRenewalStopsTakeover(t *testing.T) {
	withRenewals(t, true, func(_ *testing.T, a, b *testRunner) {
		b.latency.Store(int64(5 * time.Second))
		a.isCutOff.Store(true)
		a.stop()
		time.Sleep(lease.TakeoverDelay + 2*time.Second)
		a.isCutOff.Store(false)
		a.start()
		a.expectAfter(time.Minute, "aa")
	})
}

// testRunner.execute fails the test if two programs run at once.
func TestLease_OneProgramUnderRandomFaults(t *testing.T) {
	for seed := range uint64(4) {
		withRenewals(t, true, func(t *testing.T, a, b *testRunner) {
			runners, random := []*testRunner{a, b, a.addRunner("c")}, rand.New(rand.NewPCG(seed, 0))
			for range 200 {
				r, isSet := runners[random.IntN(len(runners))], random.IntN(3) == 0
				switch random.IntN(7) {
				case 0:
					r.isCutOff.Store(isSet)
				case 1:
					r.losesReplies.Store(isSet)
				case 2:
					r.missesHeartbeats.Store(isSet)
				case 3:
					r.latency.Store(random.Int64N(int64(3 * time.Second)))
				case 4:
					r.usesHeartbeats.Store(!isSet)
				case 5:
					r.agent.RequestHandOver()
				case 6:
					r.stop()
					r.start()
				}
				time.Sleep(time.Duration(random.Int64N(int64(lease.TakeoverDelay))))
			}
			if n := countRuns(a.history()); n < 5 {
				t.Errorf("seed %d: only %d runs", seed, n)
			}
		})
	}
}
