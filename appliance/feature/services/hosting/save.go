package hosting

import (
	"context"
	"errors"
	"sync"
	"time"

	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/snapshot"
	"redhen/appliance/feature/services/supervisor"
	"redhen/provision/sleep"
)

const (
	housekeepingInterval = 5 * time.Minute
	pruneInterval        = 6 * time.Hour
	// minFreeBytes is the free space below which a program's disk counts as full.
	minFreeBytes = 1 << 20
)

// isHistoryTaken reports whether a snapshot has failed because another run continues the history.
func isHistoryTaken(err error) bool {
	return errors.Is(err, snapshot.ErrConflict) || errors.Is(err, objects.ErrFenced)
}

// saveUntilExit runs the program, saves snapshots meanwhile, and returns why it has ended. It kills a
// program whose data can never be saved.
func (e *execution) saveUntilExit(stop, held context.Context, g supervisor.Grant) error {
	kill, killNow := context.WithCancelCause(held)
	defer killNow(nil)
	running, markEnded := context.WithCancel(held)
	var background sync.WaitGroup
	background.Go(func() { killNow(e.keepSaving(running, held)) })
	background.Go(func() { e.keepHouse(running) })
	background.Go(func() { e.watchOutside(running) })
	err := e.superviseProgram(stop, kill, g)
	markEnded()
	background.Wait()
	if cause := context.Cause(kill); isHistoryTaken(cause) {
		return cause
	}
	return err
}

// keepSaving saves snapshots until running is done. An upload in progress continues until saving is
// done. It returns an error if another run has continued the history.
func (e *execution) keepSaving(running, saving context.Context) error {
	pauser := &snapshot.Pauser{Freeze: func(context.Context) error { return e.program.Freeze() }, Thaw: e.program.Thaw}
	delay := snapshot.NextInterval(snapshot.Result{})
	for sleep.For(running, delay) == nil {
		start := time.Now()
		result, err := e.save(saving, pauser)
		if isHistoryTaken(err) {
			return err
		}
		delay = max(time.Second, snapshot.NextInterval(result)-time.Since(start))
	}
	return nil
}

// saveLast saves the changes of a program that has ended. A box that no longer hosts the service has
// no later chance, so it keeps the lease and tries again until it shuts down or hosts it again.
func (e *execution) saveLast(ctx context.Context) {
	for ; ; wait(ctx, snapshot.NextInterval(snapshot.Result{}), e.shutdown.Done()) {
		_, err := e.save(ctx, nil)
		if err == nil || isHistoryTaken(err) || !e.isUnwanted.Load() || ctx.Err() != nil || e.shutdown.Err() != nil {
			return
		}
		e.update(func() { e.status.setProblem(StateBlocked, err, ProblemNotSaved) })
	}
}

// saveStopped saves the changes that an earlier worker has left of a stopped program, and then stops
// the worker. restoreErr is the result of [execution.restore]. If saveStopped returns an error, the
// supervisor keeps the lease and starts the task again.
func (e *execution) saveStopped(stop, kill context.Context, restoreErr error) error {
	saving, cancel := e.limitByShutdown(kill)
	defer cancel()
	err := restoreErr
	if err == nil {
		err = e.saveUntilStored(stop, saving)
	}
	if e.copy.replica == nil || e.copy.replica.IsDirty() {
		return err
	}
	e.update(func() { e.isUnsaved = false }) // the changes may have been set aside instead
	e.stop()
	return nil
}

// saveUntilStored saves a program that does not run, and tries again until stop is done or another run
// has continued the history.
func (e *execution) saveUntilStored(stop, saving context.Context) error {
	for {
		_, err := e.save(saving, nil)
		if err == nil || isHistoryTaken(err) || saving.Err() != nil {
			return err
		}
		if sleep.For(stop, snapshot.NextInterval(snapshot.Result{})) != nil {
			e.saveLast(saving)
			return nil
		}
	}
}

// limitByShutdown returns a context for saving that ends early enough for the box to shut down.
func (w *worker) limitByShutdown(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stopWatching := context.AfterFunc(w.shutdown, func() { time.AfterFunc(StopTimeout+shutdownSaveTimeout, cancel) })
	return ctx, func() {
		stopWatching()
		cancel()
	}
}

// save stores one snapshot and updates the status. pauser is nil if the program has ended.
func (e *execution) save(ctx context.Context, pauser *snapshot.Pauser) (snapshot.Result, error) {
	start := time.Now()
	result, err := e.copy.replica.Save(ctx, e.fenced, pauser, e.copy.label(e.target))
	if err != nil {
		e.cfg.runFile(e.id).touch()
	}
	usage, usageErr := e.copy.data.Usage()
	e.update(func() {
		if err != nil && !e.isUnsaved {
			e.log.Warn("cannot save the data of the service", "err", err)
			e.output.note("cannot save the data: %v", err)
		}
		e.status.UsedBytes, e.status.IsDiskFull = usage.UsedBytes, usageErr == nil && usage.FreeBytes < minFreeBytes
		if e.isUnsaved = err != nil; e.isUnsaved {
			e.status.SaveProblem = problemOf(err, ProblemNotSaved)
		} else {
			e.savedAt, e.status.SaveProblem = start, ""
		}
	})
	return result, err
}

// keepHouse does the work that the box with the lease does besides saving, until ctx is done.
func (e *execution) keepHouse(ctx context.Context) {
	var lastPrune time.Time
	for delay := time.Minute; sleep.For(ctx, delay) == nil; delay = housekeepingInterval {
		err := e.copy.replica.WriteBase(ctx, e.fenced)
		if time.Since(lastPrune) > pruneInterval {
			lastPrune, err = time.Now(), errors.Join(err, snapshot.Prune(ctx, e.fenced, time.Now()))
		}
		if err != nil && ctx.Err() == nil {
			e.log.Debug("cannot shorten the history of the service", "err", err)
		}
	}
}
