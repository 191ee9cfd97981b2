package sharelink

import (
	"context"
	"slices"
	"sync"
	"time"

	"redhen/board/clock"
	"redhen/raftnode/fsm/circlestate"
)

// MaxTimeWithoutQuorum is how long links open at a box after it has last caught up with a majority.
const MaxTimeWithoutQuorum = time.Hour

const (
	quorumCacheTTL         = 500 * time.Millisecond // for so long a visitor is let in by what this box knows, without asking
	quorumTimeout          = 2 * time.Second        // for the answer
	suspendedQuorumTimeout = 8 * time.Second        // for it, where links would rest without: the houses may be choosing who leads
	quorumRetryDelay       = 10 * time.Second       // after none came, visitors do not wait for so long
	quorumRefreshInterval  = 2 * time.Minute        // without visitors, while there are links
)

// quorumTracker knows when this box was last sure of what the circle has decided. It is not kept over
// a restart: no clock of a box tells for how long that was off.
type quorumTracker struct {
	cfg       Config
	checkLock chan struct{} // full while the question is under way

	mu            sync.Mutex // guards what follows
	lastConfirmed time.Time  // when the last question was asked that a majority answered
	lastFailed    time.Time  // when one last had no answer
}

func newQuorumTracker(cfg Config) *quorumTracker {
	return &quorumTracker{cfg: cfg, checkLock: make(chan struct{}, 1)}
}

// elapsedSince goes by the clock that says more: the running time stands still while a machine sleeps, and the date may be set back.
func elapsedSince(t time.Time) time.Duration {
	return max(time.Since(t), time.Now().Round(0).Sub(t.Round(0)))
}

func (c *quorumTracker) lastCheckTimes() (confirmed, failed time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastConfirmed, c.lastFailed
}

// isSuspended reports whether links do.
func (c *quorumTracker) isSuspended() bool {
	confirmed, _ := c.lastCheckTimes()
	return elapsedSince(confirmed) >= MaxTimeWithoutQuorum
}

// refresh catches up, unless that was done or tried just now.
func (c *quorumTracker) refresh(ctx context.Context) {
	calledAt := time.Now()
	canSkip := func() bool {
		confirmed, failed := c.lastCheckTimes()
		return calledAt.Sub(confirmed) < quorumCacheTTL || calledAt.Sub(failed) < quorumRetryDelay && c.cfg.Node.Partitioned() || failed.After(calledAt)
	}
	if canSkip() {
		return
	}
	select {
	case c.checkLock <- struct{}{}:
		defer func() { <-c.checkLock }()
	case <-ctx.Done():
		return
	}
	if !canSkip() {
		c.checkQuorum(ctx)
	}
}

func (c *quorumTracker) checkQuorum(ctx context.Context) {
	startedAt, wait := time.Now(), quorumTimeout
	if c.isSuspended() {
		wait = suspendedQuorumTimeout
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), wait)
	defer cancel()
	if !c.cfg.Node.Partitioned() && c.cfg.Node.Barrier(ctx) == nil {
		c.recordConfirmation(startedAt)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastFailed = time.Now()
}

// recordConfirmation notes that this box has all that a majority had decided when something was asked of it.
func (c *quorumTracker) recordConfirmation(startedAt time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if startedAt.After(c.lastConfirmed) {
		c.lastConfirmed = startedAt
	}
}

// waitForPropagation waits until every box in reach must have asked again before it lets a visitor in.
func waitForPropagation(ctx context.Context) error {
	select {
	case <-time.After(quorumCacheTTL):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// trustedNow returns the time, and whether it is known: the clock was ever set, and is behind neither
// what other boxes have signed nor the making of a link, in Unix milliseconds.
func (l *Manager) trustedNow(createdMillis int64) (now time.Time, known bool) {
	now = l.cfg.Node.AgreedTime()
	soon := now.Add(clock.MaxSkew)
	return now, now.Unix() >= clock.MinValidUnixTime && !soon.Before(l.cfg.KnownPastTime()) && soon.UnixMilli() >= createdMillis
}

// IsExpired reports whether the end of a link is known to have come.
func (l *Manager) IsExpired(k Link) bool { return k.IsExpired(l.cfg.Node.AgreedTime().UnixMilli()) }

// IsSuspended reports whether no link opens at this box, because it has been without the others for too long.
func (l *Manager) IsSuspended(ctx context.Context) bool {
	l.quorum.refresh(ctx)
	return l.quorum.isSuspended()
}

// Run keeps links open while a majority is in reach, and tells the circle of those that were
// ended here, until ctx ends. It returns nil.
func (l *Manager) Run(ctx context.Context) error {
	defer l.guests.uploads.Close()
	for {
		changed := l.cfg.Node.CircleChanged()
		var timer <-chan time.Time
		if flushed := l.flushRevocations(ctx); !flushed || l.hasActiveLinks() {
			if confirmed, _ := l.quorum.lastCheckTimes(); elapsedSince(confirmed) >= quorumRefreshInterval {
				l.quorum.refresh(ctx)
			}
			wait := quorumRetryDelay
			if confirmed, _ := l.quorum.lastCheckTimes(); flushed {
				wait = max(wait, quorumRefreshInterval-elapsedSince(confirmed))
			}
			changed, timer = nil, time.After(wait)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-timer:
		case <-l.revocations.added:
		}
	}
}

// hasActiveLinks reports whether the circle has a link that is not over.
func (l *Manager) hasActiveLinks() (has bool) {
	now := l.cfg.Node.AgreedTime().UnixMilli()
	_ = l.cfg.Node.ViewCircleState(func(v circlestate.View) error { // without a circle there is none
		has = v.Level() >= MinFormatLevel && slices.ContainsFunc(v.Spaces(), func(sp circlestate.Space) bool {
			return slices.ContainsFunc(v.ShareLinks(sp.ID), func(k circlestate.ShareLink) bool { return !k.IsExpired(now) })
		})
		return nil
	})
	return has
}
