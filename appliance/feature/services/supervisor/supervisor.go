// Package supervisor runs the program of a service while it holds the service's lease. It restarts
// a program that exits or hangs, and hands the service to a standby if that does not help. Package
// lease defines runners and runs.
package supervisor

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/tunnel"
	"redhen/provision/sleep"
)

var (
	errLeaseExpired = errors.New("the box has not confirmed the lease in time")
	errLeaseLost    = errors.New("another runner has taken the lease")
)

// Supervisor runs the program whenever it holds the lease. Only Uptime is optional.
type Supervisor struct {
	// Call sends a request to the box. Calls do not overlap.
	Call func(lease.Request) (tunnel.Reply, error)
	// Execute runs the program once, and is called again in the same run if it returns before stop
	// is done. It asks the program to exit when stop is done, and kills the program when kill is
	// done. The lease is renewed until it returns.
	Execute func(stop, kill context.Context, g Grant) error
	Runs    Runs
	Logger  *slog.Logger
	// Uptime is a monotonic clock. Nil means one that also advances while the machine is suspended.
	Uptime func() time.Duration

	secret       string // of the S3 access keys; it is never stored
	lastRan      time.Time
	lastProblem  string // the last error of Call, which is logged only once
	isPortClosed bool   // at the last renewal
	backoff      backoff

	monitor  atomic.Pointer[monitor] // nil unless the program is running
	failure  atomic.Value            // the string that renewals report
	renewNow chan struct{}
}

// Runs keeps the local data of the runs.
type Runs interface {
	// Current returns the ID of the run that has begun but not ended, or "" if there is none.
	Current() string
	// Begin is called before the program starts, also when an interrupted run continues.
	Begin(id string) error
	// End is called when the run has lost or released the lease.
	End(id string, hasFailed bool) error
	// Prune deletes the data of old runs.
	Prune() error
	// LastUsed returns when the last run ended, or the zero time.
	LastUsed() time.Time
}

// Grant is a confirmed lease.
type Grant struct {
	tunnel.Reply
	RunID, Secret string // also the S3 access key of the run
	// Started begins the health check and admits visitors. Execute calls it at most once, when it
	// has prepared the data and starts the program.
	Started func(Program)

	expiry time.Duration // by the uptime clock
}

// Run supervises until ctx is done. It then stops the program, releases the lease and returns nil.
// It returns [tunnel.ErrRefused] and [tunnel.ErrWrongBox] from Call, and the errors of Runs.
func (s *Supervisor) Run(ctx context.Context) error {
	if s.Uptime == nil {
		s.Uptime = uptime
	}
	s.secret, s.lastRan, s.renewNow = rand.Text(), s.Runs.LastUsed(), make(chan struct{}, 1)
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
func (s *Supervisor) send(req lease.Request) (Grant, error) {
	req.Secret, req.LastRan = s.secret, max(0, s.lastRan.Unix())
	req.IsListening = req.Op == lease.OpRenew && s.isListening()
	expiry := s.Uptime() + lease.Duration
	reply, err := s.Call(req)
	if err == nil && s.Uptime() >= expiry {
		err = errLeaseExpired
	}
	switch {
	case err == nil && s.lastProblem != "":
		s.lastProblem = ""
		s.Logger.Info("lease requests succeed again")
	case err != nil && !isPermanent(err) && s.lastProblem != err.Error():
		s.lastProblem = err.Error()
		s.Logger.Warn("lease request failed", "err", err)
	}
	return Grant{Reply: reply, RunID: req.RunID, Secret: s.secret, expiry: expiry}, err
}

func isPermanent(err error) bool {
	return errors.Is(err, tunnel.ErrRefused) || errors.Is(err, tunnel.ErrWrongBox)
}

// awaitLease waits until the runner holds the lease. It continues an interrupted run only by
// renewing its lease, which proves that no other run has written to the bucket since.
func (s *Supervisor) awaitLease(ctx context.Context) (Grant, error) {
	if id := s.Runs.Current(); id != "" {
		g, err := s.poll(ctx, lease.Request{Op: lease.OpRenew, RunID: id}, func(Grant) bool { return true })
		if err != nil || g.Lease.IsHeld {
			return g, err
		}
		s.Logger.Warn("another runner took over; changes that were not uploaded remain in the old directory", "run", id)
		if err := s.Runs.End(id, false); err != nil {
			return Grant{}, err
		}
	}
	if err := s.Runs.Prune(); err != nil {
		s.Logger.Warn("cannot delete old run directories", "err", err)
	}
	s.Logger.Info("standing by")
	return s.poll(ctx, lease.Request{Op: lease.OpAcquire, RunID: rand.Text()}, func(g Grant) bool { return g.Lease.IsHeld })
}

// poll repeats a request until done accepts the reply.
func (s *Supervisor) poll(ctx context.Context, req lease.Request, done func(Grant) bool) (Grant, error) {
	for {
		if g, err := s.send(req); isPermanent(err) || err == nil && done(g) {
			return g, err
		}
		if err := sleep.For(ctx, lease.PollInterval); err != nil {
			return Grant{}, err
		}
	}
}

// useLease runs the program until the run is interrupted or ends, and then releases the lease.
func (s *Supervisor) useLease(ctx context.Context, g Grant) error {
	if err := s.Runs.Begin(g.RunID); err != nil {
		return errors.Join(err, s.release(g.RunID, false))
	}
	failure, interruption := s.runWhileHeld(ctx, g)
	s.lastRan = time.Now()
	if interruption != nil {
		s.Logger.Warn("killed the program", "reason", interruption)
		return nil
	}
	if err := s.release(g.RunID, failure != nil); err != nil || failure == nil {
		return err
	}
	s.backoff.recordHandOver()
	s.Logger.Error("the program keeps failing; leaving the service to other runners", "retry_in", maxRestartDelay)
	until := s.Uptime() + maxRestartDelay
	report := lease.Request{Op: lease.OpReportFailure, RunID: g.RunID, Failure: failure.Error()}
	_, err := s.poll(ctx, report, func(Grant) bool { return s.Uptime() >= until })
	return err
}

// release ends a run. If the box does not confirm that, the run stays current, because its
// directory may hold changes that the program could not upload either.
func (s *Supervisor) release(runID string, hasFailed bool) error {
	if _, err := s.send(lease.Request{Op: lease.OpRelease, RunID: runID}); err != nil {
		return nil
	}
	s.Logger.Info("released the lease")
	return s.Runs.End(runID, hasFailed)
}

// runWhileHeld runs the program and renews the lease until the program has exited. It returns a
// failure if the program failed and a standby should take over, and an interruption if the lease
// ended first.
func (s *Supervisor) runWhileHeld(ctx context.Context, g Grant) (failure, interruption error) {
	held, interrupt := context.WithCancelCause(context.WithoutCancel(ctx))
	stop, requestStop := context.WithCancel(ctx)
	defer requestStop()
	var expiry atomic.Int64
	expiry.Store(int64(g.expiry))
	var background sync.WaitGroup
	background.Go(func() {
		interrupt(s.keepRenewing(held, g, &expiry, func(reason error) {
			failure = cmp.Or(failure, reason)
			requestStop()
		}))
	})
	background.Go(func() { interrupt(s.awaitExpiry(held, &expiry)) })
	s.keepRunning(stop, held, g)
	interruption = context.Cause(held)
	interrupt(nil)
	background.Wait()
	return failure, interruption
}

func (s *Supervisor) keepRenewing(ctx context.Context, g Grant, expiry *atomic.Int64, handOver func(failure error)) (err error) {
	req := lease.Request{Op: lease.OpRenew, RunID: g.RunID}
	for g.Lease.IsHeld {
		expiry.Store(int64(g.expiry))
		if req.Failure != "" && !g.Lease.HasNoStandby {
			handOver(errors.New(req.Failure))
		} else if g.Lease.ShouldHandOver {
			handOver(nil)
		}
		sentAt := g.expiry - lease.Duration
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-s.renewNow:
		case <-time.After(sentAt + lease.RenewInterval - s.Uptime()):
		}
		req.Failure, _ = s.failure.Load().(string)
		if g, err = s.poll(ctx, req, func(Grant) bool { return true }); err != nil {
			return err
		}
	}
	return errLeaseLost
}

func (s *Supervisor) renewSoon() { sleep.Wake(s.renewNow) }

// awaitExpiry sleeps in short steps, because Go's timers stand still while the machine is
// suspended.
func (s *Supervisor) awaitExpiry(ctx context.Context, expiry *atomic.Int64) error {
	for {
		left := time.Duration(expiry.Load()) - s.Uptime()
		if left <= 0 {
			return errLeaseExpired
		}
		if err := sleep.For(ctx, min(left, time.Second)); err != nil {
			return err
		}
	}
}
