package datadisk

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"redhen/board/disk"
	"redhen/images/disk/flash"
	"redhen/images/layout"
	"redhen/provision/sleep"
)

const (
	retryInterval = 5 * time.Second
	// maxFailedAttempts is how often in a row a copy may fail with its disk plugged in. A loose cable
	// causes errors, too.
	maxFailedAttempts = 3
)

// Activity is what a box is doing with a disk. Its value is part of the API and of message keys.
type Activity string

// The activities.
const (
	Idle       Activity = ""
	Copying    Activity = "copying"    // the box serves, and copies its chunks to the new disk
	Waiting    Activity = "waiting"    // the new disk is unplugged
	Restarting Activity = "restarting" // the box restarts as soon as it can, to copy the rest
	Erasing    Activity = "erasing"
	Erased     Activity = "erased"
	Failed     Activity = "failed"
)

// Status describes the current or last job of a [Manager].
type Status struct {
	Activity Activity
	DiskName string // the disk of the job, or the data disk if the manager is idle
	Progress
	Failure RefusalCode // set if the activity is Failed
	Detail  string      // the system's error message for the failure
}

// IsRunning reports whether the job is still going on.
func (s Status) IsRunning() bool {
	return s.Activity != Idle && s.Activity != Erased && s.Activity != Failed
}

// job is a move or an erasure that runs in the background.
type job struct {
	status atomic.Pointer[Status]
	meter  atomic.Pointer[Meter]
	cancel context.CancelFunc
	done   chan struct{}
}

func (j *job) setActivity(a Activity) {
	j.status.Store(&Status{Activity: a, DiskName: j.status.Load().DiskName})
}

// Run resumes an unfinished move, and lets the manager's jobs run until ctx is done.
func (m *Manager) Run(ctx context.Context) error {
	m.assignMu.Lock()
	m.runCtx = ctx
	m.resumeMove()
	m.assignMu.Unlock()
	<-ctx.Done()
	m.assignMu.Lock()
	defer m.assignMu.Unlock()
	m.stopJob()
	return nil
}

// Status returns what the manager is doing.
func (m *Manager) Status() Status {
	j := m.job.Load()
	if j == nil {
		a, _, _ := ReadAssignment(m.CardDataDir)
		return Status{DiskName: a.DiskName}
	}
	s := *j.status.Load()
	s.Progress = j.meter.Load().Progress()
	return s
}

// Cancel stops the current job, or dismisses the result of the last one. The box's data stays where
// it is.
func (m *Manager) Cancel() error {
	m.assignMu.Lock()
	defer m.assignMu.Unlock()
	m.stopJob()
	return removeMove(m.CardDataDir)
}

// startJob runs work in the background, unless [Manager.Run] has not begun. The caller must hold
// assignMu, and no job may be running.
func (m *Manager) startJob(s Status, work func(context.Context, *job)) {
	if m.runCtx == nil {
		return
	}
	ctx, cancel := context.WithCancel(m.runCtx)
	j := &job{cancel: cancel, done: make(chan struct{})}
	j.status.Store(&s)
	j.meter.Store(new(Meter))
	m.job.Store(j)
	go func() { // stopJob waits for it
		defer close(j.done)
		defer cancel()
		work(ctx, j)
	}()
}

func (m *Manager) stopJob() {
	if j := m.job.Load(); j != nil {
		j.cancel()
		<-j.done
		m.job.Store(nil)
	}
}

// resumeMove starts the job for the move that the SD card describes, if there is one.
func (m *Manager) resumeMove() {
	move, ok := ReadMove(m.CardDataDir)
	if !ok {
		return
	}
	m.startJob(Status{Activity: Copying, DiskName: move.DiskName}, func(ctx context.Context, j *job) {
		if move.Failure == "" {
			err := m.runMove(ctx, j, move)
			if err == nil || ctx.Err() != nil {
				return
			}
			move = move.Failed(m.StateDir, err)
			move.IsReady = false
			m.Logger.Warn("move to a disk failed", "disk", move.DiskName, "err", errors.Join(err, move.Write(m.CardDataDir)))
		}
		j.status.Store(&Status{Activity: Failed, DiskName: move.DiskName, Failure: move.Failure, Detail: move.Detail})
	})
}

// runMove copies the chunks and then restarts the box. It waits for as long as the new disk is
// unplugged or the box refuses to restart.
func (m *Manager) runMove(ctx context.Context, j *job, move Move) error {
	if move.Box != "" && move.Box != m.Box {
		return errBoxChanged
	}
	for failures := 0; ; {
		err := m.copyChunks(ctx, j, move)
		if err == nil {
			break
		}
		if failures++; errors.Is(err, ErrDiskNotFound) {
			failures = 0
			j.setActivity(Waiting)
		} else if failures == maxFailedAttempts || errors.Is(err, errMismatch) {
			return err
		}
		if err := sleep.For(ctx, retryInterval); err != nil {
			return err
		}
	}
	j.setActivity(Restarting)
	move.IsReady = true
	for {
		err := m.Restart(ctx, func() error { return move.Write(m.CardDataDir) })
		if _, isRefused := errors.AsType[*flash.RefusedError](err); !isRefused {
			return err
		}
		if err := sleep.For(ctx, retryInterval); err != nil {
			return err
		}
	}
}

// copyChunks mounts the new disk and brings its chunks up to date.
func (m *Manager) copyChunks(ctx context.Context, j *job, move Move) error {
	key, err := m.DiskKey(ctx)
	if err != nil {
		return err
	}
	dir, unmount, err := m.mountTarget(move.PartitionID)
	if err != nil {
		return err
	}
	defer unmount()
	c, err := move.newCopier(m.StateDir, dir, key)
	if err != nil {
		return err
	}
	if err := discardAttempt(dir); err != nil {
		return err
	}
	c.isLive, c.meter, c.proceed = true, new(Meter), ctx.Err
	j.meter.Store(c.meter)
	j.setActivity(Copying)
	if err := c.run(); err != nil {
		return err
	}
	return c.run() // the chunks that have arrived during the first run, which may have taken hours
}

func (m *Manager) mountTarget(id string) (dir string, unmount func(), err error) {
	if m.mountTargetForTest != nil {
		return m.mountTargetForTest(id)
	}
	dir = cmp.Or(m.TargetMountDir, layout.NewDiskMountDir)
	unmount = func() { _ = disk.Unmount(dir) } // fails if nothing is mounted
	unmount()                                  // a process that was killed has left its mount behind
	m.inspectMu.Lock()
	defer m.inspectMu.Unlock()
	device, err := FindPartition(m.RootFS, m.devDir(), id)
	if err == nil {
		err = disk.MountWritable(device, dir)
	}
	return dir, unmount, err
}
