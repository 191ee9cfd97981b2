package page

import (
	"context"
	"sync"

	"redhen/provision/ident"
)

// Job is a thing that takes longer than a request, such as a fire drill: it goes on
// when the browser leaves, while Renderer.RunJobs does. S is what it tells of itself. The zero
// Errand has not begun; it is safe for concurrent use.
type Job[S any] struct {
	mu      sync.Mutex // guards what follows
	state   JobState[S]
	cancel  func()
	changed chan struct{} // closed and renewed at every change; nil before the first
}

// JobState is how far an errand is.
type JobState[S any] struct {
	Started, Running bool
	StartedBy        ident.AccountID // who began it
	Progress         S
	// Err says why it ended; nil while it runs, and when it succeeded.
	Err error
}

// Start has fn done in the name of the person who asks, false while it is being done
// already. fn tells how far it is by changing the state.
func (e *Job[S]) Start(q *Request, initial S, fn func(ctx context.Context, report func(func(*S))) error) bool {
	started := false
	e.update(func(d *JobState[S]) {
		if started = !d.Running; started {
			*d = JobState[S]{Started: true, Running: true, StartedBy: q.User.Account, Progress: initial}
		}
	})
	if !started {
		return false
	}
	work := func(ctx context.Context) {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		e.mu.Lock()
		e.cancel = stop
		e.mu.Unlock()
		err := fn(ctx, func(change func(*S)) { e.update(func(d *JobState[S]) { change(&d.Progress) }) })
		e.update(func(d *JobState[S]) { d.Running, d.Err = false, err })
	}
	select {
	case q.jobQueue <- work:
	case <-q.R.Context().Done():
		e.update(func(d *JobState[S]) { *d = JobState[S]{} })
		return false
	}
	return true
}

// Stop ends it, if it is being done.
func (e *Job[S]) Stop() {
	e.mu.Lock()
	stop := e.cancel
	e.mu.Unlock()
	if stop != nil {
		stop()
	}
}

// Snapshot returns how far it is, and a channel that is closed at the next change.
func (e *Job[S]) Snapshot() (JobState[S], <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.changed == nil {
		e.changed = make(chan struct{})
	}
	return e.state, e.changed
}

func (e *Job[S]) update(fn func(*JobState[S])) {
	e.mu.Lock()
	defer e.mu.Unlock()
	fn(&e.state)
	if e.changed != nil {
		close(e.changed)
	}
	e.changed = make(chan struct{})
}

// RunJobs does errands until ctx ends, and waits for those that are under way.
func (s *Renderer) RunJobs(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case work := <-s.jobQueue:
			running.Go(func() { work(ctx) })
		}
	}
}
