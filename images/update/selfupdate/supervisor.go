package selfupdate

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"syscall"
	"time"

	"redhen/provision/atomicfile"
)

// Supervisor selects and runs the release of an installed box, as the boot loader and init do for a
// box that boots from a card. It runs in a separate process from the box, because a release on
// trial may not even start. All fields are required.
type Supervisor struct {
	Releases      ReleaseDir    // as seen by the installed executable
	InstalledPath string        // path of the installed executable, which runs if no release is newer
	TrialTimeout  time.Duration // time for a release on trial to confirm itself
	Log           *slog.Logger
	// RunProcess runs the executable at path as the box and returns when it exits. It must
	// terminate the process when ctx is done.
	RunProcess func(ctx context.Context, path string) error
}

// ErrWrongOwner is returned if the state directory belongs to another user. The executables in such
// a directory are not run.
var ErrWrongOwner = errors.New("the state directory belongs to another user")

// CheckOwner returns ErrWrongOwner if the state directory belongs to another user. Root must not
// run an executable that the box's user may have written.
func CheckOwner(state string) error {
	st, err := os.Stat(state)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("state directory: %w", err)
	case int(st.Sys().(*syscall.Stat_t).Uid) != os.Geteuid():
		return ErrWrongOwner
	}
	return nil
}

// Run runs the box and restarts it after each update and each failed trial. It returns when ctx is
// done, or when a confirmed release exits with an error or without having scheduled a newer one.
// The result is the error from the last run.
func (s Supervisor) Run(ctx context.Context) error {
	for {
		e, path := s.selectRelease()
		err := s.runRelease(ctx, e, path)
		if ctx.Err() != nil {
			return err
		}
		if s.isUnconfirmed(e) {
			s.Log.Warn("release on trial ended", "number", e.releaseNumber, "err", err)
		} else if err != nil || !s.hasPendingUpdate(e) {
			return err
		}
	}
}

// selectRelease returns the newest release that may be started, and its path. If that release is on
// trial, it uses up one of its starts. Whatever is wrong with the release directory, it can fall
// back to the installed executable.
func (s Supervisor) selectRelease() (releaseFile, string) {
	all, err := s.Releases.listReleases()
	if err != nil {
		s.Log.Error("releases are not known", "err", err)
	}
	for _, e := range all {
		if e.releaseNumber <= s.Releases.RunningReleaseNumber || e.onTrial && e.trialStartsLeft == 0 {
			s.removeRelease(e)
			continue
		}
		prepared, err := s.prepareStart(e)
		if err == nil {
			s.Log.Info("release starts", "number", e.releaseNumber, "trial", e.onTrial)
			return prepared, s.Releases.filePath(prepared.fileName())
		}
		s.Log.Error("release is passed over", "number", e.releaseNumber, "err", err)
	}
	return releaseFile{releaseNumber: s.Releases.RunningReleaseNumber}, s.InstalledPath
}

// prepareStart verifies the checksum of an executable. If the release is on trial, it also
// decrements the number of remaining starts.
func (s Supervisor) prepareStart(e releaseFile) (releaseFile, error) {
	path := s.Releases.filePath(e.fileName())
	if _, err := ReadStamp(path); err != nil || !e.onTrial {
		return e, err
	}
	e.trialStartsLeft--
	return e, atomicfile.Rename(path, s.Releases.filePath(e.fileName()))
}

// errTrialTimeout is the cause for terminating a release that did not confirm itself in time.
var errTrialTimeout = errors.New("not healthy in time")

// runRelease runs one executable. A release on trial that exceeds the timeout is removed and gets
// no further attempt.
func (s Supervisor) runRelease(ctx context.Context, e releaseFile, path string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer time.AfterFunc(s.TrialTimeout, func() {
		if s.isUnconfirmed(e) {
			cancel(errTrialTimeout)
		}
	}).Stop()
	err := s.RunProcess(ctx, path)
	if context.Cause(ctx) == errTrialTimeout {
		s.removeRelease(e) // a release confirmed at the last moment has been renamed and stays
		return errTrialTimeout
	}
	return err
}

// isUnconfirmed reports whether a release that was started on trial is still on trial.
func (s Supervisor) isUnconfirmed(e releaseFile) bool {
	_, err := os.Stat(s.Releases.filePath(releaseFile{releaseNumber: e.releaseNumber}.fileName()))
	return e.onTrial && err != nil
}

// hasPendingUpdate reports whether a release newer than e is waiting for its trial.
func (s Supervisor) hasPendingUpdate(e releaseFile) bool {
	all, _ := s.Releases.listReleases() // selectRelease logs the error
	return len(all) > 0 && all[0].releaseNumber > e.releaseNumber && all[0].onTrial
}

func (s Supervisor) removeRelease(e releaseFile) {
	if err := atomicfile.Remove(s.Releases.filePath(e.fileName())); err != nil {
		s.Log.Warn("release is not removed", "number", e.releaseNumber, "err", err)
	}
}
