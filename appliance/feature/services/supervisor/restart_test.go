package supervisor

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/services/lease"
	"redhen/provision/sleep"
)

func (s *testService) history() []execution {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]execution(nil), s.executions...)
}

func countRuns(history []execution) int {
	runs := map[string]bool{}
	for _, e := range history {
		runs[e.runID] = true
	}
	return len(runs)
}

func TestSupervisor_HandsOverAfterThreeExits(t *testing.T) {
	for _, hasOldBox := range []bool{false, true} {
		withRunners(t, func(t *testing.T, a, b *testRunner) {
			b.hasOldBox.Store(hasOldBox)
			b.crashes.Store(true)
			a.agent.RequestHandOver()
			if history := a.expectAfter(15*time.Second, "abbba"); history[1].runID != history[3].runID {
				t.Error("a restart began a new run")
			}
			if s := b.agent.Status(); s.State != lease.StateFailed || s.Failure != "exit status 7" || s.LastRan.IsZero() {
				t.Errorf("status = %+v", s)
			}
			b.crashes.Store(false)
			a.stop()
			a.expectAfter(maxRestartDelay, "abbbab")
		})
	}
}

func TestSupervisor_StartsSoonAfterProgramCan(t *testing.T) {
	for _, c := range []struct {
		outage, within time.Duration
		hasOldBox      bool
		maxRuns        int
	}{
		{8 * time.Second, 8 * time.Second, false, 1},
		{3 * time.Minute, 30 * time.Second, false, 1},
		{time.Hour, 30 * time.Second, false, 1},
		{3 * time.Minute, 31 * time.Second, true, 3},
	} {
		withRunners(t, func(t *testing.T, a, b *testRunner) {
			b.stop()
			a.stop()
			a.hasOldBox.Store(c.hasOldBox)
			a.crashes.Store(true)
			time.Sleep(time.Minute)
			a.start()
			time.Sleep(c.outage)
			if s := a.agent.Status(); s.State != lease.StateFailed && !c.hasOldBox {
				t.Errorf("%+v: status = %+v", c, s)
			}
			a.crashes.Store(false)
			time.Sleep(c.within)
			if h := a.history()[1:]; !h[len(h)-1].end.IsZero() || countRuns(h) > c.maxRuns || !a.agent.MayServe() {
				t.Errorf("%+v: %d runs, the last start is %+v", c, countRuns(h), h[len(h)-1])
			}
		})
	}
}

func TestSupervisor_TwoFailingRunnersTakeTurnsSlowly(t *testing.T) {
	withRunners(t, func(t *testing.T, a, b *testRunner) {
		a.crashes.Store(true)
		b.crashes.Store(true)
		a.agent.RequestHandOver()
		time.Sleep(time.Hour)
		if n := countRuns(a.history()); n < 10 || n > 16 {
			t.Errorf("%d runs in an hour", n)
		}
		a.crashes.Store(false)
		b.crashes.Store(false)
		time.Sleep(maxRestartDelay + time.Second)
		if h := a.history(); !h[len(h)-1].end.IsZero() {
			t.Error("the program is not running")
		}
	})
}

// testProgram answers each request after a delay. At /stream, it sends a byte a second for ever.
type testProgram struct {
	ctx      context.Context
	response string
	delay    atomic.Int64
}

const never = 1000 * time.Hour

func (p *testProgram) dial(context.Context) (net.Conn, error) {
	client, server := net.Pipe()
	go func() {
		defer server.Close()
		r, err := http.ReadRequest(bufio.NewReader(server))
		if err == nil && r.URL.Path == "/stream" {
			for io.WriteString(server, p.response); err == nil; err = sleep.For(p.ctx, time.Second) {
				if _, err := io.WriteString(server, "x"); err != nil {
					return
				}
			}
		}
		if err == nil && sleep.For(p.ctx, time.Duration(p.delay.Load())) == nil && p.response != "" {
			io.WriteString(server, p.response)
		}
	}()
	return client, nil
}

// withProgram runs fn just after "b" has started a program that ignores SIGTERM.
func withProgram(t *testing.T, response string, delay time.Duration, skipsCheck bool, fn func(*testing.T, *testRunner, *testProgram)) {
	withRenewals(t, true, func(t *testing.T, a, b *testRunner) {
		p := &testProgram{ctx: t.Context(), response: response}
		p.delay.Store(int64(delay))
		b.program.Store(&Program{Dial: p.dial, SkipsHealthCheck: skipsCheck})
		b.shutdownTime.Store(int64(lease.StopTimeout))
		a.agent.RequestHandOver()
		a.expectAfter(6*time.Second, "ab")
		fn(t, b, p)
	})
}

func TestHealthCheck_RestartsHungProgramThenHandsOver(t *testing.T) {
	for _, status := range []string{"200 OK", "302 Found\r\nLocation: https://elsewhere.example/", "401 Unauthorized", "500 Error"} {
		withProgram(t, "HTTP/1.1 "+status+"\r\n\r\n", 0, false, func(t *testing.T, b *testRunner, p *testProgram) {
			b.expectAfter(10*time.Minute, "ab")
			if !b.agent.Status().IsListening {
				t.Error("the program is not reported as listening")
			}
			p.delay.Store(int64(never))
			if b.expectAfter(hangTimeout, "ab"); b.agent.Status().IsListening {
				t.Error("the silent program is reported as listening")
			}
			if !b.expectAfter(18*time.Second, "abb")[1].wasKilled {
				t.Error("the program was not killed")
			}
			b.expectAfter(startTimeout-20*time.Second, "abb")
			b.expectAfter(30*time.Second, "abba")
			if s := b.agent.Status(); s.Failure != ErrHung.Error() {
				t.Errorf("status = %+v", s)
			}
		})
	}
}

func TestHealthCheck_LetsSlowRestartFinish(t *testing.T) {
	for exit, wantStarts := range map[error]int{ErrRestart: 2, io.EOF: 4} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Hour)
			defer cancel()
			starts := 0
			s := &Supervisor{Logger: slog.New(slog.DiscardHandler), Uptime: uptime}
			s.Execute = func(stop, _ context.Context, g Grant) error {
				p, readyAt := &testProgram{ctx: ctx, response: "HTTP/1.0 200 OK\r\n\r\n"}, time.Now()
				if starts++; starts > 1 {
					readyAt = readyAt.Add(3 * startTimeout)
				}
				g.Started(Program{Dial: func(ctx context.Context) (net.Conn, error) {
					if time.Now().Before(readyAt) {
						return nil, errNotStarted
					}
					return p.dial(ctx)
				}})
				if starts == 1 {
					time.Sleep(time.Minute)
					return exit
				}
				<-stop.Done()
				return nil
			}
			if s.keepRunning(ctx, ctx, Grant{}); starts != wantStarts {
				t.Errorf("after %q, the program started %d times, want %d", exit, starts, wantStarts)
			}
		})
	}
}

func TestHealthCheck_SparesProgram(t *testing.T) {
	const ok = "HTTP/1.0 200 OK\r\n\r\n"
	for name, c := range map[string]struct {
		response     string
		first, later time.Duration
		skipsCheck   bool
	}{
		"slow first start": {ok, never, never, false},
		"not HTTP":         {"SSH-2.0\r\n", 0, never, false},
		"busy":             {ok, 0, 55 * time.Second, false},
		"check is off":     {ok, 0, never, true},
	} {
		t.Run(name, func(t *testing.T) {
			withProgram(t, c.response, c.first, c.skipsCheck, func(_ *testing.T, b *testRunner, p *testProgram) {
				p.delay.Store(int64(c.later))
				b.expectAfter(20*time.Minute, "ab")
			})
		})
	}
}

func TestHealthCheck_SparesProgramThatAnswersOnlyVisitors(t *testing.T) {
	withProgram(t, "", 0, false, func(_ *testing.T, b *testRunner, _ *testProgram) {
		b.supervisor.monitor.Load().hasAnswered.Store(true)
		b.expectAfter(10*time.Minute, "ab")
	})
}

func TestHealthCheck_CountsAnswersToVisitors(t *testing.T) {
	withProgram(t, "HTTP/1.0 200 OK\r\n\r\n", never, false, func(t *testing.T, b *testRunner, _ *testProgram) {
		conn, err := b.supervisor.DialProgram(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(conn, "GET /stream HTTP/1.0\r\n\r\n")
		io.CopyN(io.Discard, conn, 300)
		conn.Close()
		b.expectAfter(hangTimeout, "ab")
		b.expectAfter(20*time.Second, "abb")
	})
}
