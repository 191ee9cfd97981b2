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

// Supervisor is to an installed box what boot loader and init are to a card. It is another
// process than the box, since what is on trial may not even start. All fields are needed.
type Supervisor struct {
	Releases      ReleaseDir    // as the installed program sees it
	InstalledPath string        // that program: it runs while the folder has none that is newer
	TrialTimeout  time.Duration // for a program on trial to confirm itself
	Log           *slog.Logger
	// RunProcess runs a program as the box until it ends, which it is made to when ctx does.
	RunProcess func(ctx context.Context, path string) error
}

// ErrWrongOwner says that a state directory is somebody else's, whose programs are not run.
var ErrWrongOwner = errors.New("the state directory belongs to another user")

// CheckOwner refuses a state directory that belongs to another user: root must not run what
// the user of the box may have written.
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

// Run runs the box, through updates and failed trials, until ctx ends, or until a release that
// is known to work ends without a next one. It returns how that ended.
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

// selectRelease returns the newest program that may start, and takes a try of one on trial. Whatever
// is wrong with the folder, there is the installed program.
func (s Supervisor) selectRelease() (releaseFile, string) {
	all, err := s.Releases.listReleases()
	if err != nil {
		s.Log.Error("releases are not known", "err", err)
	}
	for _, e := range all {
		if e.releaseNumber <= s.Releases.RunningRelease || e.onTrial && e.startsLeft == 0 {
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
	return releaseFile{releaseNumber: s.Releases.RunningRelease}, s.InstalledPath
}

// prepareStart sees that a program is whole, and counts its start.
func (s Supervisor) prepareStart(e releaseFile) (releaseFile, error) {
	path := s.Releases.filePath(e.fileName())
	if _, err := ReadStamp(path); err != nil || !e.onTrial {
		return e, err
	}
	e.startsLeft--
	return e, atomicfile.Rename(path, s.Releases.filePath(e.fileName()))
}

// errTrialTimeout ends a program that did not confirm itself in time.
var errTrialTimeout = errors.New("not healthy in time")

// runRelease runs one program. One on trial that is late gets no further try.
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
		s.removeRelease(e) // one that confirmed itself at the last moment has another name by now
		return errTrialTimeout
	}
	return err
}

// isUnconfirmed reports whether a program that was started on trial still is.
func (s Supervisor) isUnconfirmed(e releaseFile) bool {
	_, err := os.Stat(s.Releases.filePath(releaseFile{releaseNumber: e.releaseNumber}.fileName()))
	return e.onTrial && err != nil
}

// hasPendingUpdate reports whether a later release waits for its trial.
func (s Supervisor) hasPendingUpdate(e releaseFile) bool {
	all, _ := s.Releases.listReleases() // choose tells of it
	return len(all) > 0 && all[0].releaseNumber > e.releaseNumber && all[0].onTrial
}

func (s Supervisor) removeRelease(e releaseFile) {
	if err := atomicfile.Remove(s.Releases.filePath(e.fileName())); err != nil {
		s.Log.Warn("release is not removed", "number", e.releaseNumber, "err", err)
	}
}
