package page

import (
	"context"
	"sync"

	"redhen/provision/ident"
)

// Job is a background task that outlasts the request that starts it, such as a simulated outage of
// a house. It continues after the browser disconnects, for as long as Renderer.RunJobs runs. S is
// the type of its progress report.
//
// The zero Job has not started. A Job is safe for concurrent use.
type Job[S any] struct {
	mu      sync.Mutex // guards the fields below
	state   JobState[S]
	cancel  func()
	changed chan struct{} // closed and replaced at every change; initially nil
}

// JobState is a snapshot of the progress of a Job.
type JobState[S any] struct {
	Started, Running bool
	StartedBy        ident.AccountID // the user who started the job
	Progress         S
	// Err is the error with which the job ended. It is nil while the job runs and after it has
	// succeeded.
	Err error
}

// Start runs fn in the background on behalf of the request's user. It returns false if the job is
// already running, or if the request ends before the job starts. The job's progress value starts as
// initial. To update it, fn calls report with a function that modifies the value.
func (e *Job[S]) Start(q *Request, initial S, fn func(ctx context.Context, report func(func(*S))) error) bool {
	started := false
	e.update(func(d *JobState[S]) {
		if started = !d.Running; started {
			*d = JobState[S]{Started: true, Running: true, StartedBy: q.UserSession.Account, Progress: initial}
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

// Stop cancels the job if it is running.
func (e *Job[S]) Stop() {
	e.mu.Lock()
	stop := e.cancel
	e.mu.Unlock()
	if stop != nil {
		stop()
	}
}

// Snapshot returns the current state of the job, and a channel that is closed at the next change.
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

// RunJobs runs jobs until ctx is done, and then waits for the running jobs to return.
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
