package hosting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"redhen/appliance/feature/services/objects"
	"redhen/appliance/feature/services/supervisor"
	"redhen/board/container"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// StopTimeout is how long a program may take to exit before it is killed. Together with
	// shutdownSaveTimeout, it fits the minute that a box has to shut down.
	StopTimeout         = 20 * time.Second
	shutdownSaveTimeout = 25 * time.Second
	barrierTimeout      = 5 * time.Second
)

// execution is one start of the program.
type execution struct {
	*worker
	target   target
	fenced   objects.Store // accepts writes only while this run holds the lease
	runVars  map[string]string
	settings launchSettings
	network  Network
	program  *pod

	hasFailedToFill bool // the program did not start, because a new data folder could not be filled
}

// execute implements [supervisor.Supervisor.Execute].
func (w *worker) execute(stop, kill context.Context, g supervisor.Grant) error {
	w.isStarting.Store(true)
	defer w.isStarting.Store(false)
	w.copyLock <- struct{}{}
	defer func() { <-w.copyLock }()
	e := &execution{worker: w, target: *w.target.Load(), fenced: w.copy.store.Fenced(w.runner.ETag(g.RunID))}
	// mutant: save snapshots without the lease
	err := e.execute(stop, kill, g)
	if !errors.Is(err, supervisor.ErrRestart) {
		w.lastFailureIsFolder.Store(e.hasFailedToFill)
	}
	return err
}

// execute restores the working copy, runs the program until it ends, and saves its last changes.
func (e *execution) execute(stop, kill context.Context, g supervisor.Grant) error {
	w := e.worker
	if err := e.restore(stop); err != nil {
		return err
	}
	saving, cancel := w.limitByShutdown(kill)
	defer cancel()
	err := e.run(stop, saving, g)
	w.isStarting.Store(false)
	isRequested := errors.Is(err, supervisor.ErrRestart) || stop.Err() != nil || kill.Err() != nil
	if cause := context.Cause(stop); errors.Is(cause, supervisor.ErrHung) {
		err, isRequested, saving = cause, false, w.shutdown // kill may be done, but the run still holds the lease
	}
	status := BoxStatus{State: StateReady}
	if isRequested {
		w.output.note("the program was stopped")
	} else {
		err = cmp.Or(err, errors.New("exit status 0"))
		status.setProblem(StateFailed, err, ProblemExited)
		w.output.note("the program has ended: %v", err)
	}
	w.update(func() { w.program, w.status = nil, status })
	e.saveLast(saving)
	e.finishFolders(saving, !isRequested)
	return err
}

// restore brings the working copy to the state from which the program must continue.
func (e *execution) restore(ctx context.Context) error {
	// With an outdated record, an old image would run on newer data, and a request to go back that was
	// done long ago would look pending. Only going back needs the circle to have a majority.
	barrierCtx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	barrierErr := e.cfg.CircleBarrier(barrierCtx)
	if s, err := e.cfg.Registry.ByName(e.target.Service.Name); err == nil && !e.target.isSameAs(target{Service: s, Limits: e.target.Limits}) {
		wait(ctx, barrierTimeout, e.circleChanged)
		return supervisor.ErrRestart
	}
	// A run that has just taken the lease has written it, and so sees all earlier snapshots.
	if err := e.prepareWithFolders(ctx); err != nil {
		return err
	}
	source, isGoingBack, err := e.copy.source(ctx, e.target)
	isUnsaved := !isGoingBack && e.copy.replica.IsDirty() // after a power cut, or without the other houses
	e.update(func() {
		if e.isUnsaved = isUnsaved; !isUnsaved || source.Time.IsZero() {
			e.savedAt = time.Now()
		} else if source.Time.After(e.savedAt) {
			e.savedAt = source.Time
		}
	})
	if err == nil && isGoingBack {
		if err = barrierErr; err == nil {
			e.output.note("going back to snapshot %d", source.Seq)
			err = e.copy.replica.GoBack(ctx, e.fenced, source.Seq, e.copy.label(e.target))
		}
	}
	if err == nil && e.copy.dataSize != e.target.dataDiskSize() { // unsaved changes have delayed the resizing
		if _, saveErr := e.save(ctx, nil); saveErr == nil {
			err = e.prepare(ctx, e.target)
		}
	}
	if err == nil {
		err = e.copy.replica.MarkDirty()
	}
	if err != nil && ctx.Err() == nil {
		e.update(func() { e.status.setProblem(StateFailed, err, ProblemRestore) })
	}
	return err
}

// run starts the program, saves its data until it has ended, and returns why it has ended.
func (e *execution) run(stop, kill context.Context, g supervisor.Grant) error {
	network, err := e.cfg.Machine.Runtime.Connect(e.copy.data, withContainers(e.networkConfig(), e.target.Service))
	if err != nil {
		return err
	}
	var servers sync.WaitGroup
	serving, stopServing := context.WithCancel(kill)
	defer servers.Wait()
	defer network.Close()
	defer stopServing()
	e.network, e.runVars = network, runVariables(network.Gateway(), g)
	if e.settings, err = e.launchSettings(e.target, e.runVars); err != nil {
		return err
	}
	if err := cmp.Or(e.serve(serving, &servers), stop.Err()); err != nil {
		return err
	}
	if e.program, err = e.newPod(stop); err != nil {
		return err
	}
	return e.saveUntilExit(stop, kill, g)
}

// serve opens the only ports of the box that the program can reach.
func (e *execution) serve(ctx context.Context, servers *sync.WaitGroup) error {
	handlers := map[int]func(context.Context, net.Listener) error{s3Port: e.runner.ServeS3}
	for _, port := range e.settings.httpsPorts() {
		handlers[port] = e.cfg.ServeHTTPS
	}
	for port, serve := range handlers {
		l, err := e.network.Listen(port)
		if err != nil {
			return fmt.Errorf("%w: %w", ProblemIsolation, err)
		}
		servers.Go(func() { _ = serve(ctx, l) }) // fails only when the network is closed
	}
	return nil
}

// newPod returns the containers of the program, none of which has started.
func (e *execution) newPod(ctx context.Context) (*pod, error) {
	var members []*member
	for _, c := range e.settings.program.StartOrder() {
		members = append(members, &member{
			Container:  c,
			spec:       e.copy.containerSpec(e.target, e.settings, c.Name),
			stopSignal: container.ParseStopSignal(cmp.Or(c.StopSignal, e.copy.images.platform(c.Image).StopSignal)),
		})
	}
	run := func(spec container.Spec) (Container, error) {
		return e.cfg.Machine.Runtime.Start(e.copy.data, e.network, spec)
	}
	p := newPod(members, run, e.output, e.needsInit)
	p.failures = &e.failures
	keepsFiles := e.recordStart()
	for _, m := range members {
		m.spec.KeepsChanges = keepsFiles[m.Name]
	}
	for _, m := range members {
		if !slices.Contains(p.dependenciesOn(m), circlestate.Dependency{Container: m.Name, Condition: circlestate.ConditionHealthy}) {
			continue
		}
		var err error
		if m.healthCheck, err = e.copy.healthCheckOf(ctx, m.Container); err != nil {
			return nil, fmt.Errorf("%w: %w", ProblemRestore, err)
		}
		if len(m.healthCheck.Test) == 0 {
			e.output.note("container %s has no health check, so the others wait only for its start", m.Name)
		}
	}
	return p, nil
}

// admitVisitors makes the started program known to the worker and to the supervisor.
func (e *execution) admitVisitors(g supervisor.Grant) {
	p := e.target.Service.Program
	e.update(func() {
		e.worker.program, e.status = e.program, BoxStatus{State: StateStarting}
		e.otherPorts = func() []int { return otherPorts(e.network.Listeners(), p.Port) }
	})
	dial := func(ctx context.Context) (net.Conn, error) { return e.network.Dial(ctx, p.Port) }
	g.Started(supervisor.Program{Dial: dial, SkipsHealthCheck: p.SkipsHealthCheck})
}

// superviseProgram starts the program, and returns when it has ended. It ends the program when asked
// to, and when its settings have changed.
func (e *execution) superviseProgram(stop, kill context.Context, g supervisor.Grant) error {
	wanted, end := context.WithCancelCause(stop)
	defer end(nil)
	stopWatching := func() {}
	err := e.program.supervise(wanted, kill, func() {
		e.admitVisitors(g)
		var outdated <-chan struct{}
		outdated, stopWatching = e.watchSettings(stop)
		go func() {
			select {
			case <-outdated:
				end(supervisor.ErrRestart)
			case <-wanted.Done():
			}
		}()
	})
	stopWatching()
	if err == nil && errors.Is(context.Cause(wanted), supervisor.ErrRestart) {
		return supervisor.ErrRestart
	}
	return err
}
