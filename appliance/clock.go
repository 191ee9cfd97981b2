package appliance

import (
	"context"
	"time"

	"redhen/board/clock"
)

// Clock is that of a machine, which keeps no time while it is off. Set is needed.
type Clock struct {
	Set          func(time.Time) error
	Now          func() time.Time // nil = time.Now
	PollInterval time.Duration    // between two looks at those of friends; 0 = a minute
}

// runClockSync sets the clock of a box that has no chip for it by those of its friends,
// until ctx ends: they know the time where the internet's time is out of reach.
func (a *Appliance) runClockSync(ctx context.Context) error {
	if a.cfg.Clock == nil {
		return nil
	}
	c := *a.cfg.Clock
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.PollInterval == 0 {
		c.PollInterval = time.Minute
	}
	f := &clock.PeerSyncer{Now: c.Now, Set: c.Set}
	f.Sync(nil) // a first look, which sets nothing
	for {
		changed, wait := a.node.CircleChanged(), c.PollInterval
		hasPeerClock, err := a.syncClockOnce(f)
		if err != nil && ctx.Err() == nil {
			a.log.Debug("clocks of friends", "err", err)
		}
		if hasPeerClock {
			changed = nil // it is not in a hurry any more
		} else {
			wait = min(wait, initialClockPollInterval)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed: // it is let in: who logs in next should be so by the right clock
		case <-time.After(wait):
		}
	}
}

// initialClockPollInterval is how soon a box that has heard of no friend's clock yet looks again.
const initialClockPollInterval = 5 * time.Second

// syncClockOnce reports whether it has heard of any friend's clock.
func (a *Appliance) syncClockOnce(f *clock.PeerSyncer) (hasPeerClock bool, err error) {
	if !a.circle.IsClaimed() {
		return false, nil
	}
	peerClocks := a.node.PeerClocks()
	if behind, err := f.Sync(peerClocks); !behind || err != nil {
		return len(peerClocks) > 0, err
	}
	a.log.Info("clock set by friends", "to", f.Now().UTC(), "friends", len(peerClocks))
	return true, nil
}
