package program

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/services/service"
	"redhen/appliance/health/facts"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// watchInterval is the time between two questions to the boxes about each program.
	watchInterval = time.Minute
	// maxConcurrentWatches limits the programs about which the boxes are asked at once.
	maxConcurrentWatches = 8
)

// Watcher finds the lasting problems of hosted programs in the background, so that a status report needs
// neither the circle state nor another box for them. It is safe for concurrent use.
type Watcher struct {
	manager       *Manager
	circleChanged func() <-chan struct{}

	trackers map[ident.ShardID]*tracker // used only by Run
	problems atomic.Pointer[[]facts.Program]
}

// NewWatcher returns a Watcher that knows of no problem until it runs.
func NewWatcher(m *Manager, circleChanged func() <-chan struct{}) *Watcher {
	return &Watcher{manager: m, circleChanged: circleChanged}
}

// Problems returns the programs that had a lasting problem at the last check. The caller must not change
// the result.
func (w *Watcher) Problems() []facts.Program {
	if list := w.problems.Load(); list != nil {
		return *list
	}
	return nil
}

// Run checks the programs until ctx is done. In a circle without programs, it only waits for the first.
func (w *Watcher) Run(ctx context.Context) error {
	for sleep.For(ctx, watchInterval) == nil {
		changed := w.circleChanged()
		if len(w.trackers) > 0 || w.manager.cfg.Services.HasSecrets() {
			w.check(ctx)
			continue
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
	return nil
}

// check asks the boxes about each program that should run, and forgets the others.
func (w *Watcher) check(ctx context.Context) {
	m := w.manager
	services, _ := m.cfg.Services.List() // a box that cannot read its circle has other faults
	boxes := circlestate.Read(m.cfg.ViewCircleState, func(v circlestate.View) []roster.Box { return v.Roster().ActiveBoxes() })
	var watched []service.Service
	var group errgroup.Group
	group.SetLimit(maxConcurrentWatches)
	trackers := map[ident.ShardID]*tracker{}
	for _, s := range services {
		if !s.IsHosted() || !s.DeletedAt.IsZero() || s.Program.IsStopped {
			continue
		}
		t := w.trackers[s.ID]
		if t == nil {
			t = &tracker{}
		}
		trackers[s.ID] = t
		watched = append(watched, s)
		group.Go(func() error {
			t.observe(boxes, m.cfg.Host.Statuses(ctx, s.ID))
			return nil
		})
	}
	_ = group.Wait() // no check fails
	var problems []facts.Program
	for _, s := range watched {
		if p, ok := trackers[s.ID].problems(s.Name, len(s.Program.Sides) > 0); ok {
			problems = append(problems, p)
		}
	}
	w.trackers = trackers
	w.problems.Store(&problems)
}
