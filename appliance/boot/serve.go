package boot

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/gateway"
	"redhen/appliance/health/degraded"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/disklock/datadir"
	"redhen/appliance/system/release"
	"redhen/appliance/system/update"
	"redhen/provision/ident/keyfile"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
	"redhen/raftnode"
)

// Serve runs a box until ctx is done, and starts it again after each reset. While the box cannot
// start or keep running, Serve retries, and a fallback server shows the reason on the frontends,
// the screen and the status light. The fallback server also runs after two consecutive processes
// have crashed soon after starting. Serve calls started for each box and each fallback server once
// its ports are open. A locked box waits in the fallback server until it has its disk key.
//
// Serve returns without retrying in these cases:
//
//   - An update needs a restart. The error is [update.ErrRestartRequired].
//   - The caller has to fix the problem, such as a bad port or address, or [statedir.ErrInUse].
//   - Any error stops a release on trial, so that the box rolls back to the previous release.
//   - The release is too old for the circle. Serve returns release.ErrTooOld when ctx is done, or at
//     once if HTTP is disabled.
func Serve(ctx context.Context, cfg Config, started func(boxapi.BoxInfo) error) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	if cfg.OnRunning == nil {
		cfg.OnRunning = func(*Appliance) {}
	}
	s := &supervisor{cfg: cfg, onStarted: started, stopFallback: func() {}}
	defer func() { s.stopFallback() }()
	if reason, crashedTwice := crashLogInDir(cfg.StateDir).Read(); crashedTwice && !s.isReleaseOnTrial() {
		s.retryDelay = maxRetryDelayMultiple * cfg.DegradedRetryDelay // long enough for a user to read the error, and for handleSDCardResetRequest to act
		if err := s.waitInFallback(ctx, degraded.Reason{Code: degraded.CodeStoppedUnexpectedly, Detail: reason}); err != nil {
			return err
		}
	}
	if err := s.runTrialStart(ctx); err != nil {
		return err
	}
	for ctx.Err() == nil {
		code, err := s.runOnce(ctx)
		switch {
		case errors.Is(err, datadir.ErrLocked): // not a failure, so a release on trial keeps running
			if err := s.withUnlocker(ctx, degraded.CodeLocked, s.waitForDiskKey); err != nil {
				return err
			}
			continue
		case errors.Is(err, disklock.ErrRestartToMigrate):
			if err := s.migrate(ctx); err != nil {
				return err
			}
			continue
		case errors.Is(err, raftnode.ErrRestartRequired), code == degraded.CodeStoppedUnexpectedly && errors.Is(err, release.ErrTooOld):
			continue
		case err == nil || ctx.Err() != nil || s.isFatal(err):
			return err
		}
		if err := s.waitAfterFailure(ctx, s.stateDisk.explain(degradedReasonFor(err, code))); err != nil {
			return err
		}
		if ctx.Err() != nil && errors.Is(err, release.ErrTooOld) {
			return err
		}
	}
	return nil
}

// supervisor holds the state of Serve across restarts of the box.
type supervisor struct {
	cfg            Config
	onStarted      func(boxapi.BoxInfo) error
	fallbackServer *fallbackServer  // nil while no fallback server runs
	stopFallback   func()           // stops the fallback server
	retryDelay     time.Duration    // the delay before the latest attempt to start the box
	stateDisk      *stateDisk       // the disk as it was at the latest attempt
	remembered     *rememberedState // set while the box has stopped because its disk is disconnected

	unlocker atomic.Pointer[disklock.Unlocker] // of the latest locked start or migration
}

// permanentError marks an error that a retry cannot fix. The caller that started the box has to fix
// it.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

const (
	// stableRunDuration is how long a box must have run for its failure to reset the retry backoff.
	stableRunDuration = 10 * time.Minute
	// earlyCrashWindow is the time after startup during which a crash counts toward a crash loop.
	// After a crash loop, Serve runs a fallback server that only reports the error. A box that runs
	// longer than this between crashes is more useful than that server.
	earlyCrashWindow = time.Minute
	// maxRetryDelayMultiple is the longest retry delay, as a multiple of the initial delay.
	maxRetryDelayMultiple = 6
)

// runOnce opens the box and runs it until it stops. The returned code is [degraded.CodeStartFailed]
// if the box could not be opened, and otherwise [degraded.CodeStoppedUnexpectedly].
func (s *supervisor) runOnce(ctx context.Context) (degraded.Code, error) {
	s.stateDisk, s.remembered = newStateDisk(s.cfg), nil
	crash := crashLogInDir(s.cfg.StateDir)
	if !s.isReleaseOnTrial() { // record no crash while a new release is on trial: a crash rolls it back, and the previous release would mistake the recorded crash for its own
		crash.StartRecording()
	}
	useClearKey(s.cfg)
	a, err := openAppliance(s.cfg, s.stopFallback)
	if err != nil {
		crash.StopRecording()
		return degraded.CodeStartFailed, err
	}
	defer time.AfterFunc(earlyCrashWindow, crash.StopRecording).Stop()
	s.cfg.OnRunning(a)
	defer s.cfg.OnRunning(nil)
	if err := s.notifyStarted(a.BoxInfo()); err != nil {
		a.close()
		return degraded.CodeStartFailed, err
	}
	startTime := time.Now()
	err = a.Run(ctx)
	crash.StopRecording() // not deferred, because a panic would then stop the recording before the crash is written
	if s.stateDisk.isDisconnected() {
		s.remembered = a.rememberState()
	}
	if time.Since(startTime) > stableRunDuration {
		s.retryDelay = 0
	}
	return degraded.CodeStoppedUnexpectedly, err
}

// notifyStarted calls the started callback. If the configured HTTP port is 0, it also pins the port
// that was chosen, so that the web UI keeps the reported address across restarts.
func (s *supervisor) notifyStarted(box boxapi.BoxInfo) error {
	if _, port, _ := net.SplitHostPort(s.cfg.HTTPAddr); port == "0" {
		s.cfg.HTTPAddr = box.WebAddress
	}
	if err := s.onStarted(box); err != nil {
		return permanentError{err}
	}
	return nil
}

// isFatal reports whether Serve must return err instead of retrying.
func (s *supervisor) isFatal(err error) bool {
	_, permanent := errors.AsType[permanentError](err)
	if permanent || errors.Is(err, statedir.ErrInUse) || errors.Is(err, gateway.ErrListen) || errors.Is(err, update.ErrRestartRequired) {
		return true
	}
	return s.isReleaseOnTrial() || s.cfg.UpdateConfig == nil && errors.Is(err, release.ErrTooOld) && s.cfg.HTTPAddr == ""
}

func (s *supervisor) isReleaseOnTrial() bool {
	if s.cfg.UpdateConfig == nil {
		return false
	}
	trial, err := s.cfg.UpdateConfig.InstallTarget.OnTrial()
	return trial && err == nil // an unreadable state counts as no trial; such a release cannot be confirmed either, so its trial period times out
}

func degradedReasonFor(err error, code degraded.Code) degraded.Reason {
	switch {
	case errors.Is(err, release.ErrTooOld):
		code = degraded.CodeSoftwareTooOld
	case errors.Is(err, keyfile.ErrKeyLost):
		code = degraded.CodeNoBoxKeyOrCircleState
	}
	return degraded.FromError(err, code)
}

// waitAfterFailure is like waitInFallback, but if the disk is disconnected it also waits until the
// system has mounted the disk again.
func (s *supervisor) waitAfterFailure(ctx context.Context, reason degraded.Reason) error {
	if reason.Code != degraded.CodeDiskDisconnected {
		return s.waitInFallback(ctx, reason)
	}
	for {
		s.retryDelay = 0 // checking for the disk is cheap, so it needs no backoff
		if err := s.waitInFallback(ctx, reason); err != nil || ctx.Err() != nil || s.stateDisk.isRemounted() {
			return err
		}
	}
}

// waitInFallback runs the fallback server, a minimal server that tells users the reason why the box
// is not running. It returns when the next attempt to start the box is due. The fallback server
// keeps running during that attempt.
func (s *supervisor) waitInFallback(ctx context.Context, reason degraded.Reason) error {
	releaseDir, err := s.showFallback(ctx, reason)
	defer releaseDir()
	if err != nil {
		return err
	}
	s.retryDelay = min(cmp.Or(2*s.retryDelay, s.cfg.DegradedRetryDelay), maxRetryDelayMultiple*s.cfg.DegradedRetryDelay)
	sleep.UntilWoken(ctx, s.fallbackServer.factoryResetSignal, s.retryDelay)
	return nil
}

// showFallback locks the state directory if it can, and makes the fallback server show reason. The
// caller must call releaseDir, even after an error.
func (s *supervisor) showFallback(ctx context.Context, reason degraded.Reason) (releaseDir func(), err error) {
	if releaseDir, err = statedir.AcquireLock(s.cfg.StateDir); err != nil {
		releaseDir = func() {}
	}
	if errors.Is(err, statedir.ErrInUse) {
		return releaseDir, err
	}
	locked := err == nil // only the process that has locked the state directory may open the local API socket
	var socket net.Listener
	if locked && (s.fallbackServer == nil || s.fallbackServer.socketListener == nil) {
		if socket, err = s.cfg.ListenAPISocket(s.cfg.StateDir); err == nil {
			s.stopFallback() // stop any fallback server that has no socket, so that one with the new socket replaces it
		}
	}
	if err != nil && reason.IsFixedByReset() && reason.Code != degraded.CodeLocked { // do not advise a reset: it would not fix the lock or socket, and the reset command needs the socket
		reason = degraded.FromError(err, degraded.CodeStateDirUnusable)
	}
	if reason.Code == degraded.CodeLocked || reason.Code == degraded.CodeEncrypting {
		s.cfg.Logger.Info("box is not open yet", "reason", reason.Code)
	} else if s.fallbackServer == nil || s.fallbackServer.DegradedReason() != reason {
		s.cfg.Logger.Error("box cannot start, retrying", "err", reason.Detail)
	}
	if s.fallbackServer == nil {
		if err := s.startFallback(ctx, reason, locked, socket); err != nil {
			return releaseDir, err
		}
	}
	s.fallbackServer.degradedReason.Store(&reason)
	return releaseDir, nil
}
