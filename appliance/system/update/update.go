// Package update installs a signed release beside the one that runs, while the box serves,
// and confirms it after the restart once the box is healthy. If it never is, the box goes
// back by itself. On a card the boot loader counts tries (images/update/slot) and the first program
// of the system watches the clock (images/init); on an ordinary Linux the installed program
// does both (images/update/selfupdate).
package update

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"redhen/images/layout"
	"redhen/images/update/bundle"
	"redhen/images/update/selfupdate"
)

// The errors of Install, beside those of images/update/bundle and of System.CheckTrialSupport.
var (
	ErrWrongBoard        = errors.New("the update is for another kind of box")
	ErrOlderRelease      = errors.New("the update is older than what runs")
	ErrAlreadyInstalled  = errors.New("the update is what runs already")
	ErrFormatLevelTooLow = errors.New("the update does not understand what the circle keeps")
	ErrReleaseOnTrial    = errors.New("what runs is itself on trial")
	ErrInstallInProgress = errors.New("another update is being installed")
	ErrOtherBoxUpdating  = errors.New("another box is being updated")
)

// ErrRestartRequired ends Run after an update was installed: the box is to be put down, and
// started again.
var ErrRestartRequired = errors.New("restart for the update")

// System is where a box has its releases: a Card, or the folder of an installed program.
type System interface {
	// OnTrial reports whether the release that runs has yet to be confirmed.
	OnTrial() (bool, error)
	// CheckTrialSupport says why no release could start on trial here; nil: one can.
	CheckTrialSupport() error
	// WriteRelease puts the files of a release on the disk, beside those that run. They do not start yet.
	WriteRelease(*bundle.Reader) error
	// ScheduleTrial has them start next. Unless they confirm themselves, what runs now comes back.
	ScheduleTrial(bundle.Header) error
	// Confirm has the release that runs start from now on.
	Confirm() error
}

var _ System = selfupdate.ReleaseDir{}

// Config says what a box runs, and how it gets further. The first three fields are needed.
type Config struct {
	System      System
	Running     layout.ReleaseInfo
	TrustedKeys []ed25519.PublicKey // whose updates are installed

	// FormatLevel is the format level that the circle has agreed to; nil: the lowest.
	FormatLevel func() uint64
	// CheckHealth says why the box is not healthy yet; nil: it always is.
	CheckHealth func(ctx context.Context) error
	// OnInstalled is told of an update before it is tried, so that the restarted box knows
	// of it; nil: nobody is.
	OnInstalled func(release string, number uint64) error
	// SetUpdateLease takes the circle's one turn to update a box, or gives it back. Its error says
	// that another box is being updated; nil: nobody else is there.
	SetUpdateLease func(ctx context.Context, acquire bool) error
	// StoreDir keeps the update file for friends; "": it is not kept.
	StoreDir string
	// Logger is where what happens is told; nil: nowhere.
	Logger *slog.Logger
	// HealthCheckInterval is the pause between two looks at the health; 0: two seconds.
	HealthCheckInterval time.Duration
}

// Updater installs updates. It is safe for concurrent use.
type Updater struct {
	cfg              Config
	store            releaseStore
	installMu        sync.Mutex    // held while one is installed
	storeMu          sync.Mutex    // guards the shelf's offer and notes
	restartRequested chan struct{} // one is installed; of room for one
}

// New returns an Updater.
func New(cfg Config) *Updater {
	if cfg.FormatLevel == nil {
		cfg.FormatLevel = func() uint64 { return 0 }
	}
	if cfg.CheckHealth == nil {
		cfg.CheckHealth = func(context.Context) error { return nil }
	}
	if cfg.OnInstalled == nil {
		cfg.OnInstalled = func(string, uint64) error { return nil }
	}
	if cfg.SetUpdateLease == nil {
		cfg.SetUpdateLease = func(context.Context, bool) error { return nil }
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.HealthCheckInterval == 0 {
		cfg.HealthCheckInterval = 2 * time.Second
	}
	return &Updater{cfg: cfg, store: releaseStore{cfg.StoreDir}, restartRequested: make(chan struct{}, 1)}
}

// Running is the release that runs.
func (u *Updater) Running() layout.ReleaseInfo { return u.cfg.Running }

// OnTrial reports whether the release that runs has yet to be confirmed.
func (u *Updater) OnTrial() (bool, error) { return u.cfg.System.OnTrial() }

// Install writes the update that r gives beside the release that runs, and has it
// start at the next restart, which Run then asks for. With an error the box goes on as
// before, now and after a restart. Explain puts the error into words.
func (u *Updater) Install(ctx context.Context, r io.Reader) (layout.ReleaseInfo, error) {
	return u.install(ctx, r, 0)
}

// install installs what has done well somewhere since then, in milliseconds; 0: nowhere yet.
func (u *Updater) install(ctx context.Context, r io.Reader, since int64) (release layout.ReleaseInfo, err error) {
	if !u.installMu.TryLock() {
		return release, ErrInstallInProgress
	}
	defer u.installMu.Unlock()
	tempFile, tempWriter := u.store.createTemp(), &bestEffortWriter{}
	if tempFile != nil {
		defer u.store.discardTemp(tempFile) // of what was kept nothing is left there
		tempWriter.w = tempFile
		r = io.TeeReader(r, tempWriter)
	}
	d, err := bundle.Open(&contextReader{ctx, r}, u.cfg.TrustedKeys...)
	if err != nil {
		return release, err
	}
	release = layout.ReleaseInfo{Board: d.Board, Release: d.Release, Number: d.Number, Level: d.Level}
	if err := u.checkInstallable(release); err != nil {
		return release, err
	}
	if err := u.acquireUpdateLease(ctx); err != nil {
		return release, err
	}
	if err := u.writeAndActivate(ctx, d, release); err != nil {
		return release, errors.Join(fmt.Errorf("install update: %w", err), u.cfg.SetUpdateLease(context.WithoutCancel(ctx), false))
	}
	if tempFile != nil && tempWriter.err == nil {
		if err := u.store.commitTemp(tempFile, release, since); err != nil {
			u.cfg.Logger.Warn("update is not kept for friends", "err", err)
		}
	}
	u.RequestRestart()
	return release, nil
}

// acquireUpdateLease takes the circle's turn, or has it last longer.
func (u *Updater) acquireUpdateLease(ctx context.Context) error {
	if err := u.cfg.SetUpdateLease(ctx, true); err != nil {
		return fmt.Errorf("%w: %w", ErrOtherBoxUpdating, err)
	}
	return nil
}

// RequestRestart has Run return ErrRestartRequired.
func (u *Updater) RequestRestart() {
	select {
	case u.restartRequested <- struct{}{}:
	default: // one waits already
	}
}

// writeAndActivate puts a release on the disk, and then has it start. The turn is taken anew for that: over
// a slow line the file may have come for longer than one lasts.
func (u *Updater) writeAndActivate(ctx context.Context, d *bundle.Reader, release layout.ReleaseInfo) error {
	u.cfg.Logger.Info("update begins", "release", release.Release)
	if err := u.cfg.System.WriteRelease(d); err != nil {
		return err
	}
	if err := u.acquireUpdateLease(ctx); err != nil {
		return err
	}
	if err := u.cfg.OnInstalled(release.Release, release.Number); err != nil {
		return err
	}
	if err := u.cfg.System.ScheduleTrial(d.Header); err != nil {
		return err
	}
	u.cfg.Logger.Info("update installed", "release", release.Release)
	return nil
}

// bestEffortWriter writes as long as that works: a copy that is not whole is only not kept.
type bestEffortWriter struct {
	w   io.Writer
	err error
}

// Write implements io.Writer.
func (l *bestEffortWriter) Write(b []byte) (int, error) {
	if l.err == nil {
		_, l.err = l.w.Write(b)
	}
	return len(b), nil
}

// checkInstallable judges an update by its list.
func (u *Updater) checkInstallable(release layout.ReleaseInfo) error {
	switch running := u.cfg.Running; {
	case release.Board != running.Board:
		return ErrWrongBoard
	case release.Number < running.Number:
		return ErrOlderRelease
	case release.Number == running.Number:
		return ErrAlreadyInstalled
	case release.Level < u.cfg.FormatLevel():
		return ErrFormatLevelTooLow
	}
	trial, err := u.cfg.System.OnTrial()
	if err != nil {
		return err
	}
	if trial {
		return ErrReleaseOnTrial
	}
	return u.cfg.System.CheckTrialSupport()
}

// contextReader ends with its context.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

// Read implements io.Reader.
func (r *contextReader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.r.Read(b)
}

// Run confirms the release that runs once the box is healthy, and returns ErrRestartRequired when
// an update was installed; nil when ctx ends.
func (u *Updater) Run(ctx context.Context) error {
	if err := u.confirmWhenHealthy(ctx); err != nil {
		u.cfg.Logger.Error("update is not confirmed", "err", err) // the box runs on, and goes back by itself
	}
	select {
	case <-ctx.Done():
		return nil
	case <-u.restartRequested:
		return ErrRestartRequired
	}
}

// confirmWhenHealthy waits for health where the release is on trial.
func (u *Updater) confirmWhenHealthy(ctx context.Context) error {
	trial, err := u.cfg.System.OnTrial()
	if err != nil || !trial {
		return err
	}
	lastLogged := ""
	for {
		err := u.cfg.CheckHealth(ctx)
		if err == nil {
			break
		}
		if err.Error() != lastLogged {
			lastLogged = err.Error()
			u.cfg.Logger.Info("update is not healthy yet", "err", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(u.cfg.HealthCheckInterval):
		}
	}
	if err := u.cfg.System.Confirm(); err != nil {
		return err
	}
	u.cfg.Logger.Info("update confirmed", "release", u.cfg.Running.Release)
	return nil
}
