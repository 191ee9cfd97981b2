// Package update installs a signed release next to the running one while the box keeps serving.
// After the restart the new release runs on trial, and the package confirms it once the box is
// healthy. If the box never becomes healthy, it rolls back automatically.
//
// On an SD card, the boot loader counts the boot attempts (images/update/slot) and the init process
// enforces a deadline (images/init). On an ordinary Linux system, the installed program does both
// (images/update/selfupdate).
package update

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"redhen/images/layout"
	"redhen/images/update/bundle"
	"redhen/images/update/selfupdate"
	"redhen/provision/ident"
	"redhen/provision/sleep"
)

// Errors that [Updater.Install] returns, in addition to those of images/update/bundle and of
// [InstallTarget.CheckTrialSupport].
var (
	ErrWrongBoard        = errors.New("the update is for another kind of box")
	ErrOlderRelease      = errors.New("the update is older than the running release")
	ErrAlreadyInstalled  = errors.New("the update is already installed")
	ErrFormatLevelTooLow = errors.New("the update does not support the circle's format level")
	ErrReleaseOnTrial    = errors.New("the running release is still on trial")
	ErrInstallInProgress = errors.New("another update is being installed")
	ErrOtherBoxUpdating  = errors.New("another box is being updated")
	ErrUnexpectedRelease = errors.New("the update is not the release that was announced")
)

// errUnsavedData means that an automatic update waits, because the restart could lose changes.
var errUnsavedData = errors.New("the box has changes that are not saved")

// ErrRestartRequired is returned by [Updater.Run] after an update was installed. The caller must
// shut the box down and start it again.
var ErrRestartRequired = errors.New("restart for the update")

// InstallTarget is where a box stores its releases: a [SDCardInstallTarget], or the directory of an installed
// program.
type InstallTarget interface {
	// OnTrial reports whether the running release was newly installed and will be rolled back
	// unless Confirm is called.
	OnTrial() (bool, error)
	// CheckTrialSupport returns nil if this system can start a new release on trial, that is, with
	// an automatic rollback if it fails. Otherwise it returns the reason.
	CheckTrialSupport() error
	// WriteRelease writes the files of a release to disk, next to those of the running release. It
	// does not activate them.
	WriteRelease(*bundle.Reader) error
	// ScheduleTrial makes the written release start at the next boot. Unless that release confirms
	// itself, the system rolls back to the running one.
	ScheduleTrial(bundle.Header) error
	// ConfirmRunningRelease makes the running release the one that starts from now on.
	ConfirmRunningRelease() error
}

var _ InstallTarget = selfupdate.ReleaseDir{}

// Config describes the running release and how to update it. The first three fields are required.
type Config struct {
	InstallTarget  InstallTarget
	RunningRelease layout.ReleaseInfo
	TrustedKeys    []ed25519.PublicKey // updates must be signed by one of these, or by an added key

	// AddedKeysFile is the path of the file with the keys that were added to this box. If it is empty,
	// no key can be added.
	AddedKeysFile string
	// IndexURL is the URL of the signed index that names the newest release. It may be empty.
	IndexURL string
	// HTTPClient downloads the index and update files. If it is nil, the default client does.
	HTTPClient *http.Client
	// CircleFormatLevel returns the version of the data formats that the circle's boxes have agreed
	// to use. An update that supports only a lower version is rejected. If the field is nil, the
	// lowest version is assumed.
	CircleFormatLevel func() uint64
	// Keeper returns the keeper of the box, or "" if that is unknown. It may be nil.
	Keeper func() ident.AccountID
	// CheckHealth returns the reason why the box is not healthy yet, or nil if it is healthy. If
	// the field is nil, the box always counts as healthy.
	CheckHealth func(ctx context.Context) error
	// OnInstalled is called after an update is written and before it is activated, so that the box
	// knows about the update after the restart. It may be nil.
	OnInstalled func(release string, number uint64) error
	// SetUpdateLease acquires or releases the circle-wide lease that allows only one box to update
	// at a time. An error means that another box is being updated. If the field is nil, there are
	// no other boxes to coordinate with.
	SetUpdateLease func(ctx context.Context, acquire bool) error
	// UpdateFileDir is the directory in which the update file is stored for peers. If it is empty, the
	// file is not stored.
	UpdateFileDir string
	// Logger receives log messages. If it is nil, they are discarded.
	Logger *slog.Logger
	// HealthCheckInterval is the time between two health checks. Zero means two seconds.
	HealthCheckInterval time.Duration
}

// Updater installs updates. It is safe for concurrent use.
type Updater struct {
	cfg              Config
	store            releaseStore
	installMu        sync.Mutex    // held during an installation
	storeMu          sync.Mutex    // guards the files in store that describe the offered release and the update state
	keysMu           sync.Mutex    // guards Config.AddedKeysFile
	restartRequested chan struct{} // signals a pending restart; capacity 1

	// untrustedOffers holds, for each peer, the number of its release whose signature this box has
	// refused. Only RunAutoUpdate uses it.
	untrustedOffers map[ident.BoxID]uint64

	isRestartPending   atomic.Bool // RequestRestart has been called
	isConfirmationHeld atomic.Bool // HoldConfirmation has been called
}

// New returns an Updater.
func New(cfg Config) *Updater {
	if cfg.Keeper == nil {
		cfg.Keeper = func() ident.AccountID { return "" }
	}
	if cfg.CircleFormatLevel == nil {
		cfg.CircleFormatLevel = func() uint64 { return 0 }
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
	if cfg.HTTPClient == nil {
		cfg.HTTPClient = http.DefaultClient
	}
	cfg.HealthCheckInterval = cmp.Or(cfg.HealthCheckInterval, 2*time.Second)
	return &Updater{
		cfg:              cfg,
		store:            releaseStore{cfg.UpdateFileDir},
		restartRequested: make(chan struct{}, 1),
		untrustedOffers:  map[ident.BoxID]uint64{},
	}
}

// RunningRelease returns the running release.
func (u *Updater) RunningRelease() layout.ReleaseInfo { return u.cfg.RunningRelease }

// OnTrial reports whether the running release was newly installed and will be rolled back unless it
// is confirmed as healthy.
func (u *Updater) OnTrial() (bool, error) { return u.cfg.InstallTarget.OnTrial() }

// Install reads an update from r, writes it next to the running release, and activates it for the
// next restart. [Updater.Run] then requests that restart. After an error the box keeps running its
// current release, even across a restart. [DescribeError] turns the error into a message for the
// user.
func (u *Updater) Install(ctx context.Context, r io.Reader) (layout.ReleaseInfo, error) {
	return u.install(ctx, r, installOptions{})
}

// installOptions holds the conditions of one installation. The zero value has none.
type installOptions struct {
	// announced is set if a peer or the index has announced the release. It holds the number that the
	// release must have, and the time since which it has run well on some box, if it has.
	announced ReleaseOffer
	// mustAwaitSave is set if the keeper has not asked for the installation. It is called after the
	// download, and prevents the activation by returning true.
	mustAwaitSave func() bool
}

// install implements [Updater.Install].
func (u *Updater) install(ctx context.Context, r io.Reader, opts installOptions) (release layout.ReleaseInfo, err error) {
	if !u.installMu.TryLock() {
		return release, ErrInstallInProgress
	}
	defer u.installMu.Unlock()
	tempFile, tempWriter := u.store.createTemp(), &bestEffortWriter{}
	if tempFile != nil {
		defer u.store.discardTemp(tempFile) // has no effect once the file has been committed
		tempWriter.w = tempFile
		r = io.TeeReader(r, tempWriter)
	}
	release, err = u.verifyAndActivate(ctx, r, opts)
	if err != nil {
		return release, err
	}
	if tempFile != nil && tempWriter.err == nil {
		u.storeForPeers(tempFile, release, opts.announced.HealthySince)
	}
	u.RequestRestart()
	return release, nil
}

// verifyAndActivate installs the update file in r. The caller holds installMu.
func (u *Updater) verifyAndActivate(ctx context.Context, r io.Reader, opts installOptions) (release layout.ReleaseInfo, err error) {
	d, err := bundle.Open(&contextReader{ctx, r}, u.trustedKeys()...)
	if err != nil {
		return release, err
	}
	release = releaseOf(d.Header)
	if err := u.checkInstallable(release); err != nil {
		return release, err
	}
	if want := opts.announced.ReleaseNumber; want != 0 && want != release.ReleaseNumber {
		return release, ErrUnexpectedRelease
	}
	if err := u.acquireUpdateLease(ctx); err != nil {
		return release, err
	}
	if err := u.writeAndActivate(ctx, d, release, opts); err != nil {
		return release, errors.Join(fmt.Errorf("install update: %w", err), u.cfg.SetUpdateLease(context.WithoutCancel(ctx), false))
	}
	return release, nil
}

func releaseOf(h bundle.Header) layout.ReleaseInfo {
	return layout.ReleaseInfo{Board: h.Board, ReleaseName: h.ReleaseName, ReleaseNumber: h.ReleaseNumber, FormatLevel: h.MaxFormatLevel}
}

// storeForPeers keeps the installed update file f. The update has succeeded even if that fails.
func (u *Updater) storeForPeers(f *os.File, release layout.ReleaseInfo, healthySince int64) {
	if err := u.store.commitTemp(f, release, healthySince); err != nil {
		u.cfg.Logger.Warn("cannot store update for peers", "err", err)
	}
}

// acquireUpdateLease acquires or extends the circle-wide lease that allows only one box at a time
// to install an update.
func (u *Updater) acquireUpdateLease(ctx context.Context) error {
	if err := u.cfg.SetUpdateLease(ctx, true); err != nil {
		return fmt.Errorf("%w: %w", ErrOtherBoxUpdating, err)
	}
	return nil
}

// RequestRestart makes [Updater.Run] return [ErrRestartRequired].
func (u *Updater) RequestRestart() {
	u.isRestartPending.Store(true)
	sleep.Wake(u.restartRequested)
}

// writeAndActivate writes a release to disk and then activates it. It acquires the update lease
// again before the activation, because a download over a slow connection may outlast the lease.
func (u *Updater) writeAndActivate(ctx context.Context, d *bundle.Reader, release layout.ReleaseInfo, opts installOptions) error {
	u.cfg.Logger.Info("update begins", "release", release.ReleaseName)
	if err := u.cfg.InstallTarget.WriteRelease(d); err != nil {
		return err
	}
	if err := u.acquireUpdateLease(ctx); err != nil {
		return err
	}
	if !u.trusts(d.Signer) { // the keeper has removed the key during the download
		return bundle.ErrBadSignature
	}
	if opts.mustAwaitSave != nil && opts.mustAwaitSave() {
		return errUnsavedData
	}
	if err := u.cfg.OnInstalled(release.ReleaseName, release.ReleaseNumber); err != nil {
		return err
	}
	if err := u.cfg.InstallTarget.ScheduleTrial(d.Header); err != nil {
		return err
	}
	u.cfg.Logger.Info("update installed", "release", release.ReleaseName)
	return nil
}

// bestEffortWriter writes to w until the first error, and never fails itself. An incomplete copy of
// the update file is simply not stored.
type bestEffortWriter struct {
	w   io.Writer
	err error
}

// Write implements io.Writer.
func (w *bestEffortWriter) Write(b []byte) (int, error) {
	if w.err == nil {
		_, w.err = w.w.Write(b)
	}
	return len(b), nil
}

// checkInstallable returns an error if the release that the update's header describes may not be
// installed now.
func (u *Updater) checkInstallable(release layout.ReleaseInfo) error {
	switch running := u.cfg.RunningRelease; {
	case release.Board != running.Board:
		return ErrWrongBoard
	case release.ReleaseNumber < running.ReleaseNumber:
		return ErrOlderRelease
	case release.ReleaseNumber == running.ReleaseNumber:
		return ErrAlreadyInstalled
	case release.FormatLevel < u.cfg.CircleFormatLevel():
		return ErrFormatLevelTooLow
	}
	trial, err := u.cfg.InstallTarget.OnTrial()
	if err != nil {
		return err
	}
	if trial {
		return ErrReleaseOnTrial
	}
	return u.cfg.InstallTarget.CheckTrialSupport()
}

// contextReader is a reader that fails once its context is done.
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

// Run waits until the box is healthy and then confirms a newly installed release, which prevents
// its automatic rollback. It returns [ErrRestartRequired] when another update has been installed,
// and nil when ctx is done.
func (u *Updater) Run(ctx context.Context) error {
	if err := u.confirmWhenHealthy(ctx); err != nil {
		u.cfg.Logger.Error("cannot confirm update", "err", err) // the box keeps running and rolls back automatically
	}
	select {
	case <-ctx.Done():
		return nil
	case <-u.restartRequested:
		return ErrRestartRequired
	}
}

// confirmWhenHealthy waits until the box is healthy and then confirms the running release, so that
// it is not rolled back. It does nothing unless the release is newly installed and still on trial.
func (u *Updater) confirmWhenHealthy(ctx context.Context) error {
	trial, err := u.cfg.InstallTarget.OnTrial()
	if err != nil || !trial || u.isConfirmationHeld.Load() {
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
		if sleep.For(ctx, u.cfg.HealthCheckInterval) != nil {
			return nil
		}
	}
	if err := u.cfg.InstallTarget.ConfirmRunningRelease(); err != nil {
		return err
	}
	u.cfg.Logger.Info("update confirmed", "release", u.cfg.RunningRelease.ReleaseName)
	return nil
}
