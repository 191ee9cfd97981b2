package hosting

import (
	"slices"
	"sync"
	"time"
)

const (
	// A container keeps failing once it has failed minFailures times over at least minFailingTime, never
	// more than maxFailureGap apart. A program may exit for two minutes while its database first starts.
	minFailures    = 3
	minFailingTime = 2 * time.Minute
	maxFailureGap  = 10 * time.Minute
	// maxUnhealthyTime is how long others may wait for a container's health check before it counts as failing.
	maxUnhealthyTime = 10 * time.Minute
)

// failureLog remembers the recent failures of a program's containers, also across restarts of the whole
// program. The zero value is empty. It is safe for concurrent use.
type failureLog struct {
	mu     sync.Mutex
	series map[string]failureSeries // by the name of the container
}

// failureSeries is the failures of one container that have followed each other closely.
type failureSeries struct {
	count       int
	first, last time.Time
	longestGap  time.Duration
}

// record notes that a container has just failed.
func (l *failureLog) record(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	s := l.series[name]
	if gap := now.Sub(s.last); gap <= maxFailureGap || s.isFailing() {
		s.longestGap = min(max(s.longestGap, gap), maxFailureGap)
	} else {
		s = failureSeries{first: now}
	}
	s.count++
	s.last = now
	if l.series == nil {
		l.series = map[string]failureSeries{}
	}
	l.series[name] = s
}

// clear forgets all failures.
func (l *failureLog) clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.series = nil
}

// failing returns the names of the containers that keep failing.
func (l *failureLog) failing() (names []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, s := range l.series {
		if s.isFailing() {
			names = append(names, name)
		}
	}
	return names
}

// isFailing stays true until the container has outlasted its usual time between failures by far, so that
// one that crashes every few minutes does not seem to recover in between.
func (s failureSeries) isFailing() bool {
	if s.count < minFailures || s.last.Sub(s.first) < minFailingTime {
		return false
	}
	return time.Since(s.last) < max(minFailingTime, 3*s.longestGap)
}

// stuckContainers returns the names of the containers that have failed and stay stopped, and of those that
// do not become healthy.
func (p *pod) stuckContainers() (names []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.members {
		hasFailed := m.isDone && m.lastErr != nil
		awaitsHealth := m.running != nil && len(m.healthCheck.Test) > 0 && !m.wasHealthy
		startPeriod := time.Duration(m.healthCheck.StartPeriodMillis) * time.Millisecond
		if hasFailed || (awaitsHealth && time.Since(m.startedAt) >= startPeriod+maxUnhealthyTime) {
			names = append(names, m.Name)
		}
	}
	return names
}

// failingContainers returns [BoxStatus.FailingContainers]. The caller holds w.mu.
func (w *worker) failingContainers() []string {
	names := w.failures.failing()
	if w.program != nil {
		names = append(names, w.program.stuckContainers()...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
