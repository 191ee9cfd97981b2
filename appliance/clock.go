package appliance

import (
	"context"
	"time"

	"redhen/board/clock"
)

// Clock is that of a machine, which keeps no time while it is off. Set is needed.
type Clock struct {
	Set   func(time.Time) error
	Now   func() time.Time // nil = time.Now
	Every time.Duration    // between two looks at those of friends; 0 = a minute
}

// followClocks sets the clock of a box that has no chip for it by those of its friends,
// until ctx ends: they know the time where the internet's time is out of reach.
func (a *Appliance) followClocks(ctx context.Context) error {
	if a.cfg.Clock == nil {
		return nil
	}
	c := *a.cfg.Clock
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Every == 0 {
		c.Every = time.Minute
	}
	f := &clock.Follower{Now: c.Now, Set: c.Set}
	f.Follow(nil) // a first look, which sets nothing
	for {
		news, wait := a.node.News(), c.Every
		heard, err := a.setClock(f)
		if err != nil && ctx.Err() == nil {
			a.log.Debug("clocks of friends", "err", err)
		}
		if heard {
			news = nil // it is not in a hurry any more
		} else {
			wait = min(wait, hurry)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-news: // it is let in: who logs in next should be so by the right clock
		case <-time.After(wait):
		}
	}
}

// hurry is how soon a box that has heard of no friend's clock yet looks again.
const hurry = 5 * time.Second

// setClock reports whether it has heard of any friend's clock.
func (a *Appliance) setClock(f *clock.Follower) (heard bool, err error) {
	if !a.circle.Claimed() {
		return false, nil
	}
	friends := a.node.Clocks()
	if behind, err := f.Follow(friends); !behind || err != nil {
		return len(friends) > 0, err
	}
	a.log.Info("clock set by friends", "to", f.Now().UTC(), "friends", len(friends))
	return true, nil
}
