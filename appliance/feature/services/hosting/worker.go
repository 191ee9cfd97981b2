package hosting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"redhen/appliance/feature/services/lease"
	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/supervisor"
	"redhen/appliance/feature/services/tunnel"
	"redhen/board/container"
	"redhen/provision/ident"
	"redhen/provision/sleep"
)

const (
	// A standby applies new snapshots in batches, which spares its card the pages that change often.
	catchUpInterval = 30 * time.Second
	// After a failure to prepare, the wait doubles up to maxPrepareDelay. An attempt that runs out of
	// room may have written gigabytes, so then it doubles up to maxFullDelay.
	minPrepareDelay, maxPrepareDelay, maxFullDelay = 2 * time.Second, 5 * time.Minute, 2 * time.Hour
)

var errUnsaved = errors.New("keeping the lease, because the last changes are not saved")

// worker hosts one service at this box.
type worker struct {
	cfg      *Config
	id       ident.ShardID
	shutdown context.Context // done when the box stops
	ctx      context.Context // also done when the box no longer hosts the service
	stop     context.CancelFunc
	lockout  uint64 // Config.LastLockout when the worker started
	started  time.Time
	output   *logBuffer
	log      *slog.Logger
	task     *task                             // nil unless the worker does that instead of running the program
	statuses func(context.Context) []BoxStatus // of the service at all boxes

	target        atomic.Pointer[target]
	isUnwanted    atomic.Bool   // the box should not run the service at the moment
	isStarting    atomic.Bool   // the box holds the lease, and the program has not ended yet
	prepareAgain  chan struct{} // wakes standBy
	circleChanged chan struct{} // makes the running program's settings be compared
	runner        Runner
	runs          *runs
	// lastFailureIsFolder says that the last start to fail could not fill a new data folder. It stays set
	// during the next start, because the reply to the report of that failure can still arrive then.
	lastFailureIsFolder atomic.Bool
	failures            failureLog // since the last change of the settings

	copyLock  chan struct{} // filled by standBy while it prepares, and by execute
	copy      workingCopy
	needsInit map[string]bool // see pod; guarded by copyLock

	mu         sync.Mutex
	status     BoxStatus
	isPrepared bool         // the last attempt to prepare succeeded
	isUnsaved  bool         // the last snapshot failed
	savedAt    time.Time    // when the last successful snapshot began
	program    *pod         // nil unless it runs
	otherPorts func() []int // returns BoxStatus.OtherPorts while program is set
	diskErr    error        // why the run file cannot be written
	// hasReportedUnprepared is set until the lease's agent knows that the box is prepared. A move
	// would not find the box before that.
	hasReportedUnprepared bool
}

func newWorker(shutdown context.Context, cfg *Config, t target, output *logBuffer) *worker {
	w := &worker{
		cfg: cfg, id: t.Service.ID, shutdown: shutdown, lockout: cfg.LastLockout(), output: output, log: cfg.Logger.With("service", t.Service.Name),
		prepareAgain: make(chan struct{}, 1), circleChanged: make(chan struct{}, 1), copyLock: make(chan struct{}, 1),
		status: BoxStatus{State: StatePreparing}, needsInit: map[string]bool{},
	}
	w.started = time.Now()
	w.copy = workingCopy{cfg: cfg, id: w.id, store: cfg.Store(w.id), images: newImageCache(cfg, w.id)}
	w.runs = &runs{runFile: cfg.runFile(w.id)}
	w.ctx, w.stop = context.WithCancel(shutdown)
	w.target.Store(&t)
	return w
}

func (w *worker) setTarget(t target) {
	if old := w.target.Swap(&t); !old.isSameAs(t) {
		w.failures.clear()
		sleep.Wake(w.prepareAgain)
	}
	sleep.Wake(w.circleChanged)
}

// run hosts the service until the worker is stopped.
func (w *worker) run() {
	s := &supervisor.Supervisor{Call: w.call, Execute: w.execute, Runs: w.runs, Logger: w.log}
	if w.task != nil {
		s.Execute = w.executeTask
		_ = sleep.For(w.ctx, w.task.delay) // the loops below check w.ctx
	}
	s.Uptime = func() time.Duration { return time.Since(w.started) } // a box is never suspended
	w.runner = w.cfg.Attach(Attachment{
		Service: func() service.Service { return w.target.Load().Service }, Dial: s.DialProgram,
		IsUnsaved: w.isSaveOverdue,
	})
	defer w.runner.Close()
	var standby sync.WaitGroup
	standby.Go(w.standBy)
	for w.ctx.Err() == nil {
		if err := s.Run(w.ctx); err != nil { // the box's disk is full or failing
			w.log.Error("cannot host the service", "err", err)
			w.waitForDisk(err)
		}
	}
	standby.Wait()
	w.recordUnsavedChanges()
	w.runs.touch()
	if err := errors.Join(w.copy.closeData(), w.copy.images.close()); err != nil {
		w.log.Warn("cannot unmount the disks of the service", "err", err)
	}
}

// recordUnsavedChanges makes the run file agree with the working copy. The caller holds copyLock, or
// is the only user of the working copy.
func (w *worker) recordUnsavedChanges() {
	if w.copy.replica == nil {
		return // the disk is not open, so its state is unknown
	}
	if err := w.runs.setUnsaved(w.copy.replica.IsDirty()); err != nil {
		w.log.Warn("cannot record whether the service has unsaved changes", "err", err)
	}
}

// waitForDisk returns once the box can write its run file again, or the worker is stopped. Until
// then the box is blocked, and does not compete for a lease that it could not use.
func (w *worker) waitForDisk(err error) {
	for err != nil {
		w.update(func() { w.diskErr = err })
		if sleep.For(w.ctx, catchUpInterval) != nil {
			return
		}
		err = w.runs.checkWritable()
	}
	w.update(func() { w.diskErr = nil })
}

// wait returns after d, or earlier if ctx is done or wake receives.
func wait(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	sleep.UntilWoken(ctx, wake, d)
}

// standBy keeps the working copy up to date whenever the program does not run here.
func (w *worker) standBy() {
	for failureDelay := minPrepareDelay; w.ctx.Err() == nil; {
		w.copyLock <- struct{}{}
		err := w.prepare(objects.WithoutBackupReads(w.ctx), *w.target.Load())
		w.recordUnsavedChanges()
		<-w.copyLock
		delay := min(failureDelay, maxPrepareDelay)
		if p := problemOf(err, ""); err == nil || p == ProblemInBackup {
			delay, failureDelay = catchUpInterval, minPrepareDelay
		} else if errors.Is(err, errAwaitsFiles) {
			delay = minPrepareDelay
		} else if failureDelay = min(2*failureDelay, maxFullDelay); p == ProblemVolumeFull || p == ProblemQuota {
			delay = failureDelay
		}
		wait(w.ctx, delay, w.prepareAgain)
	}
}

// prepare updates the working copy and the status. The caller holds copyLock.
func (w *worker) prepare(ctx context.Context, t target) error {
	if !w.copy.images.has(t.Service.Program.Images()...) {
		w.update(func() { w.status, w.isPrepared = BoxStatus{State: StatePreparing}, false })
	}
	err := w.copy.prepare(ctx, t)
	if err == nil || errors.Is(err, syscall.ENOSPC) && w.copy.data != nil { // old files may be in the way
		err = cmp.Or(w.checkFolders(ctx, t), err)
	}
	if err == nil {
		_, err = w.launchSettings(t, nil)
	}
	w.update(func() {
		switch {
		case ctx.Err() != nil:
		case problemOf(err, "") == ProblemInBackup:
			w.isPrepared = false
			w.status.setProblem(StatePreparing, err, ProblemInBackup)
		case errors.Is(err, errAwaitsFiles):
			w.status, w.isPrepared = BoxStatus{State: StatePreparing}, false
		case err != nil:
			if w.isPrepared = false; w.status.State != StateBlocked {
				w.log.Warn("cannot prepare to run the service", "err", err)
			}
			w.status.setProblem(StateBlocked, err, ProblemRestore)
		case !w.isPrepared || w.status.State != StateFailed:
			w.status, w.isPrepared = BoxStatus{State: StateReady}, true
		}
	})
	return err
}

// call passes a request of the supervisor to the lease. A box competes for the lease only when it
// is prepared, and does not give the lease away while it has changes that only it knows.
func (w *worker) call(req lease.Request) (tunnel.Reply, error) {
	w.mu.Lock()
	isPrepared, isUnsaved := w.isPrepared, w.isUnsaved
	isUnprepared := req.Op == lease.OpAcquire && !isPrepared
	w.hasReportedUnprepared = w.hasReportedUnprepared || isUnprepared
	defer w.update(func() { w.hasReportedUnprepared = isUnprepared })
	if w.program != nil && req.IsListening {
		w.status.State = StateRunning
	} else if w.program != nil {
		w.status.State = StateStarting
	}
	w.mu.Unlock()
	// mutant: give the lease away although changes are unsaved
	switch {
	case isUnprepared:
		req.Op, req.Failure = lease.OpReportFailure, "not prepared"
	case req.Op == lease.OpRelease && isUnsaved:
		return tunnel.Reply{}, errUnsaved
	}
	reply, err := w.runner.Call(context.WithoutCancel(w.ctx), req)
	if isUnsaved { // neither a move nor a failing program is worth the changes
		reply.Lease.ShouldHandOver, reply.Lease.HasNoStandby = false, true
	}
	if w.lastFailureIsFolder.Load() { // only this box has the files, also if a manager removes the folder again
		reply.Lease.HasNoStandby = true
	}
	if err == nil && !reply.Lease.IsHeld {
		w.update(func() {
			if w.isUnsaved = false; req.Op == lease.OpAcquire && w.status.State == StateFailed { // it may try again
				w.status = BoxStatus{State: StateReady}
			}
		})
	}
	return reply, err
}

func (w *worker) update(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

func (w *worker) currentStatus() BoxStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	status := w.status
	if w.diskErr != nil {
		status.setProblem(StateBlocked, fmt.Errorf("%w: %w", container.ErrBoxDiskFull, w.diskErr), "")
	}
	if status.State == StateReady && w.isStarting.Load() {
		status.State = StateStarting
	}
	if w.program != nil {
		status.Containers = w.program.statuses()
	}
	status.FailingContainers = w.failingContainers()
	if w.program != nil && status.State == StateStarting {
		status.OtherPorts = w.otherPorts()
	}
	if w.program != nil || w.isUnsaved {
		status.SavedAgo = time.Since(w.savedAt)
	}
	if status.State == StateReady && w.hasReportedUnprepared {
		status.State = StatePreparing
	}
	return status
}
