package hosting

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"redhen/appliance/feature/services/supervisor"
	"redhen/board/container"
	"redhen/provision/ident"
)

const (
	// One of several containers counts as failing after minFailedStarts quick exits in a row, until it has
	// run for recoveryTime.
	minFailedStarts = 3
	recoveryTime    = 10 * time.Second
)

// runningPod returns the containers of a service, or nil if this box does not run it.
func (h *Host) runningPod(service ident.ShardID) (program *pod) {
	if w := h.worker(service); w != nil {
		w.update(func() { program = w.program })
	}
	return program
}

// mayStillFail reports whether the container of a command has only just started, and the program does
// not answer yet. If the container then exited, it would end the command halfway.
func (h *Host) mayStillFail(c Command, status BoxStatus) bool {
	program := h.runningPod(c.Service)
	if program == nil || status.State == StateRunning {
		return false
	}
	program.mu.Lock()
	defer program.mu.Unlock()
	m := program.find(c.Container)
	return m != nil && time.Since(m.startedAt) < recoveryTime
}

// findContainer returns the container of a command, or nil if that does not run at this box. It also
// reports whether the container keeps failing, so that a command would not get to its end in it.
func (h *Host) findContainer(c Command, status BoxStatus) (running Container, isFailing bool) {
	program := h.runningPod(c.Service)
	isFailing = status.IsFailing && status.State != StateRunning
	if program == nil {
		return nil, isFailing
	}
	running, _ = program.member(c.Container) // nil while it does not run
	if len(program.members) == 1 {
		return running, isFailing
	}
	// A container that does not run may be waiting for the one that fails.
	return running, program.hasFailingMember(func(m *member) bool { return running == nil || m == program.find(c.Container) }) ||
		running == nil && isFailing
}

// hasFailingMember reports whether one of the selected members keeps exiting.
func (p *pod) hasFailingMember(isSelected func(*member) bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.members, func(m *member) bool {
		hasRecovered := m.running != nil && time.Since(m.startedAt) >= recoveryTime
		return isSelected(m) && m.quickExits >= minFailedStarts && !hasRecovered
	})
}

// runAlone starts one container with a command in place of its entry point, and returns the command's
// exit code. The container has the data folders, and the other files of the program's last run.
func (e *execution) runAlone(ctx context.Context, g supervisor.Grant, c Command, input io.Reader, output io.Writer) (int, error) {
	network, err := e.cfg.Machine.Runtime.Connect(e.copy.data, withContainers(e.networkConfig(), e.target.Service))
	if err != nil {
		return 0, err
	}
	var servers sync.WaitGroup
	serving, stopServing := context.WithCancel(ctx)
	defer servers.Wait()
	defer network.Close()
	defer stopServing()
	e.network = network
	if e.settings, err = e.launchSettings(e.target, runVariables(network.Gateway(), g)); err != nil {
		return 0, err
	}
	if err := e.serve(serving, &servers); err != nil {
		return 0, err
	}
	spec := e.copy.containerSpec(e.target, e.settings, c.Container)
	spec.Args = slices.Clone(c.Args)
	spec.Input = input
	spec.Output = output
	spec.KeepsChanges = true
	e.output.note("running a command in place of the program")
	command, err := e.cfg.Machine.Runtime.Start(e.copy.data, network, spec)
	if err != nil {
		return 0, err
	}
	defer context.AfterFunc(ctx, func() { _ = command.Kill() })() // Wait reports the result
	err = command.Wait()
	if exit, ok := errors.AsType[*container.ExitError](err); ok && !exit.IsOutOfMemory {
		return exit.Code, nil
	}
	return 0, err
}
