package hosting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"redhen/board/container"
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// The delay before a container starts again doubles up to maxRestartDelay, until it has run for
	// stableRunTime.
	minRestartDelay, maxRestartDelay = time.Second, 30 * time.Second
	stableRunTime                    = time.Minute
	// maxQuickExits is how often in a row a container may exit before the whole program has failed. That
	// takes two minutes, because a program may exit until its database has finished its first start.
	maxQuickExits = 9
	// orphanCheckInterval is how often a pod looks for zombies.
	orphanCheckInterval = 5 * time.Second
)

// pod is the containers of one execution of a program. It starts them in the order of their
// dependencies, restarts one that exits as Docker does, and stops them in reverse order. The exit of a
// program's only container ends the pod, because the supervisor restarts that.
type pod struct {
	members []*member // in start order
	run     func(container.Spec) (Container, error)
	log     *logBuffer
	// needsInit has the images whose first process does not reap orphans. The pod adds to it.
	needsInit map[string]bool
	failures  *failureLog // to which the pod adds

	exits     chan memberExit // has room for an exit of each member
	wake      chan struct{}   // receives when a member has become healthy
	tasks     sync.WaitGroup
	startLock chan struct{} // filled while a container starts, and while the pod is frozen

	mu       sync.Mutex // also guards the state of the members, which only supervise and checkHealth change
	frozen   []Container
	isFrozen bool
}

// member is one container of a pod, through all its restarts.
type member struct {
	circlestate.Container
	spec        container.Spec
	stopSignal  syscall.Signal
	healthCheck circlestate.HealthCheck // without a Test unless another member waits for it
	output      *lineWriter             // nil for a program's only container

	running    Container // or nil
	startedAt  time.Time // zero until the first start
	restartAt  time.Time // zero unless it has exited and will start again
	quickExits int
	lastErr    error // the result of the last exit
	wasHealthy bool
	isDone     bool // it has exited, and will not start again
	isReplaced bool // it was asked to exit, in order to start again with an init
}

type memberExit struct {
	*member
	err error
}

func newPod(members []*member, run func(container.Spec) (Container, error), log *logBuffer, needsInit map[string]bool) *pod {
	for _, m := range members {
		m.spec.Output = log
		if len(members) > 1 {
			m.output = &lineWriter{out: log, prefix: LogPrefix(m.Name)}
			m.spec.Output = m.output
		}
	}
	return &pod{
		members:   members,
		run:       run,
		log:       log,
		needsInit: needsInit,
		failures:  &failureLog{},
		exits:     make(chan memberExit, len(members)),
		wake:      make(chan struct{}, 1),
		startLock: make(chan struct{}, 1),
	}
}

func (m *member) isMain() bool { return m.spec.Name == "" }

// find returns the member with the given name, or nil. The empty name stands for the main one.
func (p *pod) find(name string) *member {
	for _, m := range p.members {
		if m.Name == name || name == "" && m.isMain() {
			return m
		}
	}
	return nil
}

// member returns the running container with the given name. The empty name stands for the main one.
func (p *pod) member(name string) (Container, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m := p.find(name); m != nil && m.running != nil {
		return m.running, nil
	}
	return nil, ErrNotRunning
}

func (p *pod) runningContainers() (list []Container) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.members {
		if m.running != nil {
			list = append(list, m.running)
		}
	}
	return list
}

// supervise keeps the containers running until stop is done or the program has failed, and returns
// that failure. It then stops them within [StopTimeout], or at once when kill is done. It calls started
// when the containers without dependencies run.
func (p *pod) supervise(stop, kill context.Context, started func()) error {
	defer context.AfterFunc(kill, func() { _ = p.kill() })() // the call below reports a failure
	stop, cancel := context.WithCancel(stop)
	defer cancel()
	defer context.AfterFunc(kill, cancel)()
	err := p.startDue(stop)
	if err == nil {
		started()
		err = p.keepRunning(stop)
	}
	cancel()
	p.stopInReverseOrder(kill)
	if killErr := p.kill(); killErr != nil {
		return killErr
	}
	p.tasks.Wait()
	return err
}

func (p *pod) keepRunning(ctx context.Context) (err error) {
	orphanCheck := time.NewTicker(orphanCheckInterval)
	defer orphanCheck.Stop()
	for err == nil {
		select {
		case <-ctx.Done():
			return nil
		case exit := <-p.exits:
			err = p.handleExit(exit)
		case <-orphanCheck.C:
			p.addMissingInits()
		case <-p.wake:
		case <-p.nextRestart():
		}
		if err == nil {
			err = p.startDue(ctx)
		}
	}
	return err
}

// nextRestart returns a channel that receives when a member is due to start again, or nil.
func (p *pod) nextRestart() <-chan time.Time {
	var next time.Time
	for _, m := range p.members {
		if !m.restartAt.IsZero() && (next.IsZero() || m.restartAt.Before(next)) {
			next = m.restartAt
		}
	}
	if next.IsZero() {
		return nil
	}
	return time.After(time.Until(next))
}

// startDue starts the members whose dependencies are met, or whose restart is due. As in Compose, only
// the first start waits for the dependencies.
func (p *pod) startDue(ctx context.Context) error {
	for _, m := range p.members {
		p.mu.Lock()
		isDue := m.startedAt.IsZero() && !slices.ContainsFunc(m.DependsOn, p.isUnmet) ||
			!m.restartAt.IsZero() && !time.Now().Before(m.restartAt)
		p.mu.Unlock()
		if !isDue {
			continue
		}
		if err := p.start(ctx, m); err != nil {
			return p.blame(m, err)
		}
	}
	return nil
}

// isUnmet reports whether a dependency is still to be waited for. The caller holds p.mu.
func (p *pod) isUnmet(d circlestate.Dependency) bool {
	other := p.find(d.Container)
	switch {
	case d.Condition == circlestate.ConditionCompleted:
		return !other.isDone || other.lastErr != nil
	case d.Condition == circlestate.ConditionHealthy && len(other.healthCheck.Test) > 0:
		return !other.wasHealthy
	}
	return other.startedAt.IsZero()
}

// dependenciesOn returns what the other members require of m.
func (p *pod) dependenciesOn(m *member) (list []circlestate.Dependency) {
	for _, other := range p.members {
		for _, d := range other.DependsOn {
			if d.Container == m.Name {
				list = append(list, d)
			}
		}
	}
	return list
}

// blame adds the name of a member to its error, unless the program has no other container.
func (p *pod) blame(m *member, err error) error {
	if len(p.members) == 1 {
		return err
	}
	return fmt.Errorf("container %s: %w", m.Name, err)
}

// start starts a member, unless ctx is done.
func (p *pod) start(ctx context.Context, m *member) error {
	select {
	case p.startLock <- struct{}{}:
		defer func() { <-p.startLock }()
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		return nil
	}
	spec := m.spec
	spec.HasInit = spec.HasInit || p.needsInit[m.Image]
	spec.KeepsChanges = spec.KeepsChanges || !m.startedAt.IsZero() // as "docker restart" does
	if len(p.members) == 1 {
		p.log.note("starting %s", m.ImageName)
	} else {
		p.log.note("starting %s as container %s", m.ImageName, m.Name)
	}
	c, err := p.run(spec)
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	m.running, m.startedAt, m.restartAt = c, time.Now(), time.Time{}
	whileRunning, markExited := context.WithCancel(ctx)
	p.tasks.Go(func() {
		err := c.Wait()
		markExited()
		m.output.flush()
		p.exits <- memberExit{m, err}
	})
	if len(m.healthCheck.Test) > 0 && !m.wasHealthy {
		p.tasks.Go(func() { p.checkHealth(whileRunning, m, c) })
	}
	return nil
}

// handleExit decides whether a member starts again. It returns an error if the program has failed.
func (p *pod) handleExit(exit memberExit) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	m, cause := exit.member, cmp.Or(exit.err, errors.New("exit status 0"))
	m.running, m.lastErr = nil, exit.err
	if m.isReplaced {
		m.isReplaced, m.lastErr, m.restartAt = false, nil, time.Now()
		return nil
	}
	if exit.err != nil || m.isMain() { // any other container may be a job that has completed
		p.failures.record(m.Name)
	}
	if len(p.members) == 1 {
		return cause
	}
	if time.Since(m.startedAt) >= stableRunTime {
		m.quickExits = 0
	}
	m.quickExits++
	dependencies := p.dependenciesOn(m)
	isNeeded := m.isMain() || len(dependencies) > 0
	if m.isDone = !m.startsAgain(dependencies); m.isDone {
		p.log.note("container %s has ended: %v", m.Name, cause)
		if isNeeded && exit.err != nil || slices.ContainsFunc(dependencies, p.isUnmet) {
			return p.blame(m, cause)
		}
		return nil
	}
	if isNeeded && m.quickExits >= maxQuickExits {
		return p.blame(m, cause)
	}
	delay := min(minRestartDelay<<min(m.quickExits-1, maxQuickExits), maxRestartDelay)
	m.restartAt = time.Now().Add(delay)
	p.log.note("container %s has ended, and starts again in %v: %v", m.Name, delay, cause)
	return nil
}

// startsAgain applies the restart policy to a member that has exited.
func (m *member) startsAgain(dependencies []circlestate.Dependency) bool {
	awaitsCompletion := func(d circlestate.Dependency) bool { return d.Condition == circlestate.ConditionCompleted }
	switch {
	case m.isMain():
		return true
	case m.Restart == circlestate.RestartNever:
		return false
	case m.lastErr != nil:
		return true
	}
	return m.Restart == circlestate.RestartAlways && !slices.ContainsFunc(dependencies, awaitsCompletion)
}

// addMissingInits restarts the members that would otherwise run out of processes, with an init.
func (p *pod) addMissingInits() {
	for _, m := range p.members {
		c := m.running
		if c == nil || m.isReplaced || m.spec.HasInit || !c.HasUnreapedOrphans() {
			continue
		}
		p.log.note("%s does not reap its orphaned processes, so it restarts with an init", m.ImageName)
		p.needsInit[m.Image], m.isReplaced = true, true
		p.tasks.Go(func() { stopContainer(context.Background(), c, m.stopSignal, StopTimeout) })
	}
}

// stopInReverseOrder gives each running member an equal share of the time that is left, so that a
// program that ignores its signal leaves its database time to shut down.
func (p *pod) stopInReverseOrder(kill context.Context) {
	deadline := time.Now().Add(StopTimeout)
	running := slices.DeleteFunc(slices.Clone(p.members), func(m *member) bool { return m.running == nil })
	for i, m := range slices.Backward(running) {
		share := time.Until(deadline) / time.Duration(i+1)
		if m.StopSeconds > 0 {
			share = min(share, time.Duration(m.StopSeconds)*time.Second)
		}
		stopContainer(kill, m.running, m.stopSignal, share)
	}
}

// stopContainer asks a container to exit, and kills it after the timeout or when kill is done.
func stopContainer(kill context.Context, c Container, signal os.Signal, timeout time.Duration) {
	waiting, cancel := context.WithCancel(kill)
	defer cancel()
	go func() { // returns at the latest after Kill
		_ = c.Wait() // the exit was requested
		cancel()
	}()
	if kill.Err() == nil && c.Signal(signal) == nil {
		_ = sleep.For(waiting, timeout) // ends early if the container exits
	}
	_ = c.Kill() // supervise tries again, and reports a failure
}

// kill kills all containers at once, and waits until they have ended.
func (p *pod) kill() error {
	containers := p.runningContainers()
	errs := make([]error, len(containers))
	var killing sync.WaitGroup
	for i, c := range containers {
		killing.Go(func() { errs[i] = c.Kill() })
	}
	killing.Wait()
	return errors.Join(errs...)
}

// Freeze stops all containers, and keeps others from starting, until [pod.Thaw]. The files are then as
// they were at one moment. If it fails, all containers keep running.
func (p *pod) Freeze() error {
	p.startLock <- struct{}{}
	var frozen []Container
	var err error
	for _, c := range slices.Backward(p.runningContainers()) {
		if err = c.Freeze(); err == nil {
			frozen = append(frozen, c)
		} else if errors.Is(err, os.ErrProcessDone) {
			err = nil
		} else {
			break
		}
	}
	p.mu.Lock()
	p.frozen, p.isFrozen = frozen, true
	p.mu.Unlock()
	if err != nil {
		return errors.Join(err, p.Thaw())
	}
	return nil
}

// Thaw continues a frozen pod. It does nothing to any other.
func (p *pod) Thaw() (err error) {
	p.mu.Lock()
	frozen, wasFrozen := p.frozen, p.isFrozen
	p.frozen, p.isFrozen = nil, false
	p.mu.Unlock()
	if !wasFrozen {
		return nil
	}
	defer func() { <-p.startLock }()
	for _, c := range slices.Backward(frozen) {
		err = errors.Join(err, c.Thaw())
	}
	return err
}
