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
// Serve ends with update.ErrRestart; with what whoever started it has to mend: a port, an address, statedir.ErrInUse;
// and with whatever ends a release on trial, so that the one before comes back. A box that is too old
// ends with ErrTooOld: when ctx does, and at once where it has no pages.
func Serve(ctx context.Context, cfg Config, started func(api.Box) error) error {
	if err := cfg.validate(); err != nil {
		return err
	}
	s := &service{cfg: cfg, started: started, relieve: func() {}}
	defer func() { s.relieve() }()
	if why, twice := crashNoteIn(cfg.Dir).read(); twice && !s.onTrial() {
		s.pause = longestPause * cfg.TryAgain // time enough to be read, and for heedCard
		if err := s.halt(ctx, degraded.Reason{Code: degraded.Stopped, Detail: why}); err != nil {
			return err
		}
	}
	for ctx.Err() == nil {
		code, err := s.try(ctx)
		switch {
		case errors.Is(err, raftnode.ErrAnew), code == degraded.Stopped && errors.Is(err, ErrTooOld):
			continue
		case err == nil || ctx.Err() != nil || s.endsWith(err):
			return err
		}
		if err := s.halt(ctx, reasonOf(err, code)); err != nil {
			return err
		}
		if ctx.Err() != nil && errors.Is(err, ErrTooOld) {
			return err
		}
	}
	return nil
}

// service is a box through its starts.
type service struct {
	cfg     Config
	started func(api.Box) error
	standIn *Appliance    // nil while there is none
	relieve func()        // ends it
	pause   time.Duration // before the last try
}

// callersError is one that no further try mends: whoever started the box has to.
type callersError struct{ error }

func (e callersError) Unwrap() error { return e.error }

const (
	// ranWell is how long a box must have run for its end not to count as one of a row.
	ranWell = 10 * time.Minute
	// young is the same for a crash: a box that runs longer is of more use than its stand-in.
	young = time.Minute
	// longestPause is so many times the first.
	longestPause = 6
)

// try opens the box and runs it; the code tells which of them ended.
func (s *service) try(ctx context.Context) (degraded.Code, error) {
	note := crashNoteIn(s.cfg.Dir)
	if !s.onTrial() { // else the release before would be blamed
		note.begin()
	}
	a, err := open(s.cfg, s.relieve)
	if err != nil {
		note.end()
		return degraded.NoStart, err
	}
	defer time.AfterFunc(young, note.end).Stop()
	if err := s.tell(a); err != nil {
		a.close()
		return degraded.NoStart, err
	}
	begun := time.Now()
	err = a.Run(ctx)
	note.end() // not deferred: a panic would do it, too
	if time.Since(begun) > ranWell {
		s.pause = 0
	}
	return degraded.Stopped, err
}

// tell tells of a start. The pages stay where they were told to be, also where any port would do.
func (s *service) tell(a *Appliance) error {
	if _, port, _ := net.SplitHostPort(s.cfg.HTTP); port == "0" {
		s.cfg.HTTP = a.Addr()
	}
	if err := s.started(a.About()); err != nil {
		return callersError{err}
	}
	return nil
}

func (s *service) endsWith(err error) bool {
	_, callers := errors.AsType[callersError](err)
	if callers || errors.Is(err, statedir.ErrInUse) || errors.Is(err, ErrPublicDoor) || errors.Is(err, update.ErrRestart) {
		return true
	}
	return s.onTrial() || s.cfg.Update == nil && errors.Is(err, ErrTooOld) && s.cfg.HTTP == ""
}

func (s *service) onTrial() bool {
	if s.cfg.Update == nil {
		return false
	}
	trial, err := s.cfg.Update.System.OnTrial()
	return trial && err == nil // else it is not confirmed either, and goes when its time is up
}

func reasonOf(err error, code degraded.Code) degraded.Reason {
	switch {
	case errors.Is(err, ErrTooOld):
		code = degraded.TooOld
	case errors.Is(err, keyfile.ErrLost):
		code = degraded.KeyAndRecords
	}
	return degraded.By(err, code)
}

// halt has the stand-in say why, and returns when it is time for the next try. The stand-in stays during that.
func (s *service) halt(ctx context.Context, why degraded.Reason) error {
	unlock, err := statedir.Acquire(s.cfg.Dir)
	if errors.Is(err, statedir.ErrInUse) {
		return err
	}
	if err == nil {
		defer unlock()
	}
	locked := err == nil // only then is the socket ours to take
	var socket net.Listener
	if locked && (s.standIn == nil || s.standIn.socket == nil) {
		if socket, err = s.cfg.Socket(s.cfg.Dir); err == nil {
			s.relieve() // for one that takes commands
		}
	}
	if err != nil && why.AnewHelps() { // it would mend neither, nor would the command arrive
		why = degraded.By(err, degraded.NoFolder)
	}
	if s.standIn == nil || s.standIn.Stuck() != why {
		s.cfg.Logger.Error("box is stuck, and tries again", "err", why.Detail)
	}
	if s.standIn == nil {
		if err := s.standBy(ctx, why, locked, socket); err != nil {
			return err
		}
	}
	s.standIn.halted.Store(&why)
	s.pause = min(cmp.Or(2*s.pause, s.cfg.TryAgain), longestPause*s.cfg.TryAgain)
	select {
	case <-ctx.Done():
	case <-s.standIn.anew:
	case <-time.After(s.pause):
	}
	return nil
}

// standBy starts a stand-in: a box that has nothing but its doors, its radio and its panel. Without
// a socket commands read its notice.
func (s *service) standBy(ctx context.Context, why degraded.Reason, locked bool, socket net.Listener) error {
	a, p := newAppliance(s.cfg), readPlate(s.cfg.Dir)
	a.halted.Store(&why)
	a.plate.Store(&p)
	a.socket = socket
	ctx, end := context.WithCancel(ctx)
	var group errgroup.Group // no part ends the others
	s.standIn, s.relieve = a, sync.OnceFunc(func() {
		end()
		if err := group.Wait(); err != nil {
			a.log.Warn("stand-in", "err", err)
		}
		a.close()
		s.standIn = nil
	})
	if notice, err := api.ListenNotice(a.cfg.Dir); err == nil {
		group.Go(func() error { api.ServeNotice(ctx, notice, a.Stuck); return nil })
	} else if !locked && errors.Is(err, syscall.EADDRINUSE) {
		return statedir.ErrInUse
	}
	if err := a.listen(); err != nil {
		return err
	}
	a.openCard()
	if a.http != nil {
		group.Go(func() error { return a.serveDoor(ctx, a.http, a.air.atDoor(a.publicGate(nil), a.claimed)) })
	}
	if socket != nil {
		group.Go(func() error { return a.serveDoor(ctx, socket, a.localGate(nil)) })
	}
	a.beFound(ctx, &group)
	return s.tell(a)
}

// listen opens the port of the pages, where there are any.
func (a *Appliance) listen() (err error) {
	if a.cfg.HTTP == "" {
		return nil
	}
	if a.http, err = a.cfg.Door("tcp", a.cfg.HTTP); err != nil {
		return callersError{fmt.Errorf("open the pages: %w", err)}
	}
	return nil
}
