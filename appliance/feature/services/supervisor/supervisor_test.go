package supervisor

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/tunnel"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

// testService is the lease object of a service, and the history of its program.
type testService struct {
	t *testing.T

	mu         sync.Mutex
	object     catalog.Object // has no name if the lease is free
	writes     uint64
	executions []execution
	agents     []*lease.Agent

	usesHeartbeats atomic.Bool
}

// execution is one start of the program.
type execution struct {
	runner, runID string
	start, end    time.Time
	wasKilled     bool
}

// testRunner is a supervisor with the agent of its box. It implements lease.Bucket with the
// behavior that the methods of raftnode.Space document. The tests of package services use real
// buckets.
type testRunner struct {
	*testService
	agent      *lease.Agent
	supervisor *Supervisor
	current    string // the run that has begun
	stop       func() // stops the supervisor and waits for it

	missesHeartbeats, isStopped, hasOldBox, isCutOff, isIndispensable, losesReplies, crashes atomic.Bool
	program                                                                                  atomic.Pointer[Program] // nil for a program that never listens
	latency, suspendedFor, shutdownTime                                                      atomic.Int64
}

func (r *testRunner) Current() string        { return r.current }
func (r *testRunner) Begin(id string) error  { r.current = id; return nil }
func (r *testRunner) End(string, bool) error { r.current = ""; return nil }
func (r *testRunner) Prune() error           { return nil }
func (r *testRunner) LastUsed() time.Time    { return time.Time{} }

// runners lists the runners that are connected and reachable.
func (s *testService) runners(context.Context) (list []lease.RunnerStatus) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.agents {
		if r := a.Bucket.(*testRunner); !r.isCutOff.Load() && !r.isStopped.Load() {
			list = append(list, a.Status())
		}
	}
	return list
}

func (r *testRunner) Partitioned() bool   { return r.isCutOff.Load() }
func (r *testRunner) Indispensable() bool { return r.isIndispensable.Load() }

func (r *testRunner) GetObject(_ context.Context, _ string, c raftnode.Consistency) (catalog.Object, error) {
	if c == raftnode.Linearizable {
		defer r.delay()
	}
	if c == raftnode.Linearizable && r.Partitioned() && !r.Indispensable() {
		return catalog.Object{}, raftnode.ErrPartitioned
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.object.Name == "" {
		return catalog.Object{}, catalog.ErrNotFound
	}
	return r.object, nil
}

func (r *testRunner) WriteObjects(_ context.Context, _ ident.AccountID, w raftnode.ObjectWrite) (catalog.Object, error) {
	r.delay()
	r.mu.Lock()
	defer r.mu.Unlock()
	switch c, o := w.Conditions[0], r.object; {
	case r.Partitioned():
		return catalog.Object{}, raftnode.ErrPartitioned
	case c.Absent && o.Name != "", c.ETag != "" && c.ETag != o.ETag, c.Version.Seq != 0 && c.Version != o.Version:
		return catalog.Object{}, &raftnode.ConditionError{}
	case w.Put == nil:
		r.object = catalog.Object{}
	default:
		r.writes++
		r.object = *w.Put
		r.object.Version.Seq = r.writes
	}
	return r.object, nil
}

func (r *testRunner) call(req lease.Request) (tunnel.Reply, error) {
	reply, err := r.agent.Handle(context.Background(), req)
	reply.HasNoStandby = reply.HasNoStandby && !r.hasOldBox.Load()
	if r.losesReplies.Load() {
		return tunnel.Reply{}, os.ErrDeadlineExceeded
	}
	return tunnel.Reply{Lease: reply}, err
}

// execute simulates the program, and fails the test if it is already running elsewhere.
func (r *testRunner) execute(stop, kill context.Context, g Grant) error {
	r.mu.Lock()
	i := len(r.executions)
	if i > 0 && r.executions[i-1].end.IsZero() {
		r.t.Errorf("%s starts while %+v is running", r.agent.RunnerID, r.executions[i-1])
	}
	r.executions = append(r.executions, execution{runner: r.agent.RunnerID, runID: g.RunID, start: time.Now()})
	r.mu.Unlock()
	if p := r.program.Load(); p != nil {
		g.Started(*p)
	}
	if !r.crashes.Load() {
		select {
		case <-stop.Done():
			sleep.For(kill, time.Duration(r.shutdownTime.Load()))
		case <-kill.Done():
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.executions[i].end, r.executions[i].wasKilled = time.Now(), kill.Err() != nil
	return errors.New("exit status 7")
}

// start starts the supervisor. It then waits a moment, so that no two runners and no step of the
// test act at the same instant.
func (r *testRunner) start() {
	boot := time.Now()
	s := &Supervisor{Call: r.call, Execute: r.execute, Runs: r, Logger: slog.New(slog.DiscardHandler)}
	r.supervisor = s
	s.Uptime = func() time.Duration { return time.Since(boot) + time.Duration(r.suspendedFor.Load()) }
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := s.Run(ctx); err != nil {
			r.t.Error(err)
		}
	})
	r.stop = func() { cancel(); running.Wait(); r.isStopped.Store(true) }
	r.isStopped.Store(false)
	r.t.Cleanup(r.stop)
	time.Sleep(100 * time.Millisecond)
}

// withRunners runs fn one minute after starting the runner "a", which holds the lease, and "b". It
// does so once with a write for each renewal, and once with heartbeats.
func withRunners(t *testing.T, fn func(t *testing.T, a, b *testRunner)) {
	for _, usesHeartbeats := range []bool{false, true} {
		withRenewals(t, usesHeartbeats, fn)
	}
}

func withRenewals(t *testing.T, usesHeartbeats bool, fn func(t *testing.T, a, b *testRunner)) {
	synctest.Test(t, func(t *testing.T) {
		s := &testService{t: t}
		s.usesHeartbeats.Store(usesHeartbeats)
		a, b := s.addRunner("a"), s.addRunner("b")
		s.expectAfter(time.Minute, "a")
		fn(t, a, b)
	})
}

func (s *testService) addRunner(name string) *testRunner {
	r := &testRunner{testService: s}
	r.agent = &lease.Agent{Bucket: r, Box: ident.BoxID(name), RunnerID: name, Runners: s.runners, Heartbeats: r}
	s.mu.Lock()
	s.agents = append(s.agents, r.agent)
	s.mu.Unlock()
	r.start()
	return r
}

// expectAfter waits, and checks which runners have started the program so far, one letter a start.
func (s *testService) expectAfter(d time.Duration, want string) []execution {
	s.t.Helper()
	time.Sleep(d)
	s.mu.Lock()
	defer s.mu.Unlock()
	var got string
	for _, e := range s.executions {
		got += e.runner
	}
	if got != want {
		s.t.Fatalf("the program was started by %q, want %q", got, want)
	}
	return slices.Clone(s.executions)
}

func checkSeconds(t *testing.T, what string, got time.Duration, want int) {
	t.Helper()
	if got.Round(time.Second) != time.Duration(want)*time.Second {
		t.Errorf("%s after %v, want %d s", what, got, want)
	}
}

func TestLease_StandbyReplacesCutOffHolder(t *testing.T) {
	withRunners(t, func(t *testing.T, a, b *testRunner) {
		cut := time.Now()
		if a.isCutOff.Store(true); a.agent.MayServe() {
			t.Error("a box that is cut off passes visitors")
		}
		history := a.expectAfter(time.Minute, "ab")
		checkSeconds(t, "killed", history[0].end.Sub(cut), 20)
		checkSeconds(t, "replaced", history[1].start.Sub(cut), 25)

		a.isCutOff.Store(false)
		b.stop()
		if history = a.expectAfter(time.Minute, "aba"); history[2].runID == history[0].runID {
			t.Error("the first runner reuses its outdated directory")
		}
	})
}

func TestLease_HolderOfTwoHousesKeepsRunning(t *testing.T) {
	withRunners(t, func(t *testing.T, a, b *testRunner) {
		for _, r := range []*testRunner{a, b} {
			r.isIndispensable.Store(true)
			r.isCutOff.Store(true)
		}
		a.expectAfter(time.Hour, "a")
		if !a.agent.MayServe() {
			t.Error("the holder's box passes no visitors")
		}
		a.isCutOff.Store(false)
		b.isCutOff.Store(false) // b asks before a's next renewal
		if history := a.expectAfter(time.Minute, "a"); !history[0].end.IsZero() {
			t.Error("the program was stopped")
		}
	})
}

func TestLease_RestartedRunnerContinuesUnreleasedRun(t *testing.T) {
	withRunners(t, func(t *testing.T, a, _ *testRunner) {
		a.isCutOff.Store(true)
		a.stop()
		a.isCutOff.Store(false)
		a.start()
		if history := a.expectAfter(time.Minute, "aa"); history[0].runID != history[1].runID {
			t.Error("the run did not get its directory back")
		}
	})
}

func TestLease_HandOverWaitsForSlowShutdown(t *testing.T) {
	withRunners(t, func(t *testing.T, a, b *testRunner) {
		a.shutdownTime.Store(int64(52 * time.Second))
		a.agent.RequestHandOver()
		a.expectAfter(57*time.Second, "ab")
		b.agent.RequestHandOver()
		history := a.expectAfter(time.Minute, "aba")
		for i, e := range history[:2] {
			if gap := history[i+1].start.Sub(e.end); e.wasKilled || gap > lease.PollInterval {
				t.Errorf("hand-over %d: killed = %v, gap = %v", i, e.wasKilled, gap)
			}
		}
	})
}

func TestLease_SurvivesLostReplyToAcquire(t *testing.T) {
	withRunners(t, func(_ *testing.T, a, b *testRunner) {
		b.losesReplies.Store(true)
		a.stop()
		a.expectAfter(3*time.Second, "a")
		b.losesReplies.Store(false)
		a.expectAfter(time.Second, "ab")
	})
}

func TestLease_SuspendCountsTowardsExpiry(t *testing.T) {
	withRunners(t, func(t *testing.T, a, _ *testRunner) {
		a.losesReplies.Store(true)
		a.suspendedFor.Store(int64(time.Hour))
		if !a.expectAfter(time.Second, "a")[0].wasKilled {
			t.Error("the program still runs a second after the machine resumed")
		}
	})
}
