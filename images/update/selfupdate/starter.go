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

// Starter is to an installed box what boot loader and init are to a card. It is another
// process than the box, since what is on trial may not even start. All fields are needed.
type Starter struct {
	Folder    Folder        // as the installed program sees it
	Installed string        // that program: it runs while the folder has none that is newer
	Patience  time.Duration // for a program on trial to confirm itself
	Log       *slog.Logger
	// Start runs a program as the box until it ends, which it is made to when ctx does.
	Start func(ctx context.Context, path string) error
}

// ErrOwner says that a state directory is somebody else's, whose programs are not run.
var ErrOwner = errors.New("the state directory belongs to another user")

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
		return ErrOwner
	}
	return nil
}

// Run runs the box, through updates and failed trials, until ctx ends, or until a release that
// is known to work ends without a next one. It returns how that ended.
func (s Starter) Run(ctx context.Context) error {
	for {
		e, path := s.choose()
		err := s.run(ctx, e, path)
		if ctx.Err() != nil {
			return err
		}
		if s.unconfirmed(e) {
			s.Log.Warn("release on trial ended", "number", e.number, "err", err)
		} else if err != nil || !s.hasNewer(e) {
			return err
		}
	}
}

// choose returns the newest program that may start, and takes a try of one on trial. Whatever
// is wrong with the folder, there is the installed program.
func (s Starter) choose() (entry, string) {
	all, err := s.Folder.entries()
	if err != nil {
		s.Log.Error("releases are not known", "err", err)
	}
	for _, e := range all {
		if e.number <= s.Folder.Running || e.trial && e.left == 0 {
			s.remove(e)
			continue
		}
		taken, err := s.take(e)
		if err == nil {
			s.Log.Info("release starts", "number", e.number, "trial", e.trial)
			return taken, s.Folder.path(taken.name())
		}
		s.Log.Error("release is passed over", "number", e.number, "err", err)
	}
	return entry{number: s.Folder.Running}, s.Installed
}

// take sees that a program is whole, and counts its start.
func (s Starter) take(e entry) (entry, error) {
	path := s.Folder.path(e.name())
	if _, err := ReadStamp(path); err != nil || !e.trial {
		return e, err
	}
	e.left--
	return e, atomicfile.Rename(path, s.Folder.path(e.name()))
}

// errLate ends a program that did not confirm itself in time.
var errLate = errors.New("not healthy in time")

// run runs one program. One on trial that is late gets no further try.
func (s Starter) run(ctx context.Context, e entry, path string) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	defer time.AfterFunc(s.Patience, func() {
		if s.unconfirmed(e) {
			end(errLate)
		}
	}).Stop()
	err := s.Start(ctx, path)
	if context.Cause(ctx) == errLate {
		s.remove(e) // one that confirmed itself at the last moment has another name by now
		return errLate
	}
	return err
}

// unconfirmed reports whether a program that was started on trial still is.
func (s Starter) unconfirmed(e entry) bool {
	_, err := os.Stat(s.Folder.path(entry{number: e.number}.name()))
	return e.trial && err != nil
}

// hasNewer reports whether a later release waits for its trial.
func (s Starter) hasNewer(e entry) bool {
	all, _ := s.Folder.entries() // choose tells of it
	return len(all) > 0 && all[0].number > e.number && all[0].trial
}

func (s Starter) remove(e entry) {
	if err := atomicfile.Remove(s.Folder.path(e.name())); err != nil {
		s.Log.Warn("release is not removed", "number", e.number, "err", err)
	}
}
