package runner

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"redhen/appliance/feature/service/lease"
	"redhen/appliance/feature/service/tunnel"
	"redhen/provision/sleep"
)

// A program that exits by itself is restarted. After maxExits within exitWindow, the runner
// releases the lease and waits. The wait doubles with each failed run, because every run leaves a
// directory behind.
const (
	restartDelay           = time.Second
	maxExits               = 3
	exitWindow             = 10 * time.Minute
	minBackoff, maxBackoff = 10 * time.Minute, 8 * time.Hour
)

var (
	errLeaseExpired = errors.New("the box has not confirmed the lease in time")
	errLeaseLost    = errors.New("another runner has taken the lease")
)

// supervisor runs the program whenever the runner holds the lease.
type supervisor struct {
	call func(lease.Request) (tunnel.Reply, error)
	// execute runs the program once. It asks the program to exit when stop is done, and kills the
	// program when kill is done.
	execute func(stop, kill context.Context, g grant) error
	uptime  func() time.Duration // a monotonic clock that also advances during suspend
	dirs    runDirs
	secret  string // of the S3 access keys; it is never stored
	log     *slog.Logger

	lastRan     time.Time
	lastProblem string // the last error of call, which is logged only once
	backoff     time.Duration
}

// grant is a confirmed lease.
type grant struct {
	tunnel.Reply
	runID  string
	expiry time.Duration // by the uptime clock
}

func (s *supervisor) run(ctx context.Context) error {
	s.lastRan = s.dirs.lastUsed()
	for ctx.Err() == nil {
		g, err := s.awaitLease(ctx)
		if err == nil {
			err = s.useLease(ctx, g)
		}
		if err != nil && !errors.Is(err, ctx.Err()) {
			return err
		}
	}
	return nil
}

// send completes a request and sends it to the box.
func (s *supervisor) send(req lease.Request) (grant, error) {
	req.Secret, req.LastRan = s.secret, max(0, s.lastRan.Unix())
	expiry := s.uptime() + lease.Duration
	reply, err := s.call(req)
	if err == nil && s.uptime() >= expiry {
		err = errLeaseExpired
	}
	switch {
	case err == nil && s.lastProblem != "":
		s.lastProblem = ""
		s.log.Info("lease requests succeed again")
	case err != nil && !isPermanent(err) && s.lastProblem != err.Error():
		s.lastProblem = err.Error()
		s.log.Warn("lease request failed", "err", err)
	}
	return grant{reply, req.RunID, expiry}, err
}

func isPermanent(err error) bool {
	return errors.Is(err, tunnel.ErrRefused) || errors.Is(err, tunnel.ErrWrongBox)
}

// awaitLease waits until the runner holds the lease. It continues an interrupted run only by
// renewing its lease, which proves that no other run has written to the bucket since.
func (s *supervisor) awaitLease(ctx context.Context) (grant, error) {
	if id := s.dirs.current(); id != "" {
		g, err := s.poll(ctx, lease.Request{Op: lease.OpRenew, RunID: id}, func(grant) bool { return true })
		if err != nil || g.Lease.IsHeld {
			return g, err
		}
		s.log.Warn("another runner took over; changes that were not uploaded remain in the old directory", "dir", s.dirs.path(id))
		if err := s.dirs.end(id); err != nil {
			return grant{}, err
		}
	}
	if err := s.dirs.prune(); err != nil {
		s.log.Warn("cannot delete old run directories", "err", err)
	}
	s.log.Info("standing by")
	return s.poll(ctx, lease.Request{Op: lease.OpAcquire, RunID: rand.Text()}, func(g grant) bool { return g.Lease.IsHeld })
}

// poll repeats a request until done accepts the reply.
func (s *supervisor) poll(ctx context.Context, req lease.Request, done func(grant) bool) (grant, error) {
	for {
		if g, err := s.send(req); isPermanent(err) || err == nil && done(g) {
			return g, err
		}
		if err := sleep.For(ctx, lease.PollInterval); err != nil {
			return grant{}, err
		}
	}
}

// useLease runs the program until the run is interrupted or ends, and then releases the lease.
func (s *supervisor) useLease(ctx context.Context, g grant) error {
	if err := s.dirs.begin(g.runID); err != nil {
		return errors.Join(err, s.release(g.runID))
	}
	failure, interruption := s.runWhileHeld(ctx, g)
	s.lastRan = time.Now()
	if interruption != nil {
		s.log.Warn("killed the program", "reason", interruption)
		return nil
	}
	if err := s.release(g.runID); err != nil || failure == nil {
		s.backoff = 0
		return err
	}
	s.backoff = min(max(2*s.backoff, minBackoff), maxBackoff)
	s.log.Error("the program keeps exiting; leaving the service to other runners", "retry_in", s.backoff)
	until := s.uptime() + s.backoff
	report := lease.Request{Op: lease.OpReportFailure, RunID: g.runID, Failure: fmt.Sprintf("%.200s", failure)}
	_, err := s.poll(ctx, report, func(grant) bool { return s.uptime() >= until })
	return err
}

// release ends a run. If the box does not confirm that, the run stays current, because its
// directory may hold changes that the program could not upload either.
func (s *supervisor) release(runID string) error {
	if _, err := s.send(lease.Request{Op: lease.OpRelease, RunID: runID}); err != nil {
		return nil
	}
	s.log.Info("released the lease")
	return s.dirs.end(runID)
}

// runWhileHeld runs the program and renews the lease until the program has exited. It returns a
// failure if the program exited too often, and an interruption if the lease ended first.
func (s *supervisor) runWhileHeld(ctx context.Context, g grant) (failure, interruption error) {
	held, interrupt := context.WithCancelCause(context.WithoutCancel(ctx))
	stop, requestStop := context.WithCancel(ctx)
	defer requestStop()
	var expiry atomic.Int64
	expiry.Store(int64(g.expiry))
	var background sync.WaitGroup
	background.Go(func() { interrupt(s.keepRenewing(held, g, &expiry, requestStop)) })
	background.Go(func() { interrupt(s.awaitExpiry(held, &expiry)) })
	failure = s.keepRunning(stop, held, g)
	interruption = context.Cause(held)
	interrupt(nil)
	background.Wait()
	return failure, interruption
}

func (s *supervisor) keepRenewing(ctx context.Context, g grant, expiry *atomic.Int64, requestStop func()) (err error) {
	for g.Lease.IsHeld {
		expiry.Store(int64(g.expiry))
		if g.Lease.ShouldHandOver {
			requestStop()
		}
		sentAt := g.expiry - lease.Duration
		if err := sleep.For(ctx, sentAt+lease.RenewInterval-s.uptime()); err != nil {
			return err
		}
		if g, err = s.poll(ctx, lease.Request{Op: lease.OpRenew, RunID: g.runID}, func(grant) bool { return true }); err != nil {
			return err
		}
	}
	return errLeaseLost
}

// awaitExpiry sleeps in short steps, because Go's timers stand still while the machine is
// suspended.
func (s *supervisor) awaitExpiry(ctx context.Context, expiry *atomic.Int64) error {
	for {
		left := time.Duration(expiry.Load()) - s.uptime()
		if left <= 0 {
			return errLeaseExpired
		}
		if err := sleep.For(ctx, min(left, time.Second)); err != nil {
			return err
		}
	}
}

// keepRunning restarts the program until stop or kill is done. If the program exits too often, it
// returns the last exit status.
func (s *supervisor) keepRunning(stop, kill context.Context, g grant) error {
	var exits []time.Duration
	for stop.Err() == nil && kill.Err() == nil {
		s.log.Info("starting the program", "dir", s.dirs.path(g.runID))
		status := cmp.Or(s.execute(stop, kill, g), errors.New("exit status 0"))
		if stop.Err() != nil || kill.Err() != nil {
			break
		}
		s.log.Warn("the program exited", "status", status)
		now := s.uptime()
		exits = slices.DeleteFunc(append(exits, now), func(at time.Duration) bool { return now-at > exitWindow })
		if len(exits) >= maxExits {
			return status
		}
		_ = sleep.For(stop, restartDelay) // the loop condition checks stop
	}
	return nil
}
