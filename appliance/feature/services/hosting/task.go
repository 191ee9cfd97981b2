package hosting

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"redhen/appliance/feature/services/supervisor"
	"redhen/provision/ident"
	"redhen/provision/sleep"
)

// ErrNotSaved means that a command has changed the data at one box, which cannot save it at the moment.
var ErrNotSaved = errors.New("the changes of the command are not saved")

// saveAgainDelay is the pause between two tasks that save the same stopped program.
const saveAgainDelay = 30 * time.Second

// task is what a worker does once with the lease and the working copy, instead of running the program.
// The worker first carries out pending changes of the settings, and afterwards saves the data.
type task struct {
	// command is nil for a task that only fills the new data folders of a stopped program, or saves it.
	command  func(ctx context.Context, e *execution, g supervisor.Grant) error
	settings []byte // for which a task without a command was created
	// savesChanges marks the task that saves what an earlier worker has left unsaved. Unlike the other
	// tasks, it tries until it succeeds.
	savesChanges bool
	delay        time.Duration // how long the worker waits before it begins

	started, done chan struct{}
	err           error // set before done is closed
	isDone        bool  // guarded by Host.mu
}

func newTask() *task {
	return &task{started: make(chan struct{}), done: make(chan struct{}), err: ErrBusy}
}

// newSavingTask returns a task with savesChanges. previous is the service's last task, and may be nil.
func newSavingTask(previous *task) *task {
	t := newTask()
	t.savesChanges = true
	if previous.isSaving() { // it has left the run file, for example because it could not release the lease
		t.delay = saveAgainDelay
	}
	return t
}

// plan reports whether this box should have a worker for a target, and returns the worker's task, which
// is nil for running the program. It must be called with h.mu held.
func (h *Host) plan(t target) (isWanted bool, _ *task) {
	id := t.Service.ID
	current := h.tasks[id]
	switch {
	case t.problem != "":
		return false, nil
	case current != nil && current.command != nil:
		return !current.isDone, current
	case h.pauses[id] > 0:
		return false, nil
	case t.shouldRun():
		delete(h.tasks, id)
		return true, nil
	case current.isSaving() && !current.isDone && h.cfg.runFile(id).exists():
		return true, current // also after a change of the settings
	case h.workers[id] == nil && h.cfg.runFile(id).exists():
		current = newSavingTask(current)
		h.tasks[id] = current
	case !h.cfg.readLastRun(id).hasFilesFor(t.Service.Program):
		delete(h.tasks, id)
		return false, nil
	case current == nil || !slices.Equal(current.settings, t.encodeProgram()): // one attempt for each change
		current = newTask()
		current.settings = t.encodeProgram()
		h.tasks[id] = current
	}
	return !current.isDone, current
}

// runTask runs a command instead of the program, which it pauses at all boxes meanwhile.
func (h *Host) runTask(ctx context.Context, id ident.ShardID, command func(context.Context, *execution, supervisor.Grant) error) error {
	t := newTask()
	t.command = command
	if !h.replaceTask(id, nil, t) {
		return ErrBusy
	}
	defer h.replaceTask(id, t, nil)
	defer h.pauseEverywhere(ctx, id)()
	select {
	case <-t.started:
	case <-t.done:
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(leaseTimeout):
		return ErrBusy
	}
	select {
	case <-t.done:
		return t.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// replaceTask fails if the service has a task with a command other than old.
func (h *Host) replaceTask(id ident.ShardID, old, next *task) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if current := h.tasks[id]; current != old && current != nil && current.command != nil {
		return false
	}
	h.tasks[id] = next
	sleep.Wake(h.wake)
	return true
}

// isSaving reports whether t is a task with savesChanges. t may be nil.
func (t *task) isSaving() bool { return t != nil && t.savesChanges }

// finish must be called with Host.mu held, after the task's worker has ended. t may be nil.
func (t *task) finish() {
	if t != nil && !t.isDone {
		t.isDone = true
		close(t.done)
	}
}

// executeTask takes the place of [worker.execute] in a worker with a task.
func (w *worker) executeTask(stop, kill context.Context, g supervisor.Grant) error {
	w.copyLock <- struct{}{}
	defer func() { <-w.copyLock }()
	e := &execution{worker: w, target: *w.target.Load(), fenced: w.copy.store.Fenced(w.runner.ETag(g.RunID))}
	err := e.restore(stop)
	if errors.Is(err, supervisor.ErrRestart) {
		return err
	}
	if w.task.savesChanges {
		return e.saveStopped(stop, kill, err)
	}
	defer w.stop()
	close(w.task.started)
	if err != nil {
		w.task.err = err
		return nil
	}
	if w.task.command != nil {
		running, cancel := context.WithCancel(stop)
		defer cancel()
		defer context.AfterFunc(kill, cancel)()
		err = w.task.command(running, e, g)
	}
	if _, saveErr := e.save(kill, nil); saveErr != nil {
		err = cmp.Or(err, errors.Join(ErrNotSaved, saveErr))
	}
	w.task.err = err
	return nil
}
