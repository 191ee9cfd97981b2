package appliance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/degraded"
	"redhen/appliance/system/update"
	"redhen/provision/ident/keyfile"
	"redhen/provision/statedir"
	"redhen/raftnode"
)

// Serve runs a box until ctx ends, once more whenever it begins anew. While it cannot start or go on, a stand-in
// says why at its doors, on its screen and by its light, and it is tried again; so it is after two processes
// in a row that crashed soon after their start. Started is told of each of them once its ports are open.
//
// Serve ends with update.ErrRestartRequired; with what whoever started it has to mend: a port, an address, statedir.ErrInUse;
// and with whatever ends a release on trial, so that the one before comes back. A box that is too old
// ends with ErrReleaseTooOld: when ctx does, and at once where it has no pages.
func Serve(ctx context.Context, cfg Config, started func(api.BoxInfo) error) error {
	if err := cfg.validate(); err != nil {
		return err
	}
	s := &supervisor{cfg: cfg, onStarted: started, stopFallback: func() {}}
	defer func() { s.stopFallback() }()
	if reason, crashedTwice := crashFileIn(cfg.Dir).read(); crashedTwice && !s.isReleaseOnTrial() {
		s.retryDelay = maxBackoffFactor * cfg.RetryDelay // time enough to be read, and for handleCardResetRequest
		if err := s.waitInFallback(ctx, degraded.Reason{Code: degraded.CodeStoppedUnexpectedly, Detail: reason}); err != nil {
			return err
		}
	}
	for ctx.Err() == nil {
		code, err := s.runOnce(ctx)
		switch {
		case errors.Is(err, raftnode.ErrRestartRequired), code == degraded.CodeStoppedUnexpectedly && errors.Is(err, ErrReleaseTooOld):
			continue
		case err == nil || ctx.Err() != nil || s.isFatal(err):
			return err
		}
		if err := s.waitInFallback(ctx, degradedReasonFor(err, code)); err != nil {
			return err
		}
		if ctx.Err() != nil && errors.Is(err, ErrReleaseTooOld) {
			return err
		}
	}
	return nil
}

// supervisor is a box through its starts.
type supervisor struct {
	cfg          Config
	onStarted    func(api.BoxInfo) error
	fallback     *Appliance    // nil while there is none
	stopFallback func()        // ends it
	retryDelay   time.Duration // before the last try
}

// permanentError is one that no further try mends: whoever started the box has to.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

const (
	// stableRunDuration is how long a box must have run for its end not to count as one of a row.
	stableRunDuration = 10 * time.Minute
	// earlyCrashWindow is the same for a crash: a box that runs longer is of more use than its stand-in.
	earlyCrashWindow = time.Minute
	// maxBackoffFactor is so many times the first.
	maxBackoffFactor = 6
)

// runOnce opens the box and runs it; the code tells which of them ended.
func (s *supervisor) runOnce(ctx context.Context) (degraded.Code, error) {
	crash := crashFileIn(s.cfg.Dir)
	if !s.isReleaseOnTrial() { // else the release before would be blamed
		crash.startRecording()
	}
	a, err := openAppliance(s.cfg, s.stopFallback)
	if err != nil {
		crash.stopRecording()
		return degraded.CodeStartFailed, err
	}
	defer time.AfterFunc(earlyCrashWindow, crash.stopRecording).Stop()
	if err := s.notifyStarted(a); err != nil {
		a.close()
		return degraded.CodeStartFailed, err
	}
	startTime := time.Now()
	err = a.Run(ctx)
	crash.stopRecording() // not deferred: a panic would do it, too
	if time.Since(startTime) > stableRunDuration {
		s.retryDelay = 0
	}
	return degraded.CodeStoppedUnexpectedly, err
}

// notifyStarted tells of a start. The pages stay where they were told to be, also where any port would do.
func (s *supervisor) notifyStarted(a *Appliance) error {
	if _, port, _ := net.SplitHostPort(s.cfg.HTTPAddr); port == "0" {
		s.cfg.HTTPAddr = a.Addr()
	}
	if err := s.onStarted(a.BoxInfo()); err != nil {
		return permanentError{err}
	}
	return nil
}

func (s *supervisor) isFatal(err error) bool {
	_, permanent := errors.AsType[permanentError](err)
	if permanent || errors.Is(err, statedir.ErrInUse) || errors.Is(err, ErrPublicListener) || errors.Is(err, update.ErrRestartRequired) {
		return true
	}
	return s.isReleaseOnTrial() || s.cfg.Update == nil && errors.Is(err, ErrReleaseTooOld) && s.cfg.HTTPAddr == ""
}

func (s *supervisor) isReleaseOnTrial() bool {
	if s.cfg.Update == nil {
		return false
	}
	trial, err := s.cfg.Update.System.OnTrial()
	return trial && err == nil // else it is not confirmed either, and goes when its time is up
}

func degradedReasonFor(err error, code degraded.Code) degraded.Reason {
	switch {
	case errors.Is(err, ErrReleaseTooOld):
		code = degraded.CodeSoftwareTooOld
	case errors.Is(err, keyfile.ErrKeyLost):
		code = degraded.CodeNoBoxKeyOrCircleState
	}
	return degraded.FromError(err, code)
}

// waitInFallback has the stand-in say why, and returns when it is time for the next try. The stand-in stays during that.
func (s *supervisor) waitInFallback(ctx context.Context, reason degraded.Reason) error {
	unlock, err := statedir.AcquireLock(s.cfg.Dir)
	if errors.Is(err, statedir.ErrInUse) {
		return err
	}
	if err == nil {
		defer unlock()
	}
	locked := err == nil // only then is the socket ours to take
	var socket net.Listener
	if locked && (s.fallback == nil || s.fallback.socketListener == nil) {
		if socket, err = s.cfg.ListenSocket(s.cfg.Dir); err == nil {
			s.stopFallback() // for one that takes commands
		}
	}
	if err != nil && reason.IsFixedByReset() { // it would mend neither, nor would the command arrive
		reason = degraded.FromError(err, degraded.CodeStateDirUnusable)
	}
	if s.fallback == nil || s.fallback.DegradedReason() != reason {
		s.cfg.Logger.Error("box is stuck, and tries again", "err", reason.Detail)
	}
	if s.fallback == nil {
		if err := s.startFallback(ctx, reason, locked, socket); err != nil {
			return err
		}
	}
	s.fallback.fallbackReason.Store(&reason)
	s.retryDelay = min(cmp.Or(2*s.retryDelay, s.cfg.RetryDelay), maxBackoffFactor*s.cfg.RetryDelay)
	select {
	case <-ctx.Done():
	case <-s.fallback.resetSignal:
	case <-time.After(s.retryDelay):
	}
	return nil
}

// startFallback starts a stand-in: a box that has nothing but its doors, its radio and its panel. Without
// a socket commands read its notice.
func (s *supervisor) startFallback(ctx context.Context, reason degraded.Reason, locked bool, socket net.Listener) error {
	a, p := newAppliance(s.cfg), readIdentityRecord(s.cfg.Dir)
	a.fallbackReason.Store(&reason)
	a.identity.Store(&p)
	a.socketListener = socket
	ctx, cancel := context.WithCancel(ctx)
	var group errgroup.Group // no part ends the others
	s.fallback, s.stopFallback = a, sync.OnceFunc(func() {
		cancel()
		if err := group.Wait(); err != nil {
			a.log.Warn("stand-in", "err", err)
		}
		a.close()
		s.fallback = nil
	})
	if notice, err := api.ListenDegradedNotice(a.cfg.Dir); err == nil {
		group.Go(func() error { api.ServeDegradedNotice(ctx, notice, a.DegradedReason); return nil })
	} else if !locked && errors.Is(err, syscall.EADDRINUSE) {
		return statedir.ErrInUse
	}
	if err := a.openHTTPListener(); err != nil {
		return err
	}
	a.openFirstBoot()
	if a.httpListener != nil {
		group.Go(func() error {
			return a.serveListener(ctx, a.httpListener, a.wifiControl.withCaptivePortal(a.gateNetworkHandler(nil), a.mayHaveKeeper))
		})
	}
	if socket != nil {
		group.Go(func() error { return a.serveListener(ctx, socket, a.gateLocalAPI(nil)) })
	}
	a.startRescueServices(ctx, &group)
	return s.notifyStarted(a)
}

// openHTTPListener opens the port of the pages, where there are any.
func (a *Appliance) openHTTPListener() (err error) {
	if a.cfg.HTTPAddr == "" {
		return nil
	}
	if a.httpListener, err = a.cfg.ListenHTTP("tcp", a.cfg.HTTPAddr); err != nil {
		return permanentError{fmt.Errorf("open the pages: %w", err)}
	}
	return nil
}
