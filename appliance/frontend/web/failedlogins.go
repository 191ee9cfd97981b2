package web

import (
	"errors"
	"sync"
	"time"

	"redhen/appliance/account"
)

// failedLoginTracker remember who was guessed at, until they log in: then they are told.
type failedLoginTracker struct {
	now func() time.Time

	mu      sync.Mutex // guards byLogin
	byLogin map[string]failedLoginStats
}

type failedLoginStats struct {
	failures     int
	firstFailure time.Time
}

const (
	// maxTrackedLogins bounds the names that are remembered.
	maxTrackedLogins = 1000
	// minFailuresToWarn is from how many wrong passwords on somebody is told: fewer are typing errors.
	minFailuresToWarn = 5
)

func newFailedLoginTracker(now func() time.Time) *failedLoginTracker {
	return &failedLoginTracker{now: now, byLogin: map[string]failedLoginStats{}}
}

// recordFailure notes how a login went wrong. Only names that exist are noted.
func (g *failedLoginTracker) recordFailure(login string, err error) {
	slow, isSlow := errors.AsType[*account.ThrottledError](err)
	if !errors.Is(err, account.ErrWrongCredentials) && (!isSlow || slow.Wait <= 0) {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	stats, known := g.byLogin[login]
	if !known {
		if len(g.byLogin) >= maxTrackedLogins {
			return
		}
		stats.firstFailure = g.now()
	}
	stats.failures++
	g.byLogin[login] = stats
}

// takeFailures returns what is to be told to somebody who has logged in, and forgets it.
func (g *failedLoginTracker) takeFailures(login string) (failedLoginStats, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	stats := g.byLogin[login]
	delete(g.byLogin, login)
	return stats, stats.failures >= minFailuresToWarn
}
