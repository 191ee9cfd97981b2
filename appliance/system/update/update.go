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

// The errors of Install, beside those of images/update/bundle and of System.CanTry.
var (
	ErrBoard   = errors.New("the update is for another kind of box")
	ErrOlder   = errors.New("the update is older than what runs")
	ErrSame    = errors.New("the update is what runs already")
	ErrLevel   = errors.New("the update does not understand what the circle keeps")
	ErrOnTrial = errors.New("what runs is itself on trial")
	ErrBusy    = errors.New("another update is being installed")
	ErrNotNow  = errors.New("another box is being updated")
)

// ErrRestart ends Run after an update was installed: the box is to be put down, and
// started again.
var ErrRestart = errors.New("restart for the update")

// System is where a box has its releases: a Card, or the folder of an installed program.
type System interface {
	// OnTrial reports whether the release that runs has yet to be confirmed.
	OnTrial() (bool, error)
	// CanTry says why no release could start on trial here; nil: one can.
	CanTry() error
	// Fill puts the files of a release on the disk, beside those that run. They do not start yet.
	Fill(*bundle.Reader) error
	// Try has them start next. Unless they confirm themselves, what runs now comes back.
	Try(bundle.Header) error
	// Confirm has the release that runs start from now on.
	Confirm() error
}

var _ System = selfupdate.Folder{}

// Config says what a box runs, and how it gets further. The first three fields are needed.
type Config struct {
	System  System
	Running layout.About
	Keys    []ed25519.PublicKey // whose updates are installed

	// Level is the format level that the circle has agreed to; nil: the lowest.
	Level func() uint64
	// Healthy says why the box is not healthy yet; nil: it always is.
	Healthy func(ctx context.Context) error
	// Installed is told of an update before it is tried, so that the restarted box knows
	// of it; nil: nobody is.
	Installed func(release string, number uint64) error
	// Turn takes the circle's one turn to update a box, or gives it back. Its error says
	// that another box is being updated; nil: nobody else is there.
	Turn func(ctx context.Context, take bool) error
	// Dir keeps the update file for friends; "": it is not kept.
	Dir string
	// Log is where what happens is told; nil: nowhere.
	Log *slog.Logger
	// Every is the pause between two looks at the health; 0: two seconds.
	Every time.Duration
}

// Updater installs updates. It is safe for concurrent use.
type Updater struct {
	cfg      Config
	shelf    shelf
	busy     sync.Mutex    // held while one is installed
	offering sync.Mutex    // guards the shelf's offer and notes
	restart  chan struct{} // one is installed; of room for one
}

// New returns an Updater.
func New(cfg Config) *Updater {
	if cfg.Level == nil {
		cfg.Level = func() uint64 { return 0 }
	}
	if cfg.Healthy == nil {
		cfg.Healthy = func(context.Context) error { return nil }
	}
	if cfg.Installed == nil {
		cfg.Installed = func(string, uint64) error { return nil }
	}
	if cfg.Turn == nil {
		cfg.Turn = func(context.Context, bool) error { return nil }
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Every == 0 {
		cfg.Every = 2 * time.Second
	}
	return &Updater{cfg: cfg, shelf: shelf{cfg.Dir}, restart: make(chan struct{}, 1)}
}

// Running is the release that runs.
func (u *Updater) Running() layout.About { return u.cfg.Running }

// OnTrial reports whether the release that runs has yet to be confirmed.
func (u *Updater) OnTrial() (bool, error) { return u.cfg.System.OnTrial() }

// Install writes the update that r gives beside the release that runs, and has it
// start at the next restart, which Run then asks for. With an error the box goes on as
// before, now and after a restart. Explain puts the error into words.
func (u *Updater) Install(ctx context.Context, r io.Reader) (layout.About, error) {
	return u.install(ctx, r, 0)
}

// install installs what has done well somewhere since then, in milliseconds; 0: nowhere yet.
func (u *Updater) install(ctx context.Context, r io.Reader, since int64) (fresh layout.About, err error) {
	if !u.busy.TryLock() {
		return fresh, ErrBusy
	}
	defer u.busy.Unlock()
	copied, copying := u.shelf.begin(), &lenient{}
	if copied != nil {
		defer u.shelf.drop(copied) // of what was kept nothing is left there
		copying.w = copied
		r = io.TeeReader(r, copying)
	}
	d, err := bundle.Open(&reader{ctx, r}, u.cfg.Keys...)
	if err != nil {
		return fresh, err
	}
	fresh = layout.About{Board: d.Board, Release: d.Release, Number: d.Number, Level: d.Level}
	if err := u.mayInstall(fresh); err != nil {
		return fresh, err
	}
	if err := u.takeTurn(ctx); err != nil {
		return fresh, err
	}
	if err := u.write(ctx, d, fresh); err != nil {
		return fresh, errors.Join(fmt.Errorf("install update: %w", err), u.cfg.Turn(context.WithoutCancel(ctx), false))
	}
	if copied != nil && copying.err == nil {
		if err := u.shelf.keep(copied, fresh, since); err != nil {
			u.cfg.Log.Warn("update is not kept for friends", "err", err)
		}
	}
	u.AskRestart()
	return fresh, nil
}

// takeTurn takes the circle's turn, or has it last longer.
func (u *Updater) takeTurn(ctx context.Context) error {
	if err := u.cfg.Turn(ctx, true); err != nil {
		return fmt.Errorf("%w: %w", ErrNotNow, err)
	}
	return nil
}

// AskRestart has Run return ErrRestart.
func (u *Updater) AskRestart() {
	select {
	case u.restart <- struct{}{}:
	default: // one waits already
	}
}

// write puts a release on the disk, and then has it start. The turn is taken anew for that: over
// a slow line the file may have come for longer than one lasts.
func (u *Updater) write(ctx context.Context, d *bundle.Reader, fresh layout.About) error {
	u.cfg.Log.Info("update begins", "release", fresh.Release)
	if err := u.cfg.System.Fill(d); err != nil {
		return err
	}
	if err := u.takeTurn(ctx); err != nil {
		return err
	}
	if err := u.cfg.Installed(fresh.Release, fresh.Number); err != nil {
		return err
	}
	if err := u.cfg.System.Try(d.Header); err != nil {
		return err
	}
	u.cfg.Log.Info("update installed", "release", fresh.Release)
	return nil
}

// lenient writes as long as that works: a copy that is not whole is only not kept.
type lenient struct {
	w   io.Writer
	err error
}

// Write implements io.Writer.
func (l *lenient) Write(b []byte) (int, error) {
	if l.err == nil {
		_, l.err = l.w.Write(b)
	}
	return len(b), nil
}

// mayInstall judges an update by its list.
func (u *Updater) mayInstall(fresh layout.About) error {
	switch now := u.cfg.Running; {
	case fresh.Board != now.Board:
		return ErrBoard
	case fresh.Number < now.Number:
		return ErrOlder
	case fresh.Number == now.Number:
		return ErrSame
	case fresh.Level < u.cfg.Level():
		return ErrLevel
	}
	trial, err := u.cfg.System.OnTrial()
	if err != nil {
		return err
	}
	if trial {
		return ErrOnTrial
	}
	return u.cfg.System.CanTry()
}

// reader ends with its context.
type reader struct {
	ctx context.Context
	r   io.Reader
}

// Read implements io.Reader.
func (r *reader) Read(b []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.r.Read(b)
}

// Run confirms the release that runs once the box is healthy, and returns ErrRestart when
// an update was installed; nil when ctx ends.
func (u *Updater) Run(ctx context.Context) error {
	if err := u.confirm(ctx); err != nil {
		u.cfg.Log.Error("update is not confirmed", "err", err) // the box runs on, and goes back by itself
	}
	select {
	case <-ctx.Done():
		return nil
	case <-u.restart:
		return ErrRestart
	}
}

// confirm waits for health where the release is on trial.
func (u *Updater) confirm(ctx context.Context) error {
	trial, err := u.cfg.System.OnTrial()
	if err != nil || !trial {
		return err
	}
	told := ""
	for {
		err := u.cfg.Healthy(ctx)
		if err == nil {
			break
		}
		if err.Error() != told {
			told = err.Error()
			u.cfg.Log.Info("update is not healthy yet", "err", err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(u.cfg.Every):
		}
	}
	if err := u.cfg.System.Confirm(); err != nil {
		return err
	}
	u.cfg.Log.Info("update confirmed", "release", u.cfg.Running.Release)
	return nil
}
