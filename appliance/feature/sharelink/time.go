package sharelink

import (
	"context"
	"slices"
	"sync"
	"time"

	"redhen/board/clock"
	"redhen/raftnode/fsm/circlestate"
)

// Alone is how long links open at a box after it has last caught up with a majority.
const Alone = time.Hour

const (
	fresh      = 500 * time.Millisecond // for so long a visitor is let in by what this box knows, without asking
	visitWaits = 2 * time.Second        // for the answer
	restWaits  = 8 * time.Second        // for it, where links would rest without: the houses may be choosing who leads
	askAgain   = 10 * time.Second       // after none came, visitors do not wait for so long
	renewEvery = 2 * time.Minute        // without visitors, while there are links
)

// company knows when this box was last sure of what the circle has decided. It is not kept over
// a restart: no clock of a box tells for how long that was off.
type company struct {
	cfg    Config
	asking chan struct{} // full while the question is under way

	mu     sync.Mutex // guards what follows
	sure   time.Time  // when the last question was asked that a majority answered
	failed time.Time  // when one last had no answer
}

func newCompany(cfg Config) *company { return &company{cfg: cfg, asking: make(chan struct{}, 1)} }

// since goes by the clock that says more: the running time stands still while a machine sleeps, and the date may be set back.
func since(t time.Time) time.Duration { return max(time.Since(t), time.Now().Round(0).Sub(t.Round(0))) }

func (c *company) times() (sure, failed time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sure, c.failed
}

// rests reports whether links do.
func (c *company) rests() bool {
	sure, _ := c.times()
	return since(sure) >= Alone
}

// renew catches up, unless that was done or tried just now.
func (c *company) renew(ctx context.Context) {
	came := time.Now()
	needless := func() bool {
		sure, failed := c.times()
		return came.Sub(sure) < fresh || came.Sub(failed) < askAgain && c.cfg.Node.Apart() || failed.After(came)
	}
	if needless() {
		return
	}
	select {
	case c.asking <- struct{}{}:
		defer func() { <-c.asking }()
	case <-ctx.Done():
		return
	}
	if !needless() {
		c.ask(ctx)
	}
}

func (c *company) ask(ctx context.Context) {
	asked, wait := time.Now(), visitWaits
	if c.rests() {
		wait = restWaits
	}
	ctx, end := context.WithTimeout(context.WithoutCancel(ctx), wait)
	defer end()
	if !c.cfg.Node.Apart() && c.cfg.Node.Barrier(ctx) == nil {
		c.answered(asked)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed = time.Now()
}

// answered notes that this box has all that a majority had decided when something was asked of it.
func (c *company) answered(asked time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if asked.After(c.sure) {
		c.sure = asked
	}
}

// heardEverywhere waits until every box in reach must have asked again before it lets a visitor in.
func heardEverywhere(ctx context.Context) error {
	select {
	case <-time.After(fresh):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// now returns the time, and whether it is known: the clock was ever set, and is behind neither
// what other boxes have signed nor the making of a link, in Unix milliseconds.
func (l *Links) now(made int64) (now time.Time, known bool) {
	now = l.cfg.Node.Date()
	soon := now.Add(clock.Slack)
	return now, now.Unix() >= clock.Zero && !soon.Before(l.cfg.Passed()) && soon.UnixMilli() >= made
}

// Over reports whether the end of a link is known to have come.
func (l *Links) Over(k Link) bool { return k.Over(l.cfg.Node.Date().UnixMilli()) }

// Rests reports whether no link opens at this box, because it has been without the others for too long.
func (l *Links) Rests(ctx context.Context) bool {
	l.company.renew(ctx)
	return l.company.rests()
}

// Run keeps links open while a majority is in reach, and tells the circle of those that were
// ended here, until ctx ends. It returns nil.
func (l *Links) Run(ctx context.Context) error {
	defer l.guests.uploads.Close()
	for {
		news := l.cfg.Node.News()
		var again <-chan time.Time
		if told := l.tellEnds(ctx); !told || l.any() {
			if sure, _ := l.company.times(); since(sure) >= renewEvery {
				l.company.renew(ctx)
			}
			wait := askAgain
			if sure, _ := l.company.times(); told {
				wait = max(wait, renewEvery-since(sure))
			}
			news, again = nil, time.After(wait)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-news:
		case <-again:
		case <-l.ends.added:
		}
	}
}

// any reports whether the circle has a link that is not over.
func (l *Links) any() (has bool) {
	now := l.cfg.Node.Date().UnixMilli()
	_ = l.cfg.Node.Directory(func(v circlestate.View) error { // without a circle there is none
		has = v.Level() >= Level && slices.ContainsFunc(v.Spaces(), func(sp circlestate.Space) bool {
			return slices.ContainsFunc(v.Links(sp.ID), func(k circlestate.Link) bool { return !k.Over(now) })
		})
		return nil
	})
	return has
}
